// One change for many monitors.
import { hasLongTimeout, withoutJobs } from "../dashboard/bulk-interval";
import { plural } from "../time";
import { askNow, live } from "./board";
import { answer, api } from "./client";
import type { FieldProblem } from "./types";

/** The most that the API changes at once. */
const BATCH = 1000;
const MAX_REFUSALS_SHOWN = 3;

interface Outcome {
  changed: number;
  refused: { name: string; errors: FieldProblem[] }[];
}

async function patch(ids: string[], change: Record<string, unknown>): Promise<Outcome> {
  const outcome: Outcome = { changed: 0, refused: [] };
  for (let from = 0; from < ids.length; from += BATCH) {
    const result = await answer(
      api.PATCH("/monitors", { body: { select: { ids: ids.slice(from, from + BATCH) }, change } }),
    );
    outcome.changed += result.changed;
    outcome.refused.push(...result.refused);
  }
  return outcome;
}

function report({ changed, refused }: Outcome, notes: string[] = []): string {
  askNow();
  const done = [`${plural(changed, "monitor")} updated.`, ...notes].join(" ");
  const refusals = refused.map(
    ({ name, errors }) =>
      `${name}: ${errors.map(({ field, rule }) => `${field} ${rule}`.trim()).join(", ")}`,
  );
  if (refusals.length > 0)
    throw new Error(
      `${done} ${refusals.length} could not be updated. ${refusals.slice(0, MAX_REFUSALS_SHOWN).join("; ")}`,
    );
  return done;
}

/** Answers what it did. Throws if a monitor was refused; the others are changed then. */
export const changeMonitors = async (
  ids: string[],
  change: Record<string, unknown>,
): Promise<string> => report(await patch(ids, change));

/** Like `changeMonitors`. It skips jobs, and lowers each timeout that exceeds the interval. */
export async function changeInterval(ids: string[], interval: string): Promise<string> {
  const monitors = live.value?.items;
  const checked = withoutJobs(ids, monitors);
  const idOf = new Map(checked.map((id) => [monitors?.get(id)?.name, id]));
  const first = await patch(checked, { interval });
  const { slow = [], others = [] } = Object.groupBy(first.refused, (one) =>
    hasLongTimeout(one) && idOf.has(one.name) ? "slow" : "others",
  );
  const lowered = await patch(
    slow.flatMap(({ name }) => idOf.get(name) ?? []),
    { interval, timeout: interval },
  );
  const notes: string[] = [];
  if (lowered.changed > 0)
    notes.push(
      `Reduced the timeout of ${plural(lowered.changed, "monitor")} to match the interval.`,
    );
  if (checked.length < ids.length)
    notes.push(
      `Skipped ${plural(ids.length - checked.length, "heartbeat monitor")}, because heartbeat schedules must be edited individually.`,
    );
  return report(
    { changed: first.changed + lowered.changed, refused: [...others, ...lowered.refused] },
    notes,
  );
}
