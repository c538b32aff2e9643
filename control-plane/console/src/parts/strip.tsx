// Days of uptime. A day is filled by how long it was bad: a bad minute is not a bad day.
import type { JSX } from "preact";
import type { DayByVerdict } from "../api/types";
import { span } from "../time";

const DAY_MS = 86_400_000;

interface Props {
  days: DayByVerdict[];
  watchedSince: string | null | undefined;
  now: number;
  count: number;
  /** In a list, days that were well are a thin line. */
  thin?: boolean;
}

const part = (seconds: number): number => Math.min(1, Math.log10(1 + seconds / 6) / Math.log10(1 + 86_400 / 6));

export function DayStrip({ days, watchedSince, now, count, thin }: Props): JSX.Element {
  const known = new Map(days.map((day) => [day.day, day]));
  const first = watchedSince ? Date.parse(watchedSince) : Infinity;
  const today = Math.floor(now / DAY_MS) * DAY_MS;
  const bad = days.filter((day) => day.down > 0).length;
  const bars = Array.from({ length: count }, (_, place) => {
    const begin = today - (count - 1 - place) * DAY_MS;
    const date = new Date(begin).toISOString().slice(0, 10);
    const day = known.get(date);
    const x = place * 10;
    const isUnwatched = begin + DAY_MS <= first;
    if (isUnwatched && !day?.down) return <rect key={date} class="none" x={x} y="27" width="8" height="1" />;
    const title = [
      day?.down ? `down ${span(day.down * 1000)}` : "",
      day?.degraded ? `degraded ${span(day.degraded * 1000)}` : "",
      day?.unknown ? `unknown ${span(day.unknown * 1000)}` : "",
      day?.maintenance ? `maintenance ${span(day.maintenance * 1000)}` : "",
      day?.excluded ? `excluded ${span(day.excluded * 1000)}` : "",
    ].filter(Boolean);
    const down = day?.down ? Math.max(5, 28 * part(day.down)) : 0;
    const degraded = day?.degraded ? Math.max(4, 28 * part(day.degraded)) : 0;
    return (
      <g key={date}>
        <title>{`${date}: ${title.join(", ") || "up"}`}</title>
        <rect class={isUnwatched || (day && day.up === 0 && day.unknown + (day.excluded ?? 0) > 0) ? "unknown" : "up"} x={x} y={thin ? 24 : 0} width={thin ? 10 : 8} height={thin ? 4 : 28} />
        {degraded > 0 && <rect class="degraded" x={x} y={28 - degraded} width="4" height={degraded} />}
        {down > 0 && <rect class="down" x={x} y={28 - down} width="8" height={down} />}
      </g>
    );
  });
  return (
    <svg class="strip" viewBox={`0 0 ${count * 10 - 2} 28`} preserveAspectRatio="none" role="img"
      aria-label={`${count} days, ${bad === 0 ? "none with" : `${bad} with`} downtime`}>
      {bars}
    </svg>
  );
}

/** Latency of a day, in a line whose median is at half height. */
export function Spark({ values }: { values: (number | null)[] }): JSX.Element {
  const known = values.filter((value): value is number => value !== null).sort((a, b) => a - b);
  const median = known[Math.floor(known.length / 2)] ?? 1;
  const pieces: string[] = [];
  let pen = "M";
  values.forEach((value, place) => {
    if (value === null) pen = "M";
    else {
      pieces.push(`${pen}${place * 2} ${(22 - Math.min(20, (value / median) * 10)).toFixed(1)}`);
      pen = "L";
    }
  });
  return (
    <svg class="spark" viewBox="0 0 96 24" preserveAspectRatio="none" aria-hidden="true">
      <path d={pieces.join("")} />
    </svg>
  );
}
