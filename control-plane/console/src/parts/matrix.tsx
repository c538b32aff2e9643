// Monitors by regions. Only the rows in sight are in the document.
import { memo } from "preact/compat";
import type { JSX } from "preact";
import { useCallback, useEffect, useRef } from "preact/hooks";
import { now } from "../api/client";
import { type LoadedHistory, histories, wantHistory } from "../api/history";
import type { BoardItem, BoardSeat } from "../api/types";
import { href } from "../routes";
import { full, millis, percent, span } from "../time";
import { fits } from "../uptime";
import { reason } from "../words";
import { type Head, type Line, stateOf } from "./arrange";
import { choose, chosen } from "./bulk";
import { Badge, Glyph, toState } from "./glyph";
import { useNarrow, useRows } from "./rows";
import { DayStrip, Spark } from "./strip";

/** How often the list looks for uptime that is too old. */
const AGAIN_MS = 10_000;

interface MatrixProps {
  lines: Line[];
  regions: string[];
  /** Folds a group, or opens it. */
  fold: (group: string) => void;
}

export function Matrix({ lines, regions, fold }: MatrixProps): JSX.Element {
  const isNarrow = useNarrow();
  const height = isNarrow ? 64 : 36;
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
  return (
    <div class="card matrix" role="table" aria-label="Monitors by regions" aria-rowcount={lines.length + 1}
      style={{ "--regions": regions.length > 0 ? `repeat(${regions.length}, minmax(72px, 112px))` : "" }}>
      <div class="row top" role="row">
        <span role="columnheader" class="name">Monitor</span>
        <span role="columnheader" class="for">For</span>
        {regions.map((region) => <span role="columnheader" class="seat" key={region}>{region}</span>)}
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
            <Row key={line.id} item={line} loaded={known.get(line.id)} place={first + place + 2} isNarrow={isNarrow}
              isChosen={chosen.value.has(line.id)} pick={pick} />
          )))}
        </div>
      </div>
    </div>
  );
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
  isChosen: boolean;
  pick: (id: string, range: boolean) => void;
}

const Row = memo(({ item, loaded, place, isNarrow, isChosen, pick }: RowProps): JSX.Element => {
  const history = loaded?.history;
  const state = stateOf(item);
  const isWrong = state !== "up" && state !== "paused";
  return (
    <div class={`row ${state}`} role="row" aria-rowindex={place}>
      <span role="cell" class="name">
        {!isNarrow && <input type="checkbox" checked={isChosen} aria-label={`Choose ${item.name}`} onClick={(event) => pick(item.id, event.shiftKey)} />}
        <Glyph state={state} label />
        <a href={href(`/monitors/${item.id}`)}>{item.name}</a>
        {item.held_until && <small class="held" title={`Until ${full(item.held_until)}`}>silenced</small>}
        <small>{item.target.replace(/^https?:\/\//, "")}</small>
      </span>
      <span role="cell" class="for">{isWrong ? span(now() - Date.parse(item.since)) : ""}</span>
      <Seats seats={item.seats} enabled={item.enabled} />
      <span role="cell" class="day">{history && <Spark values={history.latency} />}</span>
      <span role="cell" class="days">
        {history && <DayStrip days={history.days} watchedSince={history.watched_since} now={now()} count={isNarrow ? 45 : 90} thin />}
      </span>
      <span role="cell" class="uptime">{loaded && fits(loaded.asked, item) ? percent(loaded.history.uptime["90"] as number | null) : ""}</span>
      <span role="cell" class="good">{loaded && fits(loaded.asked, item) ? percent(loaded.history.checks?.good_share ?? null) : ""}</span>
    </div>
  );
});

/** If all regions fail alike, one cell says so. */
function Seats({ seats, enabled }: { seats: (BoardSeat | null)[]; enabled: boolean }): JSX.Element {
  const cast = seats.filter((seat): seat is BoardSeat => seat !== null);
  const alike = cast.length > 1 && cast.every((seat) => seat.state === "down" && seat.reason === cast[0]?.reason);
  if (alike && enabled) {
    return (
      <span role="cell" class="seat all down" style={{ gridColumn: `span ${seats.length}` }}>
        <Badge state="down">{`${reason(cast[0]?.reason)} everywhere`}</Badge>
      </span>
    );
  }
  return (
    <>
      {seats.map((seat, place) => {
        if (!seat || !enabled) return <span role="cell" class="seat none" key={place}>{seat ? "" : "–"}</span>;
        const state = toState(seat.state);
        return (
          <span role="cell" class={`seat ${state}`} key={place} title={reason(seat.reason)}>
            {state !== "up" && <Glyph state={state} label />}
            <span>{state === "up" || state === "degraded" ? millis(seat.duration) : reason(seat.reason)}</span>
          </span>
        );
      })}
    </>
  );
}
