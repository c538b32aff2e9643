// One change for many monitors.
import { plural } from "../time";
import { askNow } from "./board";
import { answer, api } from "./client";

/** The most that the API changes at once. */
const BATCH = 1000;
const MAX_REFUSALS_SHOWN = 3;

/** Answers what it did. Throws if a monitor was refused; the others are changed then. */
export async function changeMonitors(ids: string[], change: Record<string, unknown>): Promise<string> {
  let changed = 0;
  const refusals: string[] = [];
  for (let from = 0; from < ids.length; from += BATCH) {
    const result = await answer(api.PATCH("/monitors", { body: { select: { ids: ids.slice(from, from + BATCH) }, change } }));
    changed += result.changed;
    refusals.push(...result.refused.map(({ name, errors }) => `${name}: ${errors.map(({ field, rule }) => `${field} ${rule}`.trim()).join(", ")}`));
  }
  askNow();
  const done = `${plural(changed, "monitor")} changed.`;
  if (refusals.length > 0) throw new Error(`${done} ${refusals.length} refused. ${refusals.slice(0, MAX_REFUSALS_SHOWN).join("; ")}`);
  return done;
}
