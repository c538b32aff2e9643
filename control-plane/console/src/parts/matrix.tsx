// Monitors by regions. Only the rows in sight are in the document.
import type { ComponentChildren, JSX, RefObject } from "preact";
import { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { latestChecks, statusKey, loadLatestChecks } from "../api/checks";
import { histories, wantHistory } from "../api/history";
import { mayCreate, mayEdit, me } from "../api/me";
import type { BoardItem } from "../api/types";
import { MAX_MONITORS_FOR_UPTIME_SORT, type SortOrder, nextSortParam } from "../dashboard/sorting";
import { href, narrow } from "../routes";
import type { Line, Slow } from "./arrange";
import { choose, chosen } from "./bulk";
import { CauseRow, GroupRow, type RowLayout, MonitorRow, describeStatus } from "../dashboard/monitor-row";
import { useNarrow, useRows } from "./rows";
import "./matrix.css";

/** How often the list looks for checks and uptime that are too old. */
const AGAIN_MS = 10_000;
/** Widths of `matrix.css`: a region's column, the line that replaces these, the rest without and with the past, and the least for one line. */
const WIDTH = { region: 94, line: 340, brief: 420, whole: 680, least: 640 };
const HEIGHT = { row: 56, phone: 104 };

interface MatrixProps {
  lines: Line[];
  regions: string[];
  slow: Map<string, Slow>;
  /** Folds a group, or opens it. */
  fold: (group: string) => void;
  sorting: SortOrder;
  sortsByUptime: boolean;
}

export function Matrix({ lines, regions, slow, fold, sorting, sortsByUptime }: MatrixProps): JSX.Element {
  const isNarrow = useNarrow();
  const [table, width] = useWidth();
  // A failing region must not be scrolled out of sight. Without room for all, each row names those that are not well.
  const isStacked = isNarrow || width < WIDTH.least;
  const hasColumns = !isStacked && width >= WIDTH.brief + regions.length * WIDTH.region;
  const layout: RowLayout = isStacked ? "phone" : width >= WIDTH.whole + (hasColumns ? regions.length * WIDTH.region : WIDTH.line) ? "whole" : "brief";
  const mayChoose = !isNarrow && mayCreate();
  const height = isStacked ? HEIGHT.phone : HEIGHT.row;
  const { list, first, last } = useRows(lines.length, height);
  const seen = lines.slice(first, last);
  usePast(seen.flatMap((line) => ("id" in line ? line : [])));
  const pick = useCallback((id: string, range: boolean) => choose(id, lines.flatMap((line) => ("id" in line && mayEdit(line.labels.team) ? line.id : [])), range), [lines]);
  const columns = !hasColumns ? "minmax(200px, 3fr)" : regions.length > 0 ? `repeat(${regions.length}, minmax(${WIDTH.region}px, 1fr))` : "";
  return (
    <div ref={table} class={`card matrix ${layout}`} role="table" aria-label="Monitors by region" aria-rowcount={lines.length + 1} style={{ "--regions": columns, "--row": `${height}px` }}>
      <div class="row top" role="row">
        <Column class="name" column="name" label="Monitor" sorting={sorting}>{mayChoose && <ChooseAll lines={lines} />}</Column>
        <Column class="recent" column="state" label="Recent checks" sorting={sorting} />
        {hasColumns
          ? regions.map((region) => <Column key={region} class="seat" column={`region:${region}`} label={region} sorting={sorting} />)
          : <span role="columnheader" class="regions"><a href={href("/regions")}>Compare {regions.length} regions</a></span>}
        {layout === "whole" && <span role="columnheader" class="day">Latency, 24h</span>}
        {sortsByUptime ? <Column class="past" column="uptime" label={layout === "whole" ? "Uptime, 90 days" : "Uptime"} sorting={sorting} />
          : <span role="columnheader" class="past" title={`Filter the list to ${MAX_MONITORS_FOR_UPTIME_SORT.toLocaleString()} monitors to sort by uptime`}>Uptime, 90 days</span>}
      </div>
      <div ref={list} role="rowgroup" style={{ height: `${lines.length * height}px` }}>
        <div style={{ transform: `translateY(${first * height}px)` }}>
          {seen.map((line, place) => ("group" in line ? (
            <GroupRow key={`group ${line.group}`} header={line} rowIndex={first + place + 2} onToggle={fold} />
          ) : "cause" in line ? (
            <CauseRow key={line.cause.id} group={line} rowIndex={first + place + 2} onToggle={fold} />
          ) : (
            <MonitorRow key={line.id} item={line} cachedHistory={histories.value.get(line.id)} checks={latestChecks.value.get(line.id)} rowIndex={first + place + 2} layout={layout} hasColumns={hasColumns}
              statusText={describeStatus(line)} regions={regions}
              slowRegions={slow.get(line.id)?.regions.join() ?? ""} slowSince={slow.get(line.id)?.since ?? Infinity} isSelected={chosen.value.has(line.id)} onSelect={mayChoose && mayEdit(line.labels.team) ? pick : null} />
          )))}
        </div>
      </div>
    </div>
  );
}

/** Loads checks and uptime of the monitors in sight. */
function usePast(inSight: BoardItem[]): void {
  const monitors = useRef(inSight);
  monitors.current = inSight;
  const states = inSight.map((item) => `${item.id} ${item.since} ${statusKey(item)}`).join();
  useEffect(() => {
    const load = (): void => void Promise.all([loadLatestChecks(monitors.current), wantHistory(monitors.current)]);
    // Nobody reads what flies past.
    const soon = window.setTimeout(load, 150);
    const again = window.setInterval(() => document.hidden || load(), AGAIN_MS);
    return () => {
      window.clearTimeout(soon);
      window.clearInterval(again);
    };
  }, [states]);
}

function useWidth(): [RefObject<HTMLDivElement | null>, number] {
  const element = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const measure = (): void => setWidth(element.current?.clientWidth ?? 0);
    measure();
    window.addEventListener("resize", measure);
    return () => window.removeEventListener("resize", measure);
  }, []);
  return [element, width];
}

interface ColumnProps {
  class: string;
  column: string;
  label: string;
  sorting: SortOrder;
  children?: ComponentChildren;
}

const Column = ({ class: look, column, label, sorting, children }: ColumnProps): JSX.Element => (
  <span role="columnheader" class={look} aria-sort={sorting.column !== column ? undefined : sorting.isDescending ? "descending" : "ascending"}>
    {children}
    <button type="button" onClick={() => narrow({ sort: nextSortParam(sorting, column) })}>{label}</button>
  </span>
);

/** Chooses all that the filter shows, also the rows out of sight. */
function ChooseAll({ lines }: { lines: Line[] }): JSX.Element {
  const ids = useMemo(() => lines.flatMap((line) => ("cause" in line ? line.monitors : "id" in line ? line : [])).filter(({ labels }) => mayEdit(labels.team)).map(({ id }) => id), [lines, me.value]);
  const isAll = ids.length > 0 && ids.every((id) => chosen.value.has(id));
  return <input type="checkbox" aria-label="Select all" checked={isAll} indeterminate={!isAll && chosen.value.size > 0} onChange={() => { chosen.value = new Set(isAll ? [] : ids); }} />;
}
