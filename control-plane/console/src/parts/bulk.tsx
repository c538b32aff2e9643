// Many monitors at once: choose rows, then change them alike.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow, live } from "../api/board";
import { answer, api, byId } from "../api/client";
import { silence } from "../api/silence";
import type { BoardItem } from "../api/types";
import { plural } from "../time";
import { STATE } from "../words";
import { Action } from "./form";
import { toState } from "./glyph";
import { pairs } from "./typed";
import { did } from "./undo";

/** As many monitors can be checked at once. */
const CHECKED = 20;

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

async function change(ids: string[], changes: Record<string, unknown>): Promise<string> {
  const body = await answer(api.PATCH("/monitors", { body: { select: { ids }, change: changes } }));
  askNow();
  const refused = body.refused.map(({ name, errors }) => `${name}: ${errors.map(({ field, rule }) => `${field} ${rule}`.trim()).join(", ")}`);
  return [`${plural(body.changed, "monitor")} changed.`, ...refused].join(" ");
}

async function enable(ids: string[], enabled: boolean): Promise<void> {
  const others = ids.filter((id) => item(id)?.enabled === !enabled);
  did(await change(ids, { enabled }), others.length > 0 ? () => change(others, { enabled: !enabled }) : undefined);
}

async function label(ids: string[], text: string): Promise<void> {
  const [[name, value] = ["", ""]] = Object.entries(pairs([text]));
  const before = Map.groupBy(ids, (id) => item(id)?.labels[name] ?? null);
  const undo = async (): Promise<void> => {
    for (const [old, these] of before) await change(these, { labels: { [name]: old } });
  };
  did(await change(ids, { labels: { [name]: value } }), undo);
}

async function check(ids: string[]): Promise<void> {
  const seen = await Promise.all(ids.map(async (id) => (await answer(api.POST("/monitors/{id}/check", byId(id)))).verdict));
  const counts = [...Map.groupBy(seen, (verdict) => toState(verdict))].map(([state, these]) => `${these.length} ${STATE[state].toLowerCase()}`);
  did(`Checked now: ${counts.join(", ")}.`);
  askNow();
}

export function BulkBar(): JSX.Element {
  const ids = [...chosen.value];
  const [text, setText] = useState("");
  const [interval, setInterval] = useState("");
  const hush = async (): Promise<void> => {
    const monitors = ids.flatMap((id) => item(id)?.name ?? []);
    const what = `${plural(monitors.length, "monitor")} silenced for an hour.`;
    did(what, await silence(monitors, what));
  };
  return (
    <div class="bulk" role="group" aria-label="Chosen monitors">
      <b>{plural(ids.length, "monitor")} chosen</b>
      <Action act={() => enable(ids, false)}>Pause</Action>
      <Action act={() => enable(ids, true)}>Resume</Action>
      <Action act={hush}>Silence for 1 h</Action>
      {ids.length <= CHECKED && <Action act={() => check(ids)}>Check now</Action>}
      <span class="inline">
        <input aria-label="Interval" placeholder="60s" size={5} value={interval} onInput={(event) => setInterval(event.currentTarget.value)} />
        <Action act={async () => did(await change(ids, { interval }))} disabled={interval === ""}>Set interval</Action>
      </span>
      <span class="inline">
        <input aria-label="Label" placeholder="team:payments" size={14} value={text} onInput={(event) => setText(event.currentTarget.value)} />
        <Action act={() => label(ids, text)} disabled={!/[:=]./.test(text)}>Add label</Action>
      </span>
      <button type="button" class="button" onClick={chooseNone}>Clear selection</button>
    </div>
  );
}
