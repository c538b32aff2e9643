// Limits the dashboard to the monitors of some teams.
import type { BoardCounts, BoardItem, PageRegionDifference } from "../api/types";
import { stateOf } from "../parts/arrange";
import type { State } from "../words";

/** `teams` is comma-separated, or empty for all monitors. */
export function filterBoardByTeams<
  T extends { items: Map<string, BoardItem>; counts: BoardCounts },
>(board: T, teams: string): T {
  if (!teams) return board;

  const names = teams.split(",");
  const items = new Map(
    [...board.items].filter(([, { labels }]) => names.includes(labels.team ?? "")),
  );
  const byState = Map.groupBy(items.values(), stateOf);
  const count = (state: State): number => byState.get(state)?.length ?? 0;
  const counts = {
    down: count("down"),
    degraded: count("degraded"),
    unknown: count("unknown"),
    up: count("up") + count("failing"),
    failing_unconfirmed: count("failing"),
    disabled: count("paused"),
  };

  return { ...board, items, counts };
}

/**
 * Drops regional problems that affect none of `monitors`. Problems with a truncated monitor list
 * are kept, because they might be relevant.
 */
export const filterDifferences = (
  page: PageRegionDifference,
  monitors: Map<string, BoardItem>,
): PageRegionDifference => ({
  ...page,
  items: page.items.filter(
    (item) =>
      item.monitor_count > item.monitors.length || item.monitors.some(({ id }) => monitors.has(id)),
  ),
});
