// Shows offline regions as having no data. After a region's agents disconnect, the API keeps
// reporting the region's last state for a while. An offline region could otherwise appear to be up.
import { group } from "d3-array";
import type { Live } from "../api/board";
import type { Agent, BoardItem, BoardSeat, RegionFigures } from "../api/types";

/**
 * Maps each offline region to the time of its last heartbeat. A region is offline if all of its
 * agents are offline.
 */
export type OfflineRegions = Map<string, string>;

const OFFLINE_STATUS: BoardSeat = { state: "unknown", reason: "silent" };

/**
 * Draining agents and idle ephemeral agents are expected to disconnect, so they never count as
 * offline.
 */
export const isOffline = (agent: Agent): boolean =>
  Boolean(agent.lost_at) && !agent.draining && !(agent.ephemeral && !agent.monitors);

export function findOfflineRegions(agents: Agent[]): OfflineRegions {
  const offlineEntries = [...group(agents, ({ region }) => region)].filter(([, regionAgents]) =>
    regionAgents.every(isOffline),
  );
  return new Map(
    offlineEntries.map(([region, regionAgents]) => [
      region,
      regionAgents
        .map((agent) => agent.last_heartbeat_at ?? agent.lost_at ?? "")
        .sort()
        .at(-1) ?? "",
    ]),
  );
}

export const markOfflineStats = (
  allRegions: RegionFigures[],
  lastHeartbeatByRegion: OfflineRegions,
): RegionFigures[] =>
  allRegions.map((stats) =>
    stats.state === "up" && lastHeartbeatByRegion.has(stats.region)
      ? { ...stats, state: "unknown" }
      : stats,
  );

/** Changes a monitor's status from "up" to "no data" if all of its regions are offline. */
export function markOfflineMonitors(board: Live, lastHeartbeatByRegion: OfflineRegions): Live {
  if (lastHeartbeatByRegion.size === 0) return board;

  const lastSeen = board.regions.map((region) => lastHeartbeatByRegion.get(region));
  const counts = { ...board.counts };

  const applyOfflineRegions = (item: BoardItem): BoardItem => {
    const offlineTimes = lastSeen.filter((_, index) => item.seats[index]);
    if (!offlineTimes.some(Boolean)) return item;

    const seats = item.seats.map((regionStatus, index) =>
      regionStatus?.state === "up" && lastSeen[index] ? OFFLINE_STATUS : regionStatus,
    );
    if (!item.enabled || item.verdict !== "up" || !offlineTimes.every(Boolean)) {
      return { ...item, seats };
    }

    counts.up -= 1;
    counts.unknown += 1;
    if (item.failing_unconfirmed && counts.failing_unconfirmed) counts.failing_unconfirmed -= 1;

    return {
      ...item,
      seats,
      verdict: "unknown",
      failing_unconfirmed: false,
      since: offlineTimes.sort().at(-1) ?? item.since,
    };
  };

  const items = new Map([...board.items].map(([id, item]) => [id, applyOfflineRegions(item)]));
  return { regions: board.regions, counts, items };
}
