// When several monitors fail for the same reason, the dashboard shows them as one expandable row.
import { group } from "d3-array";
import type { BoardItem, GroupReference, Incident } from "../api/types";

export interface CauseGroup {
  cause: GroupReference;
  /** Sorted like the dashboard, with the worst status first. */
  monitors: BoardItem[];
  isExpanded: boolean;
}

/**
 * Replaces the monitors of each incident group with one group row. The group row takes the position
 * of the group's first monitor. If a group's ID is in `expanded`, its monitors are listed below the
 * group row.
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
