// Parses a page's time range from the URL. The URL contains either a preset, such as `range=7d`, or
// the parameters `from` and `to`.
import { milliseconds } from "../time";

export const RANGE_PRESETS = ["15m", "1h", "24h", "7d", "30d", "90d"] as const;
export type Preset = (typeof RANGE_PRESETS)[number];

/** Start and end times, in milliseconds since the Unix epoch. */
export interface Period {
  from: number;
  to: number;
}

/** Presets are relative, and always end at the current time. */
export type TimeRange = Preset | Period;

/** The shortest period that a chart can zoom in to. This equals the API's finest resolution. */
const MIN_PERIOD_MS = 5000;

/** Parses Unix milliseconds or an RFC 3339 timestamp. Returns NaN if the text is invalid. */
const parseTimestamp = (text: string | null): number =>
  new Date(/^\d+$/.test(text ?? "") ? Number(text) : (text ?? "")).getTime();

export function parseTimeRange(query: URLSearchParams, fallback: Preset): TimeRange {
  const from = parseTimestamp(query.get("from"));
  const to = parseTimestamp(query.get("to"));
  if (from < to) return { from, to };

  return (
    RANGE_PRESETS.find((preset) => preset === query.get("range")?.trim().toLowerCase()) ?? fallback
  );
}

export const toPeriod = (range: TimeRange, now: number): Period =>
  typeof range === "string" ? { from: now - milliseconds(range), to: now } : range;

/** Converts a time range into URL query parameters. */
export const toRangeQuery = (range: TimeRange): Record<string, string> =>
  typeof range === "string" ? { range } : { from: String(range.from), to: String(range.to) };

/**
 * Returns a period centred on `middle`. If the period would end in the future, it is shifted to end
 * at `now`.
 */
export function periodAround(middle: number, durationMs: number, now: number): Period {
  const clampedMs = Math.max(MIN_PERIOD_MS, Math.round(durationMs));
  const to = Math.round(Math.min(now, middle + clampedMs / 2));
  return { from: to - clampedMs, to };
}

/** Returns the period between two timestamps. Either timestamp may be the earlier one. */
export const periodBetween = (first: number, second: number, now: number): Period =>
  periodAround((first + second) / 2, Math.abs(second - first), now);
