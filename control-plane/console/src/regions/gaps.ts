// Interprets persistent differences between a monitor's regions. A region's "latency gap" is its
// median response time minus the median of the fastest region.
import type { LatestResponse, RegionDifference, RegionFigures, RegionGap } from "../api/types";
import { plural } from "../time";

/** A generous limit for one network round trip between any two regions. */
export const MAX_ROUND_TRIP_MS = 400;

/**
 * Whether the difference is that one region is consistently slower than the others. A region can be
 * slow permanently, so the console doesn't list this as a current problem.
 */
export const isOutlier = ({ kind }: RegionDifference): boolean => kind === "outlier";

/**
 * Whether part of a region's extra latency has a known cause other than network round trips. Slow
 * DNS is one example.
 */
const hasNonNetworkCause = (gap: RegionGap | null | undefined): boolean =>
  gap?.causes.some(({ cause }) => cause !== "network") ?? false;

/**
 * Whether a gap deserves attention. Only HTTP timings reveal causes, so a gap without any cause is
 * highlighted if it exceeds one network round trip.
 */
export const isGapHighlighted = (gap: RegionGap | null | undefined): boolean =>
  gap?.causes.length === 0 ? gap.extra > MAX_ROUND_TRIP_MS : hasNonNetworkCause(gap);

/**
 * Returns the region's extra latency compared with the fastest region. Returns 0 unless network
 * round trips are the only cause of that latency.
 */
export const networkLatencyAllowanceMs = (gap: RegionGap | null | undefined): number =>
  gap?.causes.length && !hasNonNetworkCause(gap) ? gap.extra : 0;

const describeResponse = (latest: LatestResponse | null | undefined): string[] => [
  latest?.status ? `HTTP ${latest.status}` : "",
  typeof latest?.redirects === "number" ? plural(latest.redirects, "redirect") : "",
  latest?.http_version ? `HTTP/${latest.http_version}` : "",
  latest?.tls_version ? `TLS ${latest.tls_version}` : "",
];

/**
 * Compares this region's latest response with the other regions' responses. Returns the properties
 * that differ.
 */
export function differingResponseProperties(
  stats: RegionFigures,
  allRegions: RegionFigures[],
): string[] {
  const responses = allRegions.map(({ latest }) => describeResponse(latest));
  return describeResponse(stats.latest).filter(
    (value, index) => value && responses.some((other) => other[index] && other[index] !== value),
  );
}
