// Many monitors at once: choose rows, then change them alike.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow, live } from "../api/board";
import { updateMonitors } from "../api/bulk";
import { Refused, answer, api, byId } from "../api/client";
import { silence } from "../api/silence";
import type { BoardItem } from "../api/types";
import { formatError } from "../errors";
import { plural } from "../time";
import { STATE } from "../words";
import { confirmAction } from "./confirm-dialog";
import { Action } from "./form";
import { toState } from "./glyph";
import { lazy } from "./lazy";
import { did } from "./undo";

/** As many monitors can be checked at once. */
const CHECKED = 20;
/** The question before deleting names as many monitors, and what refers to them. */
const NAMED = 20;

const BulkForm = lazy(async () => (await import("../dashboard/bulk-form")).BulkForm);

export const chosen = signal<ReadonlySet<string>>(new Set());
let last: string | null = null;

/** Chooses a monitor, or leaves it out again. With `range`, all from the one before. */
export function choose(id: string, shown: string[], range: boolean): void {
  const next = new Set(chosen.value);
  const [from, to] = [shown.indexOf(last ?? id), shown.indexOf(id)].sort((a, b) => a - b) as [number, number];
  const these = range && from >= 0 ? shown.slice(from, to + 1) : [id];
  const adds = !next.has(id);
  for (const one of these) {
    if (adds) next.add(one);
    else next.delete(one);
  }
  last = id;
  chosen.value = next;
}

export const chooseNone = (): void => {
  chosen.value = new Set();
};

const item = (id: string): BoardItem | undefined => live.value?.items.get(id);

async function enable(ids: string[], enabled: boolean): Promise<void> {
  const others = ids.filter((id) => item(id)?.enabled === !enabled);
  did(await updateMonitors(ids, { enabled }), others.length > 0 ? () => updateMonitors(others, { enabled: !enabled }) : undefined);
}

async function deletionQuestion(ids: string[]): Promise<string> {
  const question = `Delete ${plural(ids.length, "monitor")}? This cannot be undone.`;
  if (ids.length > NAMED) return `${question}\nStatus pages, maintenance windows and other monitors may refer to them.`;
  const lines = await Promise.all(ids.map(async (id) => {
    const { items } = await answer(api.GET("/monitors/{id}/references", byId(id)));
    return [item(id)?.name, ...items.map(({ kind, name }) => `used by the ${kind.replace("-", " ")} ${name}`)].join(", ");
  }));
  return [question, ...lines].join("\n");
}

/** Stops at the first refusal. What is left stays chosen. */
async function remove(ids: string[]): Promise<void> {
  if (!(await confirmAction(await deletionQuestion(ids), { confirmLabel: "Delete", danger: true }))) return;
  for (const [count, id] of ids.entries()) {
    await api.DELETE("/monitors/{id}", byId(id)).catch((error: Error) => {
      if (error instanceof Refused && error.status === 404) return;
      throw new Error(`${plural(count, "monitor")} deleted. ${item(id)?.name}: ${formatError(error)}`);
    });
  }
  chooseNone();
  did(`${plural(ids.length, "monitor")} deleted.`);
  askNow();
}

async function check(ids: string[]): Promise<void> {
  const seen = await Promise.all(ids.map(async (id) => (await answer(api.POST("/monitors/{id}/check", byId(id)))).verdict));
  const counts = [...Map.groupBy(seen, (verdict) => toState(verdict))].map(([state, these]) => `${these.length} ${STATE[state].toLowerCase()}`);
  did(`Check results: ${counts.join(", ")}.`);
  askNow();
}

export function BulkBar(): JSX.Element {
  const ids = [...chosen.value].filter(item);
  const [isChanging, setChanging] = useState(false);
  const hush = async (): Promise<void> => {
    const monitors = ids.flatMap((id) => item(id)?.name ?? []);
    const what = `${plural(monitors.length, "monitor")} silenced for 1h.`;
    did(what, await silence(monitors, what));
  };
  return (
    <div class="bulk" role="group" aria-label="Selected monitors">
      <b>{plural(ids.length, "monitor")} selected</b>
      <Action act={() => enable(ids, false)}>Pause</Action>
      <Action act={() => enable(ids, true)}>Resume</Action>
      <Action act={hush}>Silence for 1h</Action>
      {ids.length <= CHECKED && <Action act={() => check(ids)}>Check now</Action>}
      <button type="button" class="button" aria-expanded={isChanging} onClick={() => setChanging(!isChanging)}>Edit…</button>
      <Action act={() => remove(ids)}>Delete</Action>
      <button type="button" class="button" onClick={chooseNone}>Clear selection</button>
      {isChanging && <BulkForm ids={ids} close={() => setChanging(false)} />}
    </div>
  );
}
