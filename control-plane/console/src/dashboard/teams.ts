// Limits the dashboard to the monitors of some teams.
import type { BoardCounts, BoardItem, PageRegionDifference } from "../api/types";
import { stateOf } from "../parts/arrange";
import type { State } from "../words";

/** `teams` is a comma-separated list of team names. An empty string keeps all monitors. */
export function filterBoardByTeams<
  T extends { items: Map<string, BoardItem>; counts: BoardCounts },
>(board: T, teams: string): T {
  if (!teams) return board;

  const names = teams.split(",");
  const items = new Map(
    [...board.items].filter(([, { labels }]) => names.includes(labels.team ?? "")),
  );
  const byState = Map.groupBy(items.values(), stateOf);
  const countInState = (state: State): number => byState.get(state)?.length ?? 0;
  const counts = {
    down: countInState("down"),
    degraded: countInState("degraded"),
    unknown: countInState("unknown"),
    up: countInState("up") + countInState("failing"),
    failing_unconfirmed: countInState("failing"),
    disabled: countInState("paused"),
  };

  return { ...board, items, counts };
}

/**
 * Keeps the regional problems that affect at least one of `monitors`. A problem is also kept if the
 * API truncated its monitor list, because an omitted monitor might match.
 */
export const filterDifferencesByMonitors = (
  page: PageRegionDifference,
  monitors: Map<string, BoardItem>,
): PageRegionDifference => ({
  ...page,
  items: page.items.filter(
    (item) =>
      item.monitor_count > item.monitors.length || item.monitors.some(({ id }) => monitors.has(id)),
  ),
});
