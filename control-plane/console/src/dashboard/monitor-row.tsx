// The rows of the dashboard's monitor list.
// biome-ignore-all lint/a11y/useSemanticElements: the rows of the list are a CSS grid, and not a table.
// biome-ignore-all lint/a11y/useFocusableInteractive: the links and buttons in a row take the focus.
import { ChevronRight } from "lucide-preact";
import type { JSX } from "preact";
import { memo } from "preact/compat";
import { now } from "../api/client";
import type { LoadedHistory } from "../api/history";
import type { BoardCheck, BoardItem, MonitorHistory } from "../api/types";
import { groupTitle } from "../incidents/summary";
import type { CauseGroup } from "./causes";
import { href } from "../routes";
import { full, percent, plural, span } from "../time";
import { hasSameVerdict } from "./uptime-cache";
import { STATE, UNCONFIRMED } from "../words";
import { type Head, stateOf } from "../parts/arrange";
import { Glyph } from "../parts/glyph";
import { CompactRegionList, RegionCells } from "./region-cells";
import { CheckBars, DayStrip, Spark } from "../parts/strip";

/** The `brief` layout omits the history charts. */
export type RowLayout = "phone" | "brief" | "whole";

/** Returns text such as `Down for 3m`, or an empty string if the monitor is up. */
export function describeStatus(item: BoardItem): string {
  const state = stateOf(item);
  if (state === "failing") return UNCONFIRMED;
  if (state === "up") return "";
  if (state === "paused") return STATE.paused;
  return `${STATE[state]} for ${span(now() - Date.parse(item.since))}`;
}

interface GroupRowProps {
  header: Head;
  rowIndex: number;
  onToggle: (group: string) => void;
}

export const GroupRow = ({ header, rowIndex, onToggle }: GroupRowProps): JSX.Element => (
  <div class="row group" role="row" aria-rowindex={rowIndex}>
    <span role="cell" class="name">
      <button type="button" aria-expanded={!header.isFolded} onClick={() => onToggle(header.group)}>
        {header.group || "No label"}
      </button>
      {header.counts.map(([state, count]) => (
        <span key={state}>
          <Glyph state={state} label /> {count.toLocaleString()}
        </span>
      ))}
    </span>
  </div>
);

interface CauseRowProps {
  group: CauseGroup;
  rowIndex: number;
  onToggle: (id: string) => void;
}

export function CauseRow({
  group: { cause, monitors, isExpanded },
  rowIndex,
  onToggle,
}: CauseRowProps): JSX.Element {
  const state = monitors.some((monitor) => stateOf(monitor) === "down") ? "down" : "degraded";
  return (
    <div class={`row cause ${state}`} role="row" aria-rowindex={rowIndex}>
      <span role="cell">
        <button type="button" aria-expanded={isExpanded} onClick={() => onToggle(cause.id)}>
          <ChevronRight aria-hidden="true" />
          <Glyph state={state} label />
          <span>
            <b>{groupTitle(cause)}</b>
            <small>
              {isExpanded ? "Hide" : "Show"} {plural(monitors.length, "monitor")}
            </small>
          </span>
        </button>
      </span>
    </div>
  );
}

interface MonitorRowProps {
  item: BoardItem;
  cachedHistory: LoadedHistory | undefined;
  checks: BoardCheck[] | undefined;
  rowIndex: number;
  layout: RowLayout;
  hasColumns: boolean;
  /**
   * Text such as `Down for 3m`. The duration grows even while `item` is unchanged, so the text must
   * be a separate prop.
   */
  statusText: string;
  regions: string[];
  /**
   * The names of the slow regions, separated by commas. `memo` can compare a string by value, but
   * not an array.
   */
  slowRegions: string;
  slowSince: number;
  isSelected: boolean;
  onSelect: ((id: string, range: boolean) => void) | null;
}

export const MonitorRow = memo(
  ({
    item,
    cachedHistory,
    checks,
    rowIndex,
    layout,
    hasColumns,
    statusText,
    regions,
    slowRegions,
    slowSince,
    isSelected,
    onSelect,
  }: MonitorRowProps): JSX.Element => {
    const history = cachedHistory?.history;
    const state = stateOf(item);

    const isSlow = ({ region, due_at }: BoardCheck): boolean =>
      slowRegions.split(",").includes(region) && Date.parse(due_at) >= slowSince;

    const RegionStatuses = hasColumns ? RegionCells : CompactRegionList;

    return (
      <div class={`row ${state}`} role="row" aria-rowindex={rowIndex}>
        <span role="cell" class="name">
          {onSelect && (
            <input
              type="checkbox"
              checked={isSelected}
              aria-label={`Select ${item.title ?? item.name}`}
              onClick={(event) => onSelect(item.id, event.shiftKey)}
            />
          )}
          <Glyph state={state} label />
          <a href={href(`/monitors/${item.id}`)} title={item.title ? item.name : undefined}>
            {item.title ?? item.name}
          </a>
          <small>
            {statusText && <b>{statusText}</b>}
            {item.held_until && <i title={`Until ${full(item.held_until)}`}>silenced</i>}
            <span title={item.target}>{item.target.replace(/^https?:\/\//, "")}</span>
          </small>
        </span>
        <span role="cell" class="recent">
          {item.kind === "heartbeat" ? (
            <small>Heartbeat</small>
          ) : (
            checks && <CheckBars checks={checks} isSlow={isSlow} />
          )}
        </span>
        <RegionStatuses item={item} regions={regions} slowRegions={slowRegions.split(",")} />
        {layout === "whole" && (
          <span role="cell" class="day">
            {history && <Spark changes={history.latency_change} />}
          </span>
        )}
        <span role="cell" class="past">
          {cachedHistory && hasSameVerdict(cachedHistory.asked, item) && (
            <UptimeSummary history={cachedHistory.history} />
          )}
          {history && layout === "whole" && (
            <DayStrip
              days={history.days}
              watchedSince={history.watched_since}
              now={now()}
              count={90}
              thin
            />
          )}
        </span>
      </div>
    );
  },
);

/**
 * Shows the 90-day uptime. Also shows the percentage of successful checks, if that is lower. The
 * two can differ because a failed check only reduces uptime when enough regions fail to mark the
 * monitor as down.
 */
function UptimeSummary({ history: { uptime, checks } }: { history: MonitorHistory }): JSX.Element {
  const uptimeRatio = uptime["90"];
  const successRate = checks?.good_share;
  const showsSuccessRate =
    typeof successRate === "number" &&
    successRate < (uptimeRatio ?? 1) &&
    percent(successRate) !== percent(uptimeRatio);

  return (
    <>
      <b class="uptime">{percent(uptimeRatio)}</b>
      {showsSuccessRate && (
        <small class="good" title="Percentage of successful checks in the last 90 days">
          {percent(successRate)} of checks
        </small>
      )}
    </>
  );
}
