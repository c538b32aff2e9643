// The rows of the list of monitors.
// biome-ignore-all lint/a11y/useSemanticElements: the rows of the list are a CSS grid, and not a table.
// biome-ignore-all lint/a11y/useFocusableInteractive: the links and buttons in a row take the focus.
import { ChevronRight } from "lucide-preact";
import type { JSX } from "preact";
import { memo } from "preact/compat";
import { now } from "../api/client";
import type { LoadedHistory } from "../api/history";
import type { BoardCheck, BoardItem, MonitorHistory } from "../api/types";
import { groupTitle } from "../incidents/summary";
import type { CauseLine } from "./causes";
import { href } from "../routes";
import { full, percent, plural, span } from "../time";
import { fits } from "./uptime-cache";
import { STATE, UNCONFIRMED } from "../words";
import { type Head, stateOf } from "../parts/arrange";
import { Glyph } from "../parts/glyph";
import { RegionLine, Seats } from "./region-cells";
import { CheckBars, DayStrip, Spark } from "../parts/strip";

/** `brief` has no room for the charts of the past. */
export type Layout = "phone" | "brief" | "whole";

/** `Down for 3 min`. Empty for a monitor that is up. */
export function lasted(item: BoardItem): string {
  const state = stateOf(item);
  if (state === "failing") return UNCONFIRMED;
  return state === "up"
    ? ""
    : state === "paused"
      ? STATE.paused
      : `${STATE[state]} for ${span(now() - Date.parse(item.since))}`;
}

export const GroupRow = ({
  head,
  place,
  fold,
}: {
  head: Head;
  place: number;
  fold: (group: string) => void;
}): JSX.Element => (
  <div class="row group" role="row" aria-rowindex={place}>
    <span role="cell" class="name">
      <button type="button" aria-expanded={!head.isFolded} onClick={() => fold(head.group)}>
        {head.group || "No label"}
      </button>
      {head.counts.map(([state, count]) => (
        <span key={state}>
          <Glyph state={state} label /> {count.toLocaleString()}
        </span>
      ))}
    </span>
  </div>
);

export function CauseRow({
  line: { cause, monitors, isExpanded },
  place,
  toggle,
}: {
  line: CauseLine;
  place: number;
  toggle: (id: string) => void;
}): JSX.Element {
  const state = monitors.some((monitor) => stateOf(monitor) === "down") ? "down" : "degraded";
  return (
    <div class={`row cause ${state}`} role="row" aria-rowindex={place}>
      <span role="cell">
        <button type="button" aria-expanded={isExpanded} onClick={() => toggle(cause.id)}>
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

interface RowProps {
  item: BoardItem;
  loaded: LoadedHistory | undefined;
  checks: BoardCheck[] | undefined;
  place: number;
  layout: Layout;
  hasColumns: boolean;
  /** It changes while `item` stays the same. */
  lasted: string;
  regions: string[];
  /** The regions that are slower than usual, with commas. As text, it keeps `memo` working. */
  slow: string;
  slowSince: number;
  isChosen: boolean;
  pick: ((id: string, range: boolean) => void) | null;
}

export const Row = memo(
  ({
    item,
    loaded,
    checks,
    place,
    layout,
    hasColumns,
    lasted,
    regions,
    slow,
    slowSince,
    isChosen,
    pick,
  }: RowProps): JSX.Element => {
    const history = loaded?.history;
    const state = stateOf(item);
    const isSlow = ({ region, due_at }: BoardCheck): boolean =>
      slow.split(",").includes(region) && Date.parse(due_at) >= slowSince;
    const Regions = hasColumns ? Seats : RegionLine;
    return (
      <div class={`row ${state}`} role="row" aria-rowindex={place}>
        <span role="cell" class="name">
          {pick && (
            <input
              type="checkbox"
              checked={isChosen}
              aria-label={`Select ${item.title ?? item.name}`}
              onClick={(event) => pick(item.id, event.shiftKey)}
            />
          )}
          <Glyph state={state} label />
          <a href={href(`/monitors/${item.id}`)} title={item.title ? item.name : undefined}>
            {item.title ?? item.name}
          </a>
          <small>
            {lasted && <b>{lasted}</b>}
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
        <Regions item={item} regions={regions} slow={slow.split(",")} />
        {layout === "whole" && (
          <span role="cell" class="day">
            {history && <Spark changes={history.latency_change} />}
          </span>
        )}
        <span role="cell" class="past">
          {loaded && fits(loaded.asked, item) && <Uptime history={loaded.history} />}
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

/** Checks that fail below the quorum cost no uptime, so their share is shown if it is lower. */
function Uptime({ history: { uptime, checks } }: { history: MonitorHistory }): JSX.Element {
  const [time, good] = [uptime["90"], checks?.good_share];
  const isLower = typeof good === "number" && good < (time ?? 1) && percent(good) !== percent(time);
  return (
    <>
      <b class="uptime">{percent(time)}</b>
      {isLower && (
        <small class="good" title="Percentage of successful checks in the last 90 days">
          {percent(good)} of checks
        </small>
      )}
    </>
  );
}
