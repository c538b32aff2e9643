// The order of the list of monitors. The address holds it: `sort=name`, `sort=-uptime`, `sort=-region:eu-west`.
import type { BoardItem } from "../api/types";

/** Uptime is loaded in portions, so only a list of at most this many monitors sorts by it. */
export const MOST_BY_UPTIME = 1000;

export interface Sorting {
  /** `name`, `uptime` or `region:NAME`. Any other column is the order by state. */
  column: string;
  isDescending: boolean;
}

export const sortingOf = (text: string): Sorting => ({
  column: text.replace(/^-/, "") || "state",
  isDescending: text.startsWith("-"),
});

/** The text for the address after a click on a column. The first click puts the worst on top. */
export function nextSorting(present: Sorting, column: string): string | null {
  const isDescending =
    present.column === column ? !present.isDescending : column.startsWith("region:");
  return column === "state" && !isDescending ? null : `${isDescending ? "-" : ""}${column}`;
}

export const nameKey = ({ title, name }: BoardItem): string => title?.toLowerCase() ?? name;

/** Far quicker than a collation, and as good for ASCII. */
export const compare = <T extends string | number>(a: T, b: T): number =>
  a < b ? -1 : a > b ? 1 : 0;

/** A failure counts as the longest duration. */
function durationIn({ enabled, seats }: BoardItem, place: number): number | null | undefined {
  const seat = enabled ? seats[place] : null;
  return seat?.state === "down" ? Infinity : seat?.state === "unknown" ? null : seat?.duration;
}

/** `items` are in the order by state, which also decides between equal values. Monitors without a value come last. */
export function sorted(
  items: BoardItem[],
  { column, isDescending }: Sorting,
  regions: string[],
  uptimes?: Map<string, number | null>,
): BoardItem[] {
  const place = regions.findIndex((region) => column === `region:${region}`);
  const keyOf =
    column === "name"
      ? nameKey
      : column === "uptime"
        ? ({ id }: BoardItem) => uptimes?.get(id)
        : place >= 0
          ? (item: BoardItem) => durationIn(item, place)
          : null;
  if (!keyOf) return isDescending && column === "state" ? items.toReversed() : items;
  const keyed = items.map((item) => ({ item, key: keyOf(item) ?? null }));
  keyed.sort((a, b) =>
    a.key === null || b.key === null
      ? Number(a.key === null) - Number(b.key === null)
      : compare(a.key, b.key) * (isDescending ? -1 : 1),
  );
  return keyed.map(({ item }) => item);
}
