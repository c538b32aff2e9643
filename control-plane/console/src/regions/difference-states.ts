// Combines regional differences with the current state of each monitor's regions.
import type { Live } from "../api/board";
import type { BoardSeat, RegionDifference } from "../api/types";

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
 * Whether a region has another problem besides the mismatch, such as a warning. The incident's
 * summary ignores that region's value, so the summary may not name the region that differs.
 */
export const isMismatchObscured = (
  { cause, monitors }: RegionDifference,
  board: Live | null,
): boolean =>
  monitors.some(({ id }) =>
    board?.items.get(id)?.seats.some((status) => status && status.reason !== cause),
  );
