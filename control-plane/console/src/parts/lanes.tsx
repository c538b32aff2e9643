// What each region saw of an incident, on one clock.
import type { JSX } from "preact";
import type { IncidentLanes } from "../api/types";
import { clock, span } from "../time";
import { reason } from "../words";
import { Axis } from "./axis";
import { Glyph, toState } from "./glyph";

const MARK: Record<string, string> = { quorum: "Quorum", notified: "Notified", acknowledged: "Acknowledged", resolved: "Resolved" };
/** A row for each kind of mark keeps the flags of a short incident apart. */
const FLAG_ROWS = 4;
const FLAG_PX = 14;

export function States({ lanes, began, from, to }: { lanes: IncidentLanes; began: number; from: number; to: number }): JSX.Element {
  const x = (at: string | number): number => Math.max(0, Math.min(100, ((new Date(at).getTime() - from) / (to - from)) * 100));
  const isShown = (at: string): boolean => Date.parse(at) >= from && Date.parse(at) <= to;
  const marks = lanes.marks.filter((mark) => isShown(mark.at));
  return (
    <div class="lanes states">
      <div class="lane marks">
        <div class="lane-name" />
        <div class="track" style={{ minHeight: `${Math.min(marks.length, FLAG_ROWS) * FLAG_PX + 4}px` }}>
          {marks.map((mark, place) => (
            <span key={place} class={x(mark.at) > 70 ? "flag left" : "flag"} style={{ left: `${x(mark.at)}%`, top: `${(place % FLAG_ROWS) * FLAG_PX}px` }}>
              {MARK[mark.kind] ?? mark.kind}, {span(Date.parse(mark.at) - began)}
            </span>
          ))}
        </div>
      </div>
      {lanes.regions.map((region) => {
        const last = region.spans.at(-1);
        return (
          <div class="lane" key={region.region}>
            <div class="lane-name">
              <Glyph state={toState(last?.state ?? "unknown")} label />
              <b>{region.region}</b>
              <small title={last?.message ?? ""}>{last?.message ?? reason(last?.reason)}</small>
            </div>
            <div class="track">
              {region.spans.filter((part) => Date.parse(part.to) > from && Date.parse(part.from) < to).map((part) => (
                <span key={part.from} class={`span ${part.state}`} title={`${clock(part.from)} ${part.state} ${part.message ?? reason(part.reason)}`}
                  style={{ left: `${x(part.from)}%`, width: `${Math.max(0.2, x(part.to) - x(part.from))}%` }}>
                  {x(part.to) - x(part.from) > 8 && part.state !== "up" ? reason(part.reason) : ""}
                </span>
              ))}
              {marks.map((mark, place) => (
                <i key={place} class="upright" style={{ left: `${x(mark.at)}%` }} />
              ))}
            </div>
          </div>
        );
      })}
      <Axis from={from} to={to} />
    </div>
  );
}
