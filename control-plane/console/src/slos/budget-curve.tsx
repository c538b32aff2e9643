// Charts the remaining error budget over an SLO's window. The dashed line marks zero.
import type { JSX } from "preact";
import type { ObjectiveState } from "../api/types";
import { VIEWBOX_SIZE } from "../charts/scale";
import { moment, percent } from "../time";

interface BudgetCurveProps {
  state: ObjectiveState;
}

export function BudgetCurve({
  state: { curve, from, to, at, budget },
}: BudgetCurveProps): JSX.Element {
  const lowestBudget = Math.min(0, ...curve.map((remaining) => remaining ?? 0));

  const toY = (remaining: number): number =>
    Math.round((VIEWBOX_SIZE * (1 - remaining)) / (1 - lowestBudget));

  // A calendar month may still be in progress. The curve then stops at the current time, instead of
  // filling the chart's width.
  const width =
    (VIEWBOX_SIZE * (Date.parse(at) - Date.parse(from))) / (Date.parse(to) - Date.parse(from));
  const points = curve.flatMap((remaining, index) =>
    remaining === null
      ? []
      : `${Math.round((width * index) / (curve.length - 1))} ${toY(remaining)}`,
  );

  return (
    <div class="budget-curve">
      <svg
        viewBox={`0 0 ${VIEWBOX_SIZE} ${VIEWBOX_SIZE}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`Error budget over time. ${points.length > 0 ? `${percent(budget.left)} remaining.` : "No data."}`}
      >
        <path class="zero" d={`M0 ${toY(0)}H${VIEWBOX_SIZE}`} />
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
