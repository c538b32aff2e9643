// Collapses monitors that fail for the same reason into one expandable row of the dashboard.
import { group } from "d3-array";
import type { BoardItem, GroupReference, Incident } from "../api/types";

export interface CauseGroup {
  cause: GroupReference;
  /** Sorted like the dashboard, with the worst status first. */
  monitors: BoardItem[];
  isExpanded: boolean;
}

/**
 * Replaces monitors in the same incident group with one row, at the first monitor's position.
 * `expanded` contains the IDs of the groups whose monitors are listed below that row.
 */
export function collapseByCause(
  items: BoardItem[],
  members: Incident[],
  expanded: ReadonlySet<string>,
): (BoardItem | CauseGroup)[] {
  if (members.length === 0) return items;

  const causeByMonitor = new Map(members.map((incident) => [incident.subject.id, incident.group]));
  const monitorsByCause = group(items, ({ id }) => causeByMonitor.get(id)?.id);

  return items.flatMap((item): (BoardItem | CauseGroup)[] => {
    const cause = causeByMonitor.get(item.id);
    const monitors = monitorsByCause.get(cause?.id) ?? [];
    if (!cause || monitors.length < 2) return [item];
    if (item !== monitors[0]) return [];

    const isExpanded = expanded.has(cause.id);
    return [{ cause, monitors, isExpanded }, ...(isExpanded ? monitors : [])];
  });
}
