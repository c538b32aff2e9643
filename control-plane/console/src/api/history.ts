// Uptime of the monitors that are in sight. It is asked for again when it is old, or when a verdict changes.
import { signal } from "@preact/signals";
import { type UptimeRequest, needsRefresh } from "../dashboard/uptime-cache";
import { answer, api } from "./client";
import type { BoardItem, MonitorHistory } from "./types";

const MOST = 50;

export interface LoadedHistory {
  history: MonitorHistory;
  asked: UptimeRequest;
}

export const histories = signal(new Map<string, LoadedHistory>());
const newest = new Map<string, UptimeRequest>();

const isFailing = ({ verdict, seats }: BoardItem): boolean => verdict === "down" || seats.some((seat) => seat?.state === "down");

export async function wantHistory(monitors: BoardItem[]): Promise<void> {
  const at = Date.now();
  const due = monitors.filter((monitor) => needsRefresh(newest.get(monitor.id), monitor, at, isFailing(monitor))).slice(0, MOST);
  if (due.length === 0) return;
  const wanted = new Map(due.map(({ id, verdict, since }) => [id, { at, verdict, since }]));
  for (const [id, asked] of wanted) newest.set(id, asked);
  try {
    const { items } = await answer(api.GET("/history", { params: { query: { latency: true, checks: true, monitor: [...wanted.keys()].join(",") } } }));
    const next = new Map(histories.value);
    for (const history of items) {
      const asked = wanted.get(history.monitor);
      // A slow answer must not replace that of a later request.
      if (asked && asked === newest.get(history.monitor)) next.set(history.monitor, { history, asked });
    }
    histories.value = next;
  } catch {
    for (const id of wanted.keys()) newest.delete(id);
  }
}

/** The uptime of 90 days by monitor, for a list that is sorted by it. */
export async function readUptimes(ids: string[]): Promise<Map<string, number | null>> {
  const uptimes = new Map<string, number | null>();
  for (let first = 0; first < ids.length; first += MOST) {
    const { items } = await answer(api.GET("/history", { params: { query: { days: 1, checks: false, monitor: ids.slice(first, first + MOST).join(",") } } }));
    for (const { monitor, uptime } of items) uptimes.set(monitor, uptime["90"] ?? null);
  }
  return uptimes;
}
