// Monitors by regions. Only the rows in sight are in the document.
import { memo } from "preact/compat";
import type { JSX } from "preact";
import { useCallback, useEffect, useRef } from "preact/hooks";
import { now } from "../api/client";
import { type LoadedHistory, histories, wantHistory } from "../api/history";
import { may } from "../api/me";
import type { BoardItem, RegionDifference } from "../api/types";
import { href, regionHref } from "../routes";
import { full, percent, span } from "../time";
import { fits } from "../uptime";
import { type Head, type Line, stateOf } from "./arrange";
import { choose, chosen } from "./bulk";
import { Glyph } from "./glyph";
import { useNarrow, useRows } from "./rows";
import { RegionLine, Seats } from "./seats";
import { DayStrip, Spark } from "./strip";

/** How often the list looks for uptime that is too old. */
const AGAIN_MS = 10_000;

/** With more, a failing region could be scrolled out of sight. Each row then names those that are not well. */
const MOST_COLUMNS = 8;

interface MatrixProps {
  lines: Line[];
  regions: string[];
  differences: RegionDifference[];
  /** Folds a group, or opens it. */
  fold: (group: string) => void;
}

export function Matrix({ lines, regions, differences, fold }: MatrixProps): JSX.Element {
  const isNarrow = useNarrow();
  const hasColumns = !isNarrow && regions.length <= MOST_COLUMNS;
  const mayChoose = !isNarrow && may("editor");
  const height = isNarrow ? 84 : 36;
  const { list, first, last } = useRows(lines.length, height);
  const seen = lines.slice(first, last);
  const monitors = useRef<BoardItem[]>([]);
  monitors.current = seen.flatMap((line) => ("id" in line ? line : []));
  const verdicts = monitors.current.map(({ id, verdict, since }) => `${id} ${verdict} ${since}`).join();
  useEffect(() => {
    // Nobody reads what flies past.
    const soon = window.setTimeout(() => void wantHistory(monitors.current), 150);
    const again = window.setInterval(() => document.hidden || void wantHistory(monitors.current), AGAIN_MS);
    return () => {
      window.clearTimeout(soon);
      window.clearInterval(again);
    };
  }, [verdicts]);
  const known = histories.value;
  const pick = useCallback((id: string, range: boolean) => choose(id, lines.flatMap((line) => ("id" in line ? line.id : [])), range), [lines]);
  const slowIn = (id: string): string =>
    differences.filter(({ kind, monitors }) => kind === "slow" && monitors.some((one) => one.id === id)).flatMap(({ region }) => region ?? regions).join();
  return (
    <div class="card matrix" role="table" aria-label="Monitors by regions" aria-rowcount={lines.length + 1}
      style={{ "--regions": !hasColumns ? "400px" : regions.length > 0 ? `repeat(${regions.length}, minmax(96px, 1fr))` : "" }}>
      <div class="row top" role="row">
        <span role="columnheader" class="name">{mayChoose && <ChooseAll lines={lines} />}Monitor</span>
        <span role="columnheader" class="for">For</span>
        {hasColumns
          ? regions.map((region) => <span role="columnheader" class="seat" key={region}><a href={regionHref(region)}>{region}</a></span>)
          : <span role="columnheader" class="regions"><a href={href("/compare")}>Compare {regions.length} regions</a></span>}
        <span role="columnheader" class="day">24 h</span>
        <span role="columnheader" class="days">90 days</span>
        <span role="columnheader" class="uptime">Uptime</span>
        <span role="columnheader" class="good" title="The share of checks that did not fail, in 90 days">Good checks</span>
      </div>
      <div ref={list} role="rowgroup" style={{ height: `${lines.length * height}px` }}>
        <div style={{ transform: `translateY(${first * height}px)` }}>
          {seen.map((line, place) => ("group" in line ? (
            <GroupRow key={`group ${line.group}`} head={line} place={first + place + 2} fold={fold} />
          ) : (
            <Row key={line.id} item={line} loaded={known.get(line.id)} place={first + place + 2} isNarrow={isNarrow} hasColumns={hasColumns} lasted={lasted(line)}
              regions={regions} slow={slowIn(line.id)} isChosen={chosen.value.has(line.id)} pick={mayChoose ? pick : null} />
          )))}
        </div>
      </div>
    </div>
  );
}

const lasted = (item: BoardItem): string => (["up", "paused"].includes(stateOf(item)) ? "" : span(now() - Date.parse(item.since)));

/** Chooses all that the filter shows, also the rows out of sight. */
function ChooseAll({ lines }: { lines: Line[] }): JSX.Element {
  const ids = lines.flatMap((line) => ("id" in line ? line.id : []));
  const isAll = ids.length > 0 && ids.every((id) => chosen.value.has(id));
  return <input type="checkbox" aria-label="Choose all" checked={isAll} indeterminate={!isAll && chosen.value.size > 0} onChange={() => { chosen.value = new Set(isAll ? [] : ids); }} />;
}

const GroupRow = ({ head, place, fold }: { head: Head; place: number; fold: (group: string) => void }): JSX.Element => (
  <div class="row group" role="row" aria-rowindex={place}>
    <span role="cell" class="name">
      <button type="button" aria-expanded={!head.isFolded} onClick={() => fold(head.group)}>{head.group || "without this label"}</button>
      {head.counts.map(([state, count]) => <span key={state}><Glyph state={state} label /> {count.toLocaleString()}</span>)}
    </span>
  </div>
);

interface RowProps {
  item: BoardItem;
  loaded: LoadedHistory | undefined;
  place: number;
  isNarrow: boolean;
  hasColumns: boolean;
  /** It changes while `item` stays the same. */
  lasted: string;
  regions: string[];
  /** The regions that are slower than usual, with commas. As text, it keeps `memo` working. */
  slow: string;
  isChosen: boolean;
  pick: ((id: string, range: boolean) => void) | null;
}

const Row = memo(({ item, loaded, place, isNarrow, hasColumns, lasted, regions, slow, isChosen, pick }: RowProps): JSX.Element => {
  const history = loaded?.history;
  const state = stateOf(item);
  const Regions = hasColumns ? Seats : RegionLine;
  return (
    <div class={`row ${state}`} role="row" aria-rowindex={place}>
      <span role="cell" class="name">
        {pick && <input type="checkbox" checked={isChosen} aria-label={`Choose ${item.title ?? item.name}`} onClick={(event) => pick(item.id, event.shiftKey)} />}
        <Glyph state={state} label />
        <a href={href(`/monitors/${item.id}`)} title={item.title ? item.name : undefined}>{item.title ?? item.name}</a>
        {item.held_until && <small class="held" title={`Until ${full(item.held_until)}`}>silenced</small>}
        <small class="target" title={item.target}>{item.target.replace(/^https?:\/\//, "")}</small>
      </span>
      <span role="cell" class="for">{lasted}</span>
      <Regions item={item} regions={regions} slow={slow.split(",")} />
      <span role="cell" class="day">{history && <Spark values={history.latency} />}</span>
      <span role="cell" class="days">
        {history && <DayStrip days={history.days} watchedSince={history.watched_since} now={now()} count={isNarrow ? 45 : 90} thin />}
      </span>
      <span role="cell" class="uptime">{loaded && fits(loaded.asked, item) ? percent(loaded.history.uptime["90"] as number | null) : ""}</span>
      <span role="cell" class="good">{loaded && fits(loaded.asked, item) ? percent(loaded.history.checks?.good_share ?? null) : ""}</span>
    </div>
  );
});
