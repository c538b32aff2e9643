// Small charts of a monitor: its days, its newest checks, and its latency.
import type { JSX } from "preact";
import type { BoardCheck, DayByVerdict } from "../api/types";
import { calendarFields } from "../calendar";
import { full, millis, plural, span } from "../time";
import { outcomeState } from "./glyph";

const DAY_MS = 86_400_000;
const HEIGHT = 28;
const LOSSES = { down: "down", degraded: "degraded", unknown: "no data", maintenance: "maintenance", excluded: "excluded" } as const;

interface Props {
  days: DayByVerdict[];
  watchedSince: string | null | undefined;
  now: number;
  count: number;
  /** In a list the days touch, and only those that were not well have a title. */
  thin?: boolean;
}

const bar = (x: number, width: number, height: number): string => `M${x} ${HEIGHT}v${-height}h${width}v${height}Z`;

const part = (seconds: number): number => Math.min(1, Math.log10(1 + seconds / 6) / Math.log10(1 + 86_400 / 6));

/** A day is filled by how long it was bad: a bad minute is not a bad day. */
export function DayStrip({ days, watchedSince, now, count, thin }: Props): JSX.Element {
  const known = new Map(days.map((day) => [Date.parse(day.day), day]));
  const first = watchedSince ? Date.parse(watchedSince) : Infinity;
  const today = Math.floor(now / DAY_MS) * DAY_MS;
  const bad = days.filter((day) => day.down > 0 && Date.parse(day.day) > today - count * DAY_MS).length;
  const width = thin ? 10 : 8;
  const plain = { none: "", up: "" };
  const bars = Array.from({ length: count }, (_, place) => {
    const begin = today - (count - 1 - place) * DAY_MS;
    const day = known.get(begin);
    const x = place * 10;
    const isUnwatched = begin + DAY_MS <= first;
    if (isUnwatched ? !day?.down : thin && !day) {
      plain[isUnwatched ? "none" : "up"] += bar(x, width, HEIGHT);
      return null;
    }
    const losses = Object.entries(LOSSES).flatMap(([key, word]) => {
      const seconds = day?.[key as keyof typeof LOSSES];
      return seconds ? `${word} ${span(seconds * 1000)}` : [];
    });
    const height = (seconds: number): number => Math.max(thin ? 12 : 5, HEIGHT * part(seconds));
    return (
      <g key={begin}>
        <title>{`${calendarFields(begin, "UTC").date}: ${losses.join(", ") || "up"}`}</title>
        <path class={isUnwatched || (day && day.up === 0 && day.unknown + (day.excluded ?? 0) > 0) ? "unknown" : "up"} d={bar(x, width, HEIGHT)} />
        {day && day.degraded > 0 && <path class="degraded" d={bar(x, width / 2, height(day.degraded))} />}
        {day && day.down > 0 && <path class="down" d={bar(x, width, height(day.down))} />}
      </g>
    );
  });
  return (
    <svg class={thin ? "strip thin" : "strip"} viewBox={`0 0 ${(count - 1) * 10 + width} ${HEIGHT}`} preserveAspectRatio="none" role="img"
      aria-label={`${count} days, ${bad === 0 ? "none with" : `${bad} with`} downtime`}>
      <path class="none" d={plain.none} />
      <path class="up" d={plain.up} />
      {bars}
    </svg>
  );
}

const BARS = 30;
/** The quickest check still has a bar that is easy to see. */
const LEAST_BAR = 10;

/** The newest check is on the right. A bar is as high as its check was slow, and a failure is higher than any success. */
export function CheckBars({ checks, isSlow }: { checks: BoardCheck[]; isSlow: (check: BoardCheck) => boolean }): JSX.Element {
  const slowest = Math.max(0, ...checks.filter(({ outcome }) => outcome !== "fail").map(({ duration }) => duration));
  const paths: Record<string, string> = {};
  for (let age = 0; age < BARS; age += 1) {
    const check = checks[age];
    const state = !check ? "none" : check.outcome === "ok" && isSlow(check) ? "degraded" : outcomeState(check.outcome);
    const height = state === "down" ? HEIGHT : LEAST_BAR + (HEIGHT - LEAST_BAR - 4) * ((check?.duration ?? 0) / (slowest || 1));
    paths[state] = (paths[state] ?? "") + bar((BARS - 1 - age) * 10, 7, Math.round(height));
  }
  const [oldest, failed] = [checks.at(-1), checks.filter(({ outcome }) => outcome === "fail").length];
  const words = oldest ? `${plural(checks.length, "check")} since ${full(oldest.due_at)}: ${failed} failed${slowest > 0 ? `, slowest successful check ${millis(slowest)}` : ""}` : "No checks yet";
  return (
    <svg class="strip bars" viewBox={`0 0 ${BARS * 10 - 3} ${HEIGHT}`} preserveAspectRatio="none" role="img">
      <title>{words}</title>
      {Object.entries(paths).map(([state, path]) => <path key={state} class={state} d={path} />)}
    </svg>
  );
}

/** A change of this many times reaches the top. A greater one makes the scale grow. */
const TOP_CHANGE = 4;
/** A smaller change is not named. */
const NOTABLE_CHANGE = 2;

/** The latency of a day, as a multiple of the usual one in the region where that is greatest. Gaps stay gaps. */
export function Spark({ changes }: { changes: (number | null)[] }): JSX.Element {
  const peak = Math.max(0, ...changes.map((change) => change ?? 0));
  const y = (change: number): string => (HEIGHT - ((HEIGHT - 1) * change) / Math.max(peak, TOP_CHANGE)).toFixed(1);
  let [line, area] = ["", ""];
  changes.forEach((change, step) => {
    if (change === null) return;
    line += `${typeof changes[step - 1] === "number" ? "L" : "M"}${step} ${y(change)}h1`;
    area += `M${step} ${HEIGHT}V${y(change)}h1V${HEIGHT}Z`;
  });
  return (
    <span class="spark">
      <svg viewBox={`0 0 ${changes.length || 1} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
        <path class="area" d={area} />
        <path class="edge" d={line} />
      </svg>
      {peak >= NOTABLE_CHANGE && <small title="Largest slowdown in any region in the last 24 hours">{peak.toFixed(0)}× peak</small>}
    </span>
  );
}
