// The shape of a state. Colour never says it alone.
import type { JSX } from "preact";
import { type State, STATE } from "../words";

const SHAPES: Record<State, JSX.Element> = {
  up: <circle cx="6" cy="6" r="4.5" />,
  failing: <path d="M6 2.4 10.3 10.3H1.7z" />,
  degraded: <path d="M6 1.2 11.4 11H.6z" />,
  down: (
    <>
      <rect x=".8" y=".8" width="10.4" height="10.4" rx="2" />
      <path d="m4 4 4 4M8 4 4 8" class="cross" />
    </>
  ),
  unknown: <circle cx="6" cy="6" r="4" class="ring" />,
  paused: <path d="M3.2 2.5h1.9v7H3.2zM6.9 2.5h1.9v7H6.9z" />,
};

/** With a word beside it, leave `label` out. */
export function Glyph({ state, label }: { state: State; label?: boolean }): JSX.Element {
  return (
    <svg class={`glyph ${state}`} viewBox="0 0 12 12" width="12" height="12"
      role={label ? "img" : undefined} aria-label={label ? STATE[state] : undefined} aria-hidden={label ? undefined : true}>
      {SHAPES[state]}
    </svg>
  );
}

export const Badge = ({ state, children }: { state: State; children?: string }): JSX.Element => (
  <span class={`badge ${state}`}>
    <Glyph state={state} /> {children ?? STATE[state]}
  </span>
);

export const toState = (word: string, enabled = true): State =>
  !enabled ? "paused" : word === "up" || word === "degraded" || word === "down" ? word : "unknown";

/** The state to show for a monitor or a region, which is not `up` while a failure awaits confirmation. */
export const shownState = (state: State, isFailingUnconfirmed?: boolean): State => (state === "up" && isFailingUnconfirmed ? "failing" : state);

export const outcomeState = (outcome: string): State => (outcome === "ok" ? "up" : outcome === "fail" ? "down" : toState(outcome));
