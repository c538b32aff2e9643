// The slowdowns of a monitor in words. Each zooms the charts to its time.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import type { RegionFigures, Slowdown } from "../api/types";
import { around } from "../charts/time-range";
import { span, stamp } from "../time";
import { showRange } from "../charts/range-picker";

/** A longer list is folded. */
const SHOWN = 4;
/** The zoomed chart is this many times as long as the slowdown. */
const CONTEXT = 3;

/** A slowdown that ended has not always recovered. */
const ENDING: Record<string, string> = {
  adopted: " (now the new baseline)",
  interrupted: " (interrupted by a failure, pause or configuration change)",
};

const endOf = ({ ended_at }: Slowdown): number => (ended_at ? Date.parse(ended_at) : now());

/** `since 11:37:02, for 50 s`, or `from 11:37:02 to 11:37:52, for 50 s`. */
export function slowTime(slowdown: Slowdown): string {
  const { started_at, ended_at } = slowdown;
  const times = ended_at
    ? `from ${stamp(started_at, now())} to ${stamp(ended_at, now())}`
    : `since ${stamp(started_at, now())}`;
  return `${times}, for ${span(endOf(slowdown) - Date.parse(started_at))}${ENDING[slowdown.ending ?? ""] ?? ""}`;
}

export function Slowdowns({ figures }: { figures: RegionFigures[] }): JSX.Element | null {
  const [isWhole, setWhole] = useState(false);
  const all = figures.flatMap(({ region, slowdowns }) =>
    slowdowns.map((slowdown) => ({ region, slowdown })),
  );
  all.sort((a, b) => endOf(b.slowdown) - endOf(a.slowdown));
  if (all.length === 0) return null;
  const zoom = (slowdown: Slowdown): void => {
    const [from, to] = [Date.parse(slowdown.started_at), endOf(slowdown)];
    showRange(around((from + to) / 2, (to - from) * CONTEXT, now()));
  };
  return (
    <ul class="slowdowns" aria-label="Slowdowns">
      {all.slice(0, isWhole ? undefined : SHOWN).map(({ region, slowdown }) => (
        <li key={region + slowdown.started_at}>
          <b>{region}</b>: {slowdown.summary}{" "}
          <button
            type="button"
            class="link"
            title="Zoom to this time"
            onClick={() => zoom(slowdown)}
          >
            {slowTime(slowdown)}
          </button>
        </li>
      ))}
      {!isWhole && all.length > SHOWN && (
        <li>
          <button type="button" class="link" onClick={() => setWhole(true)}>
            Show {all.length - SHOWN} more
          </button>
        </li>
      )}
    </ul>
  );
}
