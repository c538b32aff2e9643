// Charts each region's status during an incident on a shared time axis.
import { Bell, Check, type LucideIcon, TriangleAlert, UserCheck } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { IncidentLanes } from "../api/types";
import { Axis } from "../parts/axis";
import { Tabs } from "../parts/form";
import { Glyph, toState } from "../parts/glyph";
import { Card } from "../parts/page";
import { clock, span } from "../time";
import { STATE, reasonLabel } from "../words";
import "./region-timeline.css";

const VIEW_OPTIONS = [
  ["beginning", "Start"],
  ["whole", "Entire incident"],
] as const;

const MILESTONE_LABELS_AND_ICONS: Record<string, [string, LucideIcon]> = {
  quorum: ["Quorum reached", TriangleAlert],
  notified: ["Notified", Bell],
  acknowledged: ["Acknowledged", UserCheck],
  resolved: ["Resolved", Check],
};

/** Only the first notifications get a marker, so that reminders don't clutter the chart. */
const MAX_NOTIFICATION_PINS = 3;
const PIN_WIDTH_PX = 22;
const START_VIEW_PADDING_MS = 30_000;

/**
 * Returns the CSS `left` value for a marker. The marker is shifted if it would overlap another
 * marker or overflow the chart.
 */
function pinLeftOffset(positions: number[], index: number): string {
  const minOffsets = positions
    .slice(0, index + 1)
    .map((position, otherIndex) => `${position}% + ${(index - otherIndex) * PIN_WIDTH_PX}px`);
  return `min(max(${minOffsets.join(", ")}), 100% - ${(positions.length - index - 0.5) * PIN_WIDTH_PX}px)`;
}

function MilestonePin({ kind, left }: { kind: string; left?: string }): JSX.Element {
  const Icon = MILESTONE_LABELS_AND_ICONS[kind]?.[1] ?? Bell;
  return (
    <span class={`pin ${kind}`} style={{ left }}>
      <Icon aria-hidden="true" />
    </span>
  );
}

interface RegionTimelineProps {
  lanes: IncidentLanes;
  startedAt: number;
}

/** The "Start" view zooms in on the period between the first failure and the first alert. */
export function RegionTimeline({ lanes, startedAt }: RegionTimelineProps): JSX.Element {
  const [view, setView] = useState<"beginning" | "whole">(
    lanes.marks.some((milestone) => milestone.kind === "resolved") ? "whole" : "beginning",
  );
  const notifications = lanes.marks.filter((milestone) => milestone.kind === "notified");
  const firstMilestone = notifications[0] ?? lanes.marks[0];
  const detectedAt = firstMilestone ? Date.parse(firstMilestone.at) : startedAt;
  const fullRange = [Date.parse(lanes.from), Date.parse(lanes.to)] as const;
  const [from, to] =
    view === "whole"
      ? fullRange
      : [
          Math.max(fullRange[0], startedAt - START_VIEW_PADDING_MS),
          Math.min(fullRange[1], detectedAt + (detectedAt - startedAt) / 2 + START_VIEW_PADDING_MS),
        ];

  const toPercent = (timestamp: string): number =>
    Math.max(0, Math.min(100, ((Date.parse(timestamp) - from) / (to - from)) * 100));

  const milestones = lanes.marks.filter(
    (milestone) => notifications.indexOf(milestone) < MAX_NOTIFICATION_PINS,
  );
  const visibleMilestones = milestones.filter(
    (milestone) => Date.parse(milestone.at) >= from && Date.parse(milestone.at) <= to,
  );
  const positions = visibleMilestones.map((milestone) => toPercent(milestone.at));

  // If every failing region has the same error, the timeline omits the error, because the page's
  // headline already shows it.
  const errors = lanes.regions.flatMap(({ spans }) =>
    spans
      .filter((segment) => segment.state === "down")
      .map((segment) => segment.message || segment.reason),
  );
  const allErrorsMatch = new Set(errors).size === 1;

  return (
    <Card
      title="Status by region"
      class="states"
      aside={<Tabs label="Time range" value={view} options={VIEW_OPTIONS} choose={setView} />}
    >
      <div class="pins">
        {visibleMilestones.map((milestone, index) => (
          <MilestonePin key={index} kind={milestone.kind} left={pinLeftOffset(positions, index)} />
        ))}
      </div>
      {lanes.regions.map(({ region, spans }) => {
        const segments = spans.filter(
          (segment) => Date.parse(segment.to) > from && Date.parse(segment.from) < to,
        );
        const lastFailure =
          segments.findLast((segment) => segment.state === "down") ??
          segments.findLast((segment) => segment.state !== "up");
        const lastState = toState(segments.at(-1)?.state ?? "unknown");
        const errorText =
          lastFailure &&
          (allErrorsMatch && lastFailure.state === "down"
            ? ""
            : lastFailure.message || reasonLabel(lastFailure.reason));

        return (
          <div class="lane" key={region}>
            <div class="lane-name">
              <Glyph state={lastState} label />
              <b>{region}</b>
              <small>
                {errorText &&
                  (lastFailure?.state === lastState ? errorText : `previously: ${errorText}`)}
              </small>
            </div>
            <div class="track">
              {segments.map((segment) => (
                <span
                  key={segment.from}
                  class={`span ${segment.state}`}
                  title={`${clock(segment.from)} ${STATE[toState(segment.state)]} ${segment.message ?? reasonLabel(segment.reason)}`}
                  style={{
                    left: `${toPercent(segment.from)}%`,
                    width: `${Math.max(0.2, toPercent(segment.to) - toPercent(segment.from))}%`,
                  }}
                />
              ))}
              {positions.map((position, index) => (
                <i key={index} class="upright" style={{ left: `${position}%` }} />
              ))}
            </div>
          </div>
        );
      })}
      <Axis from={from} to={to} />
      <ol class="marks">
        {milestones.map((milestone, index) => (
          <li key={index}>
            <MilestonePin kind={milestone.kind} />{" "}
            {MILESTONE_LABELS_AND_ICONS[milestone.kind]?.[0] ?? milestone.kind}
            {notifications.indexOf(milestone) > 0 && " again"} after{" "}
            <b>{span(Date.parse(milestone.at) - startedAt)}</b>
          </li>
        ))}
      </ol>
    </Card>
  );
}
