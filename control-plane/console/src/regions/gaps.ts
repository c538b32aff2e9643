// Interprets persistent differences between a monitor's regions. A region's latency gap is how much
// its median response time exceeds that of the fastest region.
import type { LatestResponse, RegionDifference, RegionFigures, RegionGap } from "../api/types";
import { plural } from "../time";

/**
 * Whether a region is consistently slower than the others. This can be permanent, so the pages that
 * list current problems omit it.
 */
export const isOutlier = ({ kind }: RegionDifference): boolean => kind === "outlier";

/** Whether a region's extra latency has a known cause besides network round trips, such as DNS. */
export const hasNonNetworkCause = (gap: RegionGap | null | undefined): boolean =>
  gap?.causes.some(({ cause }) => cause !== "network") ?? false;

/**
 * Returns how much slower the region is than the fastest region, if network round trips are the
 * only cause. Otherwise returns 0.
 */
export const networkLatencyAllowanceMs = (gap: RegionGap | null | undefined): number =>
  gap?.causes.length && !hasNonNetworkCause(gap) ? gap.extra : 0;

const describeResponse = (latest: LatestResponse | null | undefined): string[] => [
  latest?.status ? `HTTP ${latest.status}` : "",
  typeof latest?.redirects === "number" ? plural(latest.redirects, "redirect") : "",
  latest?.http_version ? `HTTP/${latest.http_version}` : "",
  latest?.tls_version ? `TLS ${latest.tls_version}` : "",
];

/** Returns the properties of a region's latest response that differ in some other region. */
export function differingResponseProperties(
  stats: RegionFigures,
  allRegions: RegionFigures[],
): string[] {
  const responses = allRegions.map(({ latest }) => describeResponse(latest));
  return describeResponse(stats.latest).filter(
    (value, index) => value && responses.some((other) => other[index] && other[index] !== value),
  );
}
