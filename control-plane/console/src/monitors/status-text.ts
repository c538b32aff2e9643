// Describes a monitor's current status in each region.
import { group } from "d3-array";
import type { RegionState } from "../api/types";
import { plural, span } from "../time";
import { reasonLabel } from "../words";

const STATE_PREFIXES = { down: "Down in", degraded: "Degraded in", unknown: "No data from" };
/** The text names at most this many regions. Beyond that, it shows a count: "4 of 6 regions". */
const MAX_REGION_NAMES = 3;

/**
 * Returns text such as `, for 5m`. The duration is measured from when each region changed state.
 * The monitor's overall status can't be used, because it doesn't change when only a few regions
 * fail.
 */
function describeDuration(regions: RegionState[], now: number): string {
  const startTimes = regions.flatMap(({ since }) => (since ? Date.parse(since) : []));
  if (startTimes.length < regions.length) return "";
  const shortestDuration = span(now - Math.max(...startTimes));
  const longestDuration = span(now - Math.min(...startTimes));
  return shortestDuration === longestDuration
    ? `, for ${shortestDuration}`
    : `, for ${shortestDuration} to ${longestDuration}`;
}

const formatRegionList = (regions: RegionState[], total: number): string =>
  regions.length > MAX_REGION_NAMES
    ? `${regions.length} of ${total} regions`
    : regions.map(({ region }) => region).join(", ");

/** Groups the regions by state and failure reason. Returns one sentence per group, worst first. */
export function describeRegionStates(
  regions: RegionState[],
  interval: string,
  now: number,
): string[] {
  const sentences = Object.entries(STATE_PREFIXES).flatMap(([state, prefix]) => {
    const byReason = group(
      regions.filter((region) => region.state === state),
      (region) => reasonLabel(region.reason),
    );
    return [...byReason].map(([reason, affectedRegions]) => {
      return `${prefix} ${formatRegionList(affectedRegions, regions.length)}${reason && `: ${reason}`}${describeDuration(affectedRegions, now)}.`;
    });
  });

  const failingRegions = regions.filter((region) => region.failing_unconfirmed);
  const awaitingRegions = regions.filter((region) => region.awaiting_check);
  if (failingRegions.length > 0) {
    sentences.push(
      `Failing in ${formatRegionList(failingRegions, regions.length)}, not yet confirmed.`,
    );
  }
  if (awaitingRegions.length > 0) {
    sentences.push(
      `Not checked from ${formatRegionList(awaitingRegions, regions.length)} since the failure started.`,
    );
  }

  const upCount =
    regions.filter((region) => region.state === "up").length -
    failingRegions.length -
    awaitingRegions.length;
  if (sentences.length === 0) {
    return [`Checked every ${interval} from ${plural(upCount, "region")}.`];
  }
  return upCount > 0 ? [...sentences, `Up in ${upCount} of ${regions.length} regions.`] : sentences;
}
