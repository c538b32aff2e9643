// Converts the API's monitor counts into the disjoint states that the console shows.
import type { BoardCounts } from "../api/types";
import type { State } from "../words";

/** Subtracts unconfirmed failures from `up`, because the API includes them in both counts. */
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
