// Rules for changing the check interval of many monitors at once.
import type { FieldProblem } from "../api/types";

/** Whether the API rejected a monitor because its timeout exceeds its interval. */
export const timeoutExceedsInterval = ({ errors }: { errors: FieldProblem[] }): boolean =>
  errors.some(({ field, rule }) => field === "timeout" && rule.includes("the interval"));

/**
 * Removes the IDs of heartbeat monitors. Also removes the IDs of monitors that haven't loaded yet,
 * because their type is unknown.
 */
export const excludeHeartbeats = (
  ids: string[],
  monitors?: ReadonlyMap<string, { kind: string }>,
): string[] => ids.filter((id) => (monitors?.get(id)?.kind ?? "heartbeat") !== "heartbeat");
