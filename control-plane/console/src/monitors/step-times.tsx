// A bar chart of the duration of each step in a flow check.
import type { JSX } from "preact";
import type { Details } from "../api/types";
import { Glyph } from "../parts/glyph";
import "./step-times.css";

export function StepTimes({ details }: { details?: Details | null }): JSX.Element | null {
  // Results stored by early versions contain the durations as a single string.
  if (!details?.steps) {
    return details?.flow?.times ? <p class="step-times">{details.flow.times}</p> : null;
  }

  const longestMs = Math.max(1, ...details.steps.map((step) => step.duration_ms));

  return (
    <figure class="step-times" aria-label="Step durations">
      {details.steps.map(({ name, duration_ms, failed }) => (
        <div key={name}>
          <span>
            <Glyph state={failed ? "down" : "up"} label /> {name}
          </span>
          <svg aria-hidden="true">
            <rect width={`${(100 * duration_ms) / longestMs}%`} height="100%" />
          </svg>
          <span>{duration_ms || "< 1"} ms</span>
        </div>
      ))}
    </figure>
  );
}
