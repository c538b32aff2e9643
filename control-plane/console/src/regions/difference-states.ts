// Combines regional differences with the current state of each monitor's regions.
import type { Live } from "../api/board";
import type { BoardSeat, MonitorComparison, RegionDifference } from "../api/types";
import type { RegionStats } from "./grading";

const findRegionStatus = (
  board: Live | null,
  monitorId: string,
  region: string | null | undefined,
): BoardSeat | null | undefined =>
  board?.items.get(monitorId)?.seats[board.regions.indexOf(region ?? "")];

/** The API lists warnings as `failing` too, so only the monitors' states identify an outage. */
export function differenceSeverity(
  { kind, region, monitors, monitor_count }: RegionDifference,
  board: Live | null,
): "down" | "degraded" {
  const hasOnlyWarnings =
    monitors.length === monitor_count &&
    monitors.every(({ id }) => (findRegionStatus(board, id, region)?.state ?? "down") !== "down");
  return kind === "failing" && !hasOnlyWarnings ? "down" : "degraded";
}

/**
 * Whether a region has another problem besides the mismatch, such as an outage. The incident's
 * summary ignores that region's value, so the summary may not name the region that differs.
 */
export const isMismatchObscured = (
  { cause, monitors }: RegionDifference,
  board: Live | null,
): boolean =>
  monitors.some(({ id }) =>
    board?.items.get(id)?.seats.some((status) => status && status.reason !== cause),
  );

/**
 * Singles out the regions that differ from the majority. A mismatch degrades all of a monitor's
 * regions, so the majority is shown as up unless it has another problem.
 */
export function markMismatches(
  { monitor_id, regions }: MonitorComparison,
  differences: RegionDifference[],
  board: Live | null,
): RegionStats[] {
  const ownMismatches = differences.filter(
    ({ kind, region, monitors }) =>
      kind === "mismatch" && region && monitors.some(({ id }) => id === monitor_id),
  );
  const cause = ownMismatches[0]?.cause;
  if (!cause) return regions;

  return regions.map((stats) => {
    if (ownMismatches.some(({ region }) => region === stats.region)) {
      return { ...stats, hasMismatch: true };
    }

    const mayHaveProblem = differences.some(
      ({ kind, region, monitors, monitor_count }) =>
        (kind === "mismatch" || kind === "failing") &&
        region === stats.region &&
        (monitor_count > monitors.length || monitors.some(({ id }) => id === monitor_id)),
    );
    const isInMajority =
      !mayHaveProblem && findRegionStatus(board, monitor_id, stats.region)?.reason === cause;
    return isInMajority && stats.state === "degraded" ? { ...stats, state: "up" } : stats;
  });
}
