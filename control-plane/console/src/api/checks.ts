// Loads and caches the latest checks of the monitors that are on screen.
import { signal } from "@preact/signals";
import { answer, api } from "./client";
import type { BoardCheck, BoardItem } from "./types";

const MAX_MONITORS_PER_REQUEST = 50;
const CACHE_TTL_MS = 9000;
const MAX_CACHED_MONITORS = 500;

export const latestChecks = signal(new Map<string, BoardCheck[]>());
const lastRequests = new Map<string, { requestedAt: number; states: string }>();

/** A cache key that changes whenever the monitor's verdict or a region's state changes. */
export const statusKey = ({ verdict, seats }: BoardItem): string =>
  `${verdict} ${seats.map((regionStatus) => regionStatus?.state)}`;

export async function loadLatestChecks(monitors: BoardItem[]): Promise<void> {
  const requestedAt = Date.now();

  const isFresh = (monitor: BoardItem): boolean =>
    lastRequests.get(monitor.id)?.states === statusKey(monitor) &&
    requestedAt - (lastRequests.get(monitor.id)?.requestedAt ?? 0) < CACHE_TTL_MS;

  const staleMonitors = monitors
    .filter((monitor) => !isFresh(monitor))
    .slice(0, MAX_MONITORS_PER_REQUEST);
  if (staleMonitors.length === 0) return;

  for (const monitor of staleMonitors) {
    lastRequests.set(monitor.id, { requestedAt, states: statusKey(monitor) });
  }

  const response = await answer(
    api.GET("/board/checks", {
      params: { query: { monitor: staleMonitors.map(({ id }) => id).join(",") } },
    }),
  ).catch(() => null);
  const updatedChecks = new Map(latestChecks.value);

  // Skip a monitor if a newer request for its checks has started. If this request failed, drop the
  // cached checks so that the console doesn't show them as current.
  for (const { id } of staleMonitors.filter(
    (monitor) => lastRequests.get(monitor.id)?.requestedAt === requestedAt,
  )) {
    updatedChecks.delete(id);
    if (response) {
      updatedChecks.set(id, response.items.find(({ monitor }) => monitor === id)?.checks ?? []);
    }
  }

  for (const id of [...updatedChecks.keys()].slice(0, -MAX_CACHED_MONITORS)) {
    updatedChecks.delete(id);
    lastRequests.delete(id);
  }

  latestChecks.value = updatedChecks;
}
