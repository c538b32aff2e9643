// The time range of a page. The address holds it: `range=7d`, or `from` and `to`.
import { milliseconds } from "../time";

export const PRESETS = ["15m", "1h", "24h", "7d", "30d", "90d"] as const;
export type Preset = (typeof PRESETS)[number];

/** Two times, in milliseconds. */
export interface Period {
  from: number;
  to: number;
}

/** A preset ends now, and moves with the clock. */
export type Range = Preset | Period;

/** The API's shortest step. Zooming stops here. */
const SHORTEST_MS = 5000;

/** Reads milliseconds or an RFC 3339 time. NaN for anything else. */
const instant = (text: string | null): number =>
  new Date(/^\d+$/.test(text ?? "") ? Number(text) : (text ?? "")).getTime();

export function rangeOf(query: URLSearchParams, usual: Preset): Range {
  const [from, to] = [instant(query.get("from")), instant(query.get("to"))];
  if (from < to) return { from, to };
  return PRESETS.find((preset) => preset === query.get("range")?.trim().toLowerCase()) ?? usual;
}

export const periodOf = (range: Range, now: number): Period =>
  typeof range === "string" ? { from: now - milliseconds(range), to: now } : range;

/** The parameters of the address for a range. */
export const rangeQuery = (range: Range): Record<string, string> =>
  typeof range === "string" ? { range } : { from: String(range.from), to: String(range.to) };

/** A period of this length around a time. It ends now at the latest. */
export function around(middle: number, length: number, now: number): Period {
  const whole = Math.max(SHORTEST_MS, Math.round(length));
  const to = Math.round(Math.min(now, middle + whole / 2));
  return { from: to - whole, to };
}

/** The period between two times, in either order. */
export const between = (one: number, other: number, now: number): Period =>
  around((one + other) / 2, Math.abs(other - one), now);
