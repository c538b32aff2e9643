// The present state of a monitor's regions, in sentences.
import { group } from "d3-array";
import type { RegionState } from "../api/types";
import { plural, span } from "../time";
import { reason } from "../words";

const LEADS = { down: "Down in", degraded: "Degraded in", unknown: "No data from" };
/** More regions are counted, and not named. */
const NAMED = 3;

/** Each region's own time counts. The verdict's time says nothing about a region below the quorum. */
function duration(regions: RegionState[], now: number): string {
  const starts = regions.flatMap(({ since }) => (since ? Date.parse(since) : []));
  if (starts.length < regions.length) return "";
  return `, for ${[...new Set([Math.max(...starts), Math.min(...starts)].map((at) => span(now - at)))].join(" to ")}`;
}

const nameRegions = (regions: RegionState[], total: number): string =>
  regions.length > NAMED
    ? `${regions.length} of ${total} regions`
    : regions.map(({ region }) => region).join(", ");

/** One sentence for each state and reason that is not `up`, the worst first. */
export function standing(regions: RegionState[], interval: string, now: number): string[] {
  const sentences = Object.entries(LEADS).flatMap(([state, lead]) => {
    const byReason = group(
      regions.filter((region) => region.state === state),
      (region) => reason(region.reason),
    );
    return [...byReason].map(([why, alike]) => {
      return `${lead} ${nameRegions(alike, regions.length)}${why && `: ${why}`}${duration(alike, now)}.`;
    });
  });
  const failing = regions.filter((region) => region.failing_unconfirmed);
  const awaiting = regions.filter((region) => region.awaiting_check);
  if (failing.length > 0)
    sentences.push(`Failing in ${nameRegions(failing, regions.length)}, not yet confirmed.`);
  if (awaiting.length > 0)
    sentences.push(
      `Not checked from ${nameRegions(awaiting, regions.length)} since the failure started.`,
    );
  const up =
    regions.filter((region) => region.state === "up").length - failing.length - awaiting.length;
  if (sentences.length === 0) return [`Checked every ${interval} from ${plural(up, "region")}.`];
  return up > 0 ? [...sentences, `Up in ${up} of ${regions.length} regions.`] : sentences;
}
