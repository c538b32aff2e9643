// Sorts the monitor list. The order is kept in the URL, such as `sort=name` or `sort=-uptime`.
import type { BoardItem } from "../api/types";

/**
 * Sorting by uptime needs every monitor's uptime, which is loaded in batches. A list longer than
 * this would take too many requests.
 */
export const MAX_MONITORS_FOR_UPTIME_SORT = 1000;

export interface SortOrder {
  /** `name`, `uptime` or `region:NAME`. Any other value sorts by status. */
  column: string;
  isDescending: boolean;
}

export const parseSortOrder = (text: string): SortOrder => ({
  column: text.replace(/^-/, "") || "state",
  isDescending: text.startsWith("-"),
});

/**
 * Returns the new `sort` URL parameter when the user clicks a column header. The first click puts
 * the worst values first.
 */
export function nextSortParam(current: SortOrder, column: string): string | null {
  const isDescending =
    current.column === column ? !current.isDescending : column.startsWith("region:");
  return column === "state" && !isDescending ? null : `${isDescending ? "-" : ""}${column}`;
}

export const nameKey = ({ title, name }: BoardItem): string => title?.toLowerCase() ?? name;

/**
 * Compares with `<` and `>`. These operators are much faster than `localeCompare`, and are
 * sufficient for ASCII text.
 */
export function compare<T extends string | number>(a: T, b: T): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}

/** Returns `Infinity` if the region is down, so that the monitor sorts as the slowest. */
function responseTimeInRegion(
  { enabled, seats }: BoardItem,
  regionIndex: number,
): number | null | undefined {
  const regionStatus = enabled ? seats[regionIndex] : null;
  if (regionStatus?.state === "down") return Infinity;
  return regionStatus?.state === "unknown" ? null : regionStatus?.duration;
}

type SortKey = (item: BoardItem) => string | number | null | undefined;

function sortKeyForColumn(
  column: string,
  regions: string[],
  uptimes?: Map<string, number | null>,
): SortKey | null {
  if (column === "name") return nameKey;
  if (column === "uptime") return ({ id }) => uptimes?.get(id);

  const regionIndex = regions.findIndex((region) => column === `region:${region}`);
  return regionIndex >= 0 ? (item) => responseTimeInRegion(item, regionIndex) : null;
}

/**
 * `items` must already be sorted by status, because ties keep their existing order. Monitors
 * without a value in the column come last.
 */
export function sortMonitors(
  items: BoardItem[],
  { column, isDescending }: SortOrder,
  regions: string[],
  uptimes?: Map<string, number | null>,
): BoardItem[] {
  const sortKey = sortKeyForColumn(column, regions, uptimes);
  if (!sortKey) return isDescending && column === "state" ? items.toReversed() : items;

  const itemsWithKeys = items.map((item) => ({ item, key: sortKey(item) ?? null }));
  itemsWithKeys.sort((a, b) =>
    a.key === null || b.key === null
      ? Number(a.key === null) - Number(b.key === null)
      : compare(a.key, b.key) * (isDescending ? -1 : 1),
  );
  return itemsWithKeys.map(({ item }) => item);
}
