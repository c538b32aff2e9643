// Sorts SLOs and describes their error budgets.
import type { ErrorBudget, Objective } from "../api/types";
import { milliseconds, span } from "../time";
import type { State } from "../words";

/**
 * If the budget isn't calculated yet, returns 0. The SLO then sorts between missed and met SLOs.
 */
const remainingBudget = ({ state }: Objective): number => state?.budget.left ?? 0;

export const compareByBudget = (a: Objective, b: Objective): number =>
  remainingBudget(a) - remainingBudget(b) || a.name.localeCompare(b.name);

/** The badge is only green if the SLO is met and all of its monitors have data. */
export function budgetBadge({ state }: Objective): [State, string] {
  if (!state) return ["unknown", "Not calculated"];
  if (state.budget.status === "missed") return ["down", "Missed"];
  if (state.incident) return ["degraded", "High burn rate"];
  if (state.budget.status !== "met") {
    return ["unknown", typeof state.budget.achieved === "number" ? "No recent data" : "No data"];
  }
  if (state.monitors_without_data === state.monitors) return ["unknown", "No recent data"];

  // A monthly SLO that is below target can still be met by the end of the month.
  if (state.budget.below_target) return ["degraded", "Below target so far"];
  return state.monitors_without_data > 0 ? ["unknown", "Met (incomplete data)"] : ["up", "Met"];
}

/**
 * Only time with data counts towards the error budget. If data covers less than this fraction of
 * the SLO window, the description says how much time has data.
 */
const FULL_DATA_COVERAGE_RATIO = 0.99;

function describeWindow(window: Objective["window"], measuredMs: number): string {
  if (window === "month") return "this month";
  const hasGaps = measuredMs < FULL_DATA_COVERAGE_RATIO * milliseconds(window);
  return hasGaps ? `in the ${span(measuredMs)} with data` : "in this window";
}

/** Describes how much downtime the target allows, and how much has been used. */
export function describeBudget({ state, target, latency, window }: Objective): string {
  if (!state || typeof state.budget.left !== "number") return "";

  const { status, bad_seconds, good_seconds, allowed_seconds } = state.budget;
  const usedMs = bad_seconds * 1000;
  const allowedMs = allowed_seconds * 1000;
  const measuredMs = (bad_seconds + good_seconds) * 1000;
  const violationLabel = latency ? "downtime or slow responses" : "downtime";
  const period = describeWindow(window, measuredMs);
  const exhaustedNote = status === "missed" ? " The error budget is exhausted." : "";
  const allowanceText = `The ${target}% target allows ${span(allowedMs)} of ${violationLabel} ${period}.`;
  return `${allowanceText} Used: ${usedMs > 0 ? span(usedMs) : "none"}.${exhaustedNote}`;
}

/**
 * Formats a ratio as a percentage with up to four decimals. The API has already rounded the ratio
 * down.
 */
export const formatExactPercent = (ratio: ErrorBudget["achieved"]): string =>
  typeof ratio === "number" ? `${Number((ratio * 100).toFixed(4))}%` : "–";
