// The newest checks of the monitors that are in sight.
import { signal } from "@preact/signals";
import { answer, api } from "./client";
import type { BoardCheck, BoardItem } from "./types";

const MOST = 50;
const FRESH_MS = 9000;
/** Monitors that were scrolled past are forgotten beyond this number. */
const KEPT = 500;

export const newestChecks = signal(new Map<string, BoardCheck[]>());
const asked = new Map<string, { at: number; states: string }>();

/** Changes with the verdict, and with the state in any region. */
export const statesOf = ({ verdict, seats }: BoardItem): string =>
  `${verdict} ${seats.map((seat) => seat?.state)}`;

export async function wantChecks(monitors: BoardItem[]): Promise<void> {
  const at = Date.now();
  const isFresh = (monitor: BoardItem): boolean =>
    asked.get(monitor.id)?.states === statesOf(monitor) &&
    at - (asked.get(monitor.id)?.at ?? 0) < FRESH_MS;
  const due = monitors.filter((monitor) => !isFresh(monitor)).slice(0, MOST);
  if (due.length === 0) return;
  for (const monitor of due) asked.set(monitor.id, { at, states: statesOf(monitor) });
  const loaded = await answer(
    api.GET("/board/checks", { params: { query: { monitor: due.map(({ id }) => id).join(",") } } }),
  ).catch(() => null);
  const next = new Map(newestChecks.value);
  // A slow answer must not replace that of a later request. After a failure, old checks must not pass for the newest.
  for (const { id } of due.filter((monitor) => asked.get(monitor.id)?.at === at)) {
    next.delete(id);
    if (loaded) next.set(id, loaded.items.find(({ monitor }) => monitor === id)?.checks ?? []);
  }
  for (const id of [...next.keys()].slice(0, -KEPT)) {
    next.delete(id);
    asked.delete(id);
  }
  newestChecks.value = next;
}
