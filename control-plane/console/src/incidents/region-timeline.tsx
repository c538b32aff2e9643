// What each region saw of an incident, on one clock. The tracks hold no text, so no line can cross a label.
import { Bell, Check, type LucideIcon, TriangleAlert, UserCheck } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { IncidentLanes } from "../api/types";
import { Axis } from "../parts/axis";
import { Tabs } from "../parts/form";
import { Glyph, toState } from "../parts/glyph";
import { Card } from "../parts/page";
import { clock, span } from "../time";
import { STATE, reason } from "../words";
import "./region-timeline.css";

const VIEWS = [
  ["beginning", "Start"],
  ["whole", "Entire incident"],
] as const;
const MARK: Record<string, [string, LucideIcon]> = {
  quorum: ["Quorum reached", TriangleAlert],
  notified: ["Notified", Bell],
  acknowledged: ["Acknowledged", UserCheck],
  resolved: ["Resolved", Check],
};
/** Later notifications, such as reminders, get no mark. */
const NOTIFIED_MARKS = 3;
const PIN_PX = 22;
const MARGIN_MS = 30_000;

/** Where a pin stands: at its time, unless it would cover an earlier one or leave the track. */
function pinLeft(shares: number[], place: number): string {
  const after = shares
    .slice(0, place + 1)
    .map((share, other) => `${share}% + ${(place - other) * PIN_PX}px`);
  return `min(max(${after.join(", ")}), 100% - ${(shares.length - place - 0.5) * PIN_PX}px)`;
}

function Pin({ kind, left }: { kind: string; left?: string }): JSX.Element {
  const Icon = MARK[kind]?.[1] ?? Bell;
  return (
    <span class={`pin ${kind}`} style={{ left }}>
      <Icon aria-hidden="true" />
    </span>
  );
}

/** The beginning shows the seconds until people were notified. */
export function Lanes({ lanes, began }: { lanes: IncidentLanes; began: number }): JSX.Element {
  const [view, setView] = useState<"beginning" | "whole">(
    lanes.marks.some((mark) => mark.kind === "resolved") ? "whole" : "beginning",
  );
  const notified = lanes.marks.filter((mark) => mark.kind === "notified");
  const first = notified[0] ?? lanes.marks[0];
  const known = first ? Date.parse(first.at) : began;
  const whole = [Date.parse(lanes.from), Date.parse(lanes.to)] as const;
  const [from, to] =
    view === "whole"
      ? whole
      : [
          Math.max(whole[0], began - MARGIN_MS),
          Math.min(whole[1], known + (known - began) / 2 + MARGIN_MS),
        ];
  const x = (at: string): number =>
    Math.max(0, Math.min(100, ((Date.parse(at) - from) / (to - from)) * 100));
  const marks = lanes.marks.filter((mark) => notified.indexOf(mark) < NOTIFIED_MARKS);
  const shown = marks.filter((mark) => Date.parse(mark.at) >= from && Date.parse(mark.at) <= to);
  const shares = shown.map((mark) => x(mark.at));
  // An error that all failing regions share is already in the headline.
  const errors = lanes.regions.flatMap(({ spans }) =>
    spans.filter((part) => part.state === "down").map((part) => part.message || part.reason),
  );
  const hasOneError = new Set(errors).size === 1;
  return (
    <Card
      title="Status by region"
      class="states"
      aside={<Tabs label="Time range" value={view} options={VIEWS} choose={setView} />}
    >
      <div class="pins">
        {shown.map((mark, place) => (
          <Pin key={place} kind={mark.kind} left={pinLeft(shares, place)} />
        ))}
      </div>
      {lanes.regions.map(({ region, spans }) => {
        const parts = spans.filter(
          (part) => Date.parse(part.to) > from && Date.parse(part.from) < to,
        );
        const failed =
          parts.findLast((part) => part.state === "down") ??
          parts.findLast((part) => part.state !== "up");
        const last = toState(parts.at(-1)?.state ?? "unknown");
        const seen =
          failed &&
          (hasOneError && failed.state === "down" ? "" : failed.message || reason(failed.reason));
        return (
          <div class="lane" key={region}>
            <div class="lane-name">
              <Glyph state={last} label />
              <b>{region}</b>
              <small>{seen && (failed?.state === last ? seen : `previously: ${seen}`)}</small>
            </div>
            <div class="track">
              {parts.map((part) => (
                <span
                  key={part.from}
                  class={`span ${part.state}`}
                  title={`${clock(part.from)} ${STATE[toState(part.state)]} ${part.message ?? reason(part.reason)}`}
                  style={{
                    left: `${x(part.from)}%`,
                    width: `${Math.max(0.2, x(part.to) - x(part.from))}%`,
                  }}
                />
              ))}
              {shares.map((share, place) => (
                <i key={place} class="upright" style={{ left: `${share}%` }} />
              ))}
            </div>
          </div>
        );
      })}
      <Axis from={from} to={to} />
      <ol class="marks">
        {marks.map((mark, place) => (
          <li key={place}>
            <Pin kind={mark.kind} /> {MARK[mark.kind]?.[0] ?? mark.kind}
            {notified.indexOf(mark) > 0 && " again"} after{" "}
            <b>{span(Date.parse(mark.at) - began)}</b>
          </li>
        ))}
      </ol>
    </Card>
  );
}
