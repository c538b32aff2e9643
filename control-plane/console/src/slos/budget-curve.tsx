// The share of an error budget that was left over its window. The dashed line is where it is used up.
import type { JSX } from "preact";
import type { ObjectiveState } from "../api/types";
import { SIZE } from "../charts/scale";
import { moment, percent } from "../time";

export function BudgetCurve({
  state: { curve, from, to, at, budget },
}: {
  state: ObjectiveState;
}): JSX.Element {
  const lowest = Math.min(0, ...curve.map((left) => left ?? 0));
  const y = (left: number): number => Math.round((SIZE * (1 - left)) / (1 - lowest));
  // A month's curve ends today.
  const width = (SIZE * (Date.parse(at) - Date.parse(from))) / (Date.parse(to) - Date.parse(from));
  const points = curve.flatMap((left, place) =>
    left === null ? [] : `${Math.round((width * place) / (curve.length - 1))} ${y(left)}`,
  );
  return (
    <div class="budget-curve">
      <svg
        viewBox={`0 0 ${SIZE} ${SIZE}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`Error budget over time. ${points.length > 0 ? `${percent(budget.left)} remaining.` : "No data."}`}
      >
        <path class="zero" d={`M0 ${y(0)}H${SIZE}`} />
        {points.length > 0 && (
          <g class={budget.status}>
            <path d={`M${points.join("L")}`} />
            <path class="end" d={`M${points.at(-1)}h0`} />
          </g>
        )}
      </svg>
      <div class="ends">
        <span>{moment(from, Date.parse(at))}</span>
        <span>{to === at ? "now" : moment(to, Date.parse(at))}</span>
      </div>
    </div>
  );
}
