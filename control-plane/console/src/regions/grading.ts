// Rates how unusual a region's response times and availability are. A region is compared with its
// own baseline and with the other regions.
import { greatest, group, median } from "d3-array";
import type { RegionFigures, RegionGap, Slowdown } from "../api/types";
import { exactMillis, millis, percent, span, stamp } from "../time";
import { PHASE, PHASES, type State } from "../words";
import { networkLatencyAllowanceMs, isGapHighlighted } from "./gaps";

export const QUANTILES = ["p50", "p95", "p99"] as const;
export type Quantile = (typeof QUANTILES)[number];
export const METRICS = ["change", "availability", ...QUANTILES] as const;
export type Metric = (typeof METRICS)[number];

/** `none` means that there is no data, and `past` marks a slowdown that has ended. */
export type Grade = "none" | "usual" | "past" | "notable" | "severe";

export interface RegionStats extends RegionFigures {
  /** Whether the region's response differs from that of most regions (`agree`). */
  hasMismatch?: boolean;
}

export interface GradedValue {
  grade: Grade;
  text: string;
}

const SEVERE_AVAILABILITY_THRESHOLD = 0.99;
const SEVERE_BASELINE_RATIO = 3;
/** Response time thresholds, as multiples of the other regions' median. */
const NOTABLE_LATENCY_RATIO = 2;
const SEVERE_LATENCY_RATIO = 5;
/** Smaller differences are ignored, so that 3 ms isn't flagged as three times slower than 1 ms. */
const MIN_DIFFERENCE_MS = 25;

const QUANTILE_LEGEND = [
  `${NOTABLE_LATENCY_RATIO}× the other regions' median, allowing for distance`,
  `${SEVERE_LATENCY_RATIO}× or more, or all checks failed`,
] as const;

/** The legend text for the `notable` and `severe` grades of each metric. */
export const GRADE_LEGENDS: Record<Metric, readonly [string, string]> = {
  change: [
    "currently slower than baseline",
    `${SEVERE_BASELINE_RATIO}× baseline or more, or all checks failed`,
  ],
  availability: ["some checks failed", `below ${SEVERE_AVAILABILITY_THRESHOLD * 100}%`],
  p50: QUANTILE_LEGEND,
  p95: QUANTILE_LEGEND,
  p99: QUANTILE_LEGEND,
};

export const medianOfOtherRegions = (
  allRegions: RegionFigures[],
  region: string,
  metric: Metric,
): number | undefined =>
  median(
    allRegions.filter((stats) => stats.region !== region),
    (stats) => stats[metric],
  );

const findOngoingSlowdown = (slowdowns: Slowdown[]): Slowdown | undefined =>
  slowdowns.find(({ ended_at }) => !ended_at);

const msAboveBaseline = ({ observed, usual }: Slowdown): number => observed - usual;

/** Returns the region's current problem, if any, regardless of the selected time range. */
export function getCurrentProblem({
  state,
  slowdowns,
  failing_unconfirmed,
  hasMismatch,
}: RegionStats): { state: State; text: string } | null {
  if (state === "down") return { state, text: "Down now" };
  if (state === "degraded") return { state, text: hasMismatch ? "Mismatch now" : "Degraded now" };
  if (state !== "up") return { state: "unknown", text: "No data now" };
  if (failing_unconfirmed) return { state: "degraded", text: "Failing now" };
  return findOngoingSlowdown(slowdowns) ? { state: "degraded", text: "Slow now" } : null;
}

function gradeAgainstBaseline({
  change: worstRatio,
  slowdowns,
  band,
  p50,
}: RegionFigures): GradedValue {
  if (typeof worstRatio !== "number") return { grade: "none", text: "no baseline yet" };

  const ongoingSlowdown = findOngoingSlowdown(slowdowns);

  // `worstRatio` is the response time of the worst slowdown, divided by the baseline. If the
  // ongoing slowdown isn't the worst one, calculate the ongoing slowdown's ratio instead.
  const ratio =
    ongoingSlowdown && band && ongoingSlowdown !== greatest(slowdowns, msAboveBaseline)
      ? 1 + msAboveBaseline(ongoingSlowdown) / band.usual
      : worstRatio;
  const text = `${ratio.toFixed(ratio < 10 ? 1 : 0)}×`;
  if (!ongoingSlowdown && slowdowns.length > 0) return { grade: "past", text };

  const isSlow = ongoingSlowdown !== undefined || (p50 ?? 0) > (band?.limit ?? Infinity);
  if (!isSlow) return { grade: "usual", text };
  return { grade: ratio >= SEVERE_BASELINE_RATIO ? "severe" : "notable", text };
}

function gradeQuantile(ms: number, expectedMs: number): GradedValue {
  const ratio = ms - expectedMs < MIN_DIFFERENCE_MS ? 1 : ms / expectedMs;
  const text = exactMillis(ms);
  if (ratio >= SEVERE_LATENCY_RATIO) return { grade: "severe", text };
  return { grade: ratio >= NOTABLE_LATENCY_RATIO ? "notable" : "usual", text };
}

export function gradeRegion(
  stats: RegionFigures,
  allRegions: RegionFigures[],
  metric: Metric,
): GradedValue {
  if (stats.checks === 0) return { grade: "none", text: "no checks" };
  if (metric === "availability") {
    const availability = stats.availability ?? 0;
    const text = percent(availability);
    if (availability < SEVERE_AVAILABILITY_THRESHOLD) return { grade: "severe", text };
    return { grade: stats.failed > 0 ? "notable" : "usual", text };
  }
  if (stats.failed === stats.checks) return { grade: "severe", text: "all failed" };
  if (metric === "change") return gradeAgainstBaseline(stats);

  const ms = stats[metric];
  if (typeof ms !== "number") return { grade: "none", text: "–" };

  const otherRegionsMs = medianOfOtherRegions(allRegions, stats.region, metric) ?? ms;
  return gradeQuantile(ms, otherRegionsMs + networkLatencyAllowanceMs(stats.gap));
}

/**
 * Returns how much slower the region is than the fastest region. The value compares median response
 * times, so it is only returned for metrics that use the median.
 */
export const latencyGapForMetric = (
  { gap }: RegionFigures,
  metric: Metric,
): RegionGap | undefined => (gap && (metric === "change" || metric === "p50") ? gap : undefined);

export const isAnomalous = (
  stats: RegionFigures,
  allRegions: RegionFigures[],
  metric: Metric,
): boolean =>
  getCurrentProblem(stats) !== null ||
  stats.failed > 0 ||
  latencyGapForMetric(stats, metric) !== undefined ||
  ["past", "notable", "severe"].includes(gradeRegion(stats, allRegions, metric).grade);

/**
 * Describes the ongoing slowdown, or else the worst past slowdown. If there was no slowdown,
 * returns the median response time.
 */
export function describeSlowdown({ slowdowns, p50 }: RegionFigures, now: number): string {
  const slowdown = findOngoingSlowdown(slowdowns) ?? greatest(slowdowns, msAboveBaseline);
  if (!slowdown) return `median ${millis(p50)}`;
  if (slowdown.ended_at) {
    return `for ${span(Date.parse(slowdown.ended_at) - Date.parse(slowdown.started_at))}, ended ${stamp(slowdown.ended_at, now)}`;
  }

  const phase = PHASES.find((candidate) => candidate === slowdown.phase);
  return `${phase ? `${PHASE[phase]} ` : ""}${millis(slowdown.observed)} since ${stamp(slowdown.started_at, now)}`;
}

const compareByLatencyGap = (a: RegionFigures, b: RegionFigures): number =>
  Number(isGapHighlighted(b.gap)) - Number(isGapHighlighted(a.gap)) ||
  (b.gap?.extra ?? 0) - (a.gap?.extra ?? 0);

/**
 * Returns the region with the worst slowdown. If there was no slowdown, returns the region with the
 * highest failure rate. `compareByLatencyGap` breaks ties.
 */
export const mostAnomalousRegion = (allRegions: RegionFigures[]): RegionFigures | undefined =>
  greatest(allRegions.toSorted(compareByLatencyGap), (stats) => {
    if (stats.slowdowns.length > 0) return 1 + (stats.change ?? 0);
    // Rank a region last if all of its checks failed, because it has no response times to chart.
    if (stats.checks === stats.failed) return -1;
    return stats.failed / stats.checks;
  });

/** Whether at least half of the known `values` are equal to each other but differ from `value`. */
export function differsFromMajority(
  value: string | null | undefined,
  values: (string | null | undefined)[],
): boolean {
  const knownValues = values.filter(Boolean);
  return (
    Boolean(value) &&
    [...group(knownValues, String)].some(
      ([other, occurrences]) => other !== value && occurrences.length * 2 >= knownValues.length,
    )
  );
}
