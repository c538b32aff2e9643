// The present state of a monitor's regions, in sentences.
import { group } from "d3-array";
import type { RegionState } from "./api/types";
import { plural, span } from "./time";
import { reason } from "./words";

const LEADS = { down: "Down in", degraded: "Degraded in", unknown: "No data from" };
/** More regions are counted, and not named. */
const NAMED = 3;

/** Each region's own time counts. The verdict's time says nothing about a region below the quorum. */
function duration(regions: RegionState[], now: number): string {
  const starts = regions.flatMap(({ since }) => (since ? Date.parse(since) : []));
  if (starts.length < regions.length) return "";
  return `, for ${[...new Set([Math.max(...starts), Math.min(...starts)].map((at) => span(now - at)))].join(" to ")}`;
}

/** One sentence for each state and reason that is not `up`, the worst first. */
export function standing(regions: RegionState[], interval: string, now: number): string[] {
  const sentences = Object.entries(LEADS).flatMap(([state, lead]) => {
    const byReason = group(regions.filter((region) => region.state === state), (region) => reason(region.reason));
    return [...byReason].map(([why, alike]) => {
      const where = alike.length > NAMED ? `${alike.length} of ${regions.length} regions` : alike.map(({ region }) => region).join(", ");
      return `${lead} ${where}${why && `: ${why}`}${duration(alike, now)}.`;
    });
  });
  const up = regions.filter((region) => region.state === "up").length;
  if (sentences.length === 0) return [`${plural(up, "region")} ${up === 1 ? "checks" : "check"} it every ${interval}.`];
  return up > 0 ? [...sentences, `Up in ${up} of ${regions.length} regions.`] : sentences;
}
