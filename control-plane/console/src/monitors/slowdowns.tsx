// Lists a monitor's slowdowns. Clicking one zooms the charts to that period.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import type { RegionFigures, Slowdown } from "../api/types";
import { periodAround } from "../charts/time-range";
import { span, stamp } from "../time";
import { setTimeRange } from "../charts/range-picker";

/** Slowdowns beyond this limit are hidden behind a "Show more" button. */
const MAX_VISIBLE_SLOWDOWNS = 4;
/** Clicking a slowdown zooms to a time range that is this many times as long as the slowdown. */
const ZOOM_OUT_FACTOR = 3;

/** A slowdown can end even though response times haven't recovered. These labels explain why. */
const END_REASON_LABELS: Record<string, string> = {
  adopted: " (now the new baseline)",
  interrupted: " (interrupted by a failure, pause or configuration change)",
};

const endTime = ({ ended_at }: Slowdown): number => (ended_at ? Date.parse(ended_at) : now());

/** Returns text such as `since 11:37:02, for 50s`. */
export function formatSlowdownPeriod(slowdown: Slowdown): string {
  const { started_at, ended_at } = slowdown;
  const periodText = ended_at
    ? `from ${stamp(started_at, now())} to ${stamp(ended_at, now())}`
    : `since ${stamp(started_at, now())}`;
  return `${periodText}, for ${span(endTime(slowdown) - Date.parse(started_at))}${END_REASON_LABELS[slowdown.ending ?? ""] ?? ""}`;
}

interface SlowdownListProps {
  regionStats: RegionFigures[];
}

export function SlowdownList({ regionStats }: SlowdownListProps): JSX.Element | null {
  const [isExpanded, setExpanded] = useState(false);
  const entries = regionStats.flatMap(({ region, slowdowns }) =>
    slowdowns.map((slowdown) => ({ region, slowdown })),
  );
  entries.sort((a, b) => endTime(b.slowdown) - endTime(a.slowdown));
  if (entries.length === 0) return null;

  const zoomTo = (slowdown: Slowdown): void => {
    const from = Date.parse(slowdown.started_at);
    const to = endTime(slowdown);
    setTimeRange(periodAround((from + to) / 2, (to - from) * ZOOM_OUT_FACTOR, now()));
  };

  return (
    <ul class="slowdowns" aria-label="Slowdowns">
      {entries
        .slice(0, isExpanded ? undefined : MAX_VISIBLE_SLOWDOWNS)
        .map(({ region, slowdown }) => (
          <li key={region + slowdown.started_at}>
            <b>{region}</b>: {slowdown.summary}{" "}
            <button
              type="button"
              class="link"
              title="Zoom to this time"
              onClick={() => zoomTo(slowdown)}
            >
              {formatSlowdownPeriod(slowdown)}
            </button>
          </li>
        ))}
      {!isExpanded && entries.length > MAX_VISIBLE_SLOWDOWNS && (
        <li>
          <button type="button" class="link" onClick={() => setExpanded(true)}>
            Show {entries.length - MAX_VISIBLE_SLOWDOWNS} more
          </button>
        </li>
      )}
    </ul>
  );
}
