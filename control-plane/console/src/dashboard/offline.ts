// A region keeps its states for a while after its agents went offline. The console shows no such success as a present one.
import { group } from "d3-array";
import type { Live } from "../api/board";
import type { Agent, BoardItem, BoardSeat, RegionFigures } from "../api/types";

/** The regions whose agents are all offline, each with its last heartbeat. */
export type Offline = Map<string, string>;

const SILENT: BoardSeat = { state: "unknown", reason: "silent" };

/** An ephemeral or a draining agent may leave. */
export const isOffline = (agent: Agent): boolean =>
  Boolean(agent.lost_at) && !agent.draining && !(agent.ephemeral && !agent.monitors);

export function offlineRegions(agents: Agent[]): Offline {
  const lost = [...group(agents, ({ region }) => region)].filter(([, own]) => own.every(isOffline));
  return new Map(
    lost.map(([region, own]) => [
      region,
      own
        .map((agent) => agent.last_heartbeat_at ?? agent.lost_at ?? "")
        .sort()
        .at(-1) ?? "",
    ]),
  );
}

export const presentFigures = (all: RegionFigures[], offline: Offline): RegionFigures[] =>
  all.map((one) =>
    one.state === "up" && offline.has(one.region) ? { ...one, state: "unknown" } : one,
  );

/** A monitor that was up has no data if all its regions are offline. */
export function presentBoard(board: Live, offline: Offline): Live {
  if (offline.size === 0) return board;
  const lastSeen = board.regions.map((region) => offline.get(region));
  const counts = { ...board.counts };
  const present = (item: BoardItem): BoardItem => {
    const times = lastSeen.filter((_, place) => item.seats[place]);
    if (!times.some(Boolean)) return item;
    const seats = item.seats.map((seat, place) =>
      seat?.state === "up" && lastSeen[place] ? SILENT : seat,
    );
    if (!item.enabled || item.verdict !== "up" || !times.every(Boolean)) return { ...item, seats };
    counts.up -= 1;
    counts.unknown += 1;
    if (item.failing_unconfirmed && counts.failing_unconfirmed) counts.failing_unconfirmed -= 1;
    return {
      ...item,
      seats,
      verdict: "unknown",
      failing_unconfirmed: false,
      since: times.sort().at(-1) ?? item.since,
    };
  };
  const items = new Map([...board.items].map(([id, item]) => [id, present(item)]));
  return { regions: board.regions, counts, items };
}
