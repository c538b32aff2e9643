// Converts the API's monitor counts for display, so that each monitor is counted in only one state.
import type { BoardCounts } from "../api/types";
import type { State } from "../words";

/**
 * The API counts a monitor with an unconfirmed failure twice: in `failing_unconfirmed` and in `up`.
 * This function counts that monitor only as `failing`.
 */
export function countsByState({
  down,
  degraded,
  unknown,
  up,
  disabled,
  failing_unconfirmed: failing = 0,
}: BoardCounts): Record<State, number> {
  return { down, degraded, unknown, failing, up: up - failing, paused: disabled };
}
