// Times under a chart, at round distances.
import { timeTicks, utcTicks } from "d3-time";
import type { JSX } from "preact";
import { clock, day, utc } from "../time";

const TICKS = 6;
/** A label nearer to an edge than this share of the width would be cut off. */
const EDGE = 0.04;

function label(at: Date): string {
  const time = clock(at);
  return /^00.00.00/.test(time) ? day(at) : time;
}

export function Axis({ from, to }: { from: number; to: number }): JSX.Element {
  const share = (at: Date): number => (at.getTime() - from) / (to - from);
  const ticks = (utc.value ? utcTicks : timeTicks)(new Date(from), new Date(to), TICKS).filter((at) => share(at) > EDGE && share(at) < 1 - EDGE);
  const hasSeconds = ticks.some((at) => at.getSeconds() > 0);
  return (
    <div class="axis" aria-hidden="true">
      {ticks.map((at) => (
        <span key={at.getTime()} style={{ left: `${share(at) * 100}%` }}>{hasSeconds ? label(at) : label(at).replace(/(\d\d.\d\d).00$/, "$1")}</span>
      ))}
    </div>
  );
}
