// Interprets the lasting differences between a monitor's regions.
import type { LatestResponse, RegionDifference, RegionFigures, RegionGap } from "../api/types";
import { plural } from "../time";

/** Outliers can be permanent, so the pages that list current problems leave them out. */
export const isOutlier = ({ kind }: RegionDifference): boolean => kind === "outlier";

/** Whether the gap has a known cause other than distance, which makes it worth highlighting. */
export const isActionable = (gap: RegionGap | null | undefined): boolean =>
  gap?.causes.some(({ cause }) => cause !== "network") ?? false;

/** Returns the gap in milliseconds if distance is its only cause, and otherwise 0. */
export const distanceAllowance = (gap: RegionGap | null | undefined): number =>
  gap?.causes.length && !isActionable(gap) ? gap.extra : 0;

const describeResponse = (latest: LatestResponse | null | undefined): string[] => [
  latest?.status ? `HTTP ${latest.status}` : "",
  typeof latest?.redirects === "number" ? plural(latest.redirects, "redirect") : "",
  latest?.http_version ? `HTTP/${latest.http_version}` : "",
  latest?.tls_version ? `TLS ${latest.tls_version}` : "",
];

/** Returns the properties of a region's latest response that differ in some other region. */
export function differingProperties(stats: RegionFigures, allRegions: RegionFigures[]): string[] {
  const responses = allRegions.map(({ latest }) => describeResponse(latest));
  return describeResponse(stats.latest).filter(
    (value, index) => value && responses.some((other) => other[index] && other[index] !== value),
  );
}
