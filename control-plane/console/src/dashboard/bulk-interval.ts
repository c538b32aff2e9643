// Which monitors take a new interval, and which need a shorter timeout for it.
import type { FieldProblem } from "../api/types";

/** Whether the API refused a monitor because its timeout exceeds its interval. */
export const hasLongTimeout = ({ errors }: { errors: FieldProblem[] }): boolean =>
  errors.some(({ field, rule }) => field === "timeout" && rule.includes("the interval"));

/** The interval of a job is its schedule. A monitor of unknown kind might be a job. */
export const withoutJobs = (
  ids: string[],
  monitors?: ReadonlyMap<string, { kind: string }>,
): string[] => ids.filter((id) => (monitors?.get(id)?.kind ?? "heartbeat") !== "heartbeat");
