// The order of objectives, and what their error budgets say.
import type { ErrorBudget, Objective } from "../api/types";
import { milliseconds, span } from "../time";
import type { State } from "../words";

/** One without a budget may be missed, so it follows the missed ones. */
const rank = ({ state }: Objective): number => state?.budget.left ?? 0;

export const byBudget = (a: Objective, b: Objective): number =>
  rank(a) - rank(b) || a.name.localeCompare(b.name);

/** It is green only while it is met and all of its monitors have data. */
export function budgetBadge({ state, target }: Objective): [State, string] {
  if (!state) return ["unknown", "Not calculated"];
  if (state.budget.status === "missed") return ["down", "Missed"];
  if (state.incident) return ["degraded", "High burn rate"];
  if (state.budget.status !== "met")
    return ["unknown", typeof state.budget.achieved === "number" ? "No recent data" : "No data"];
  if (state.monitors_without_data === state.monitors) return ["unknown", "No recent data"];
  // The rest of a month can still make up for it.
  if (Math.round((state.budget.achieved ?? 0) * 1e6) < Math.round(target * 1e4))
    return ["degraded", "Below target so far"];
  return state.monitors_without_data > 0 ? ["unknown", "Met (incomplete data)"] : ["up", "Met"];
}

/** A window with less data than this share says so, because only time with data earns a budget. */
const WHOLE_SHARE = 0.99;

/** Says how much time was bad, how much the target allows, and why. */
export function budgetText({ state, target, latency, window }: Objective): string {
  if (!state || typeof state.budget.left !== "number") return "";
  const { status, bad_seconds, good_seconds, allowed_seconds } = state.budget;
  const [bad, allowed, known] = [
    bad_seconds * 1000,
    allowed_seconds * 1000,
    (bad_seconds + good_seconds) * 1000,
  ];
  const fault = latency ? "downtime or slow responses" : "downtime";
  const period =
    window === "month"
      ? "this month"
      : known < WHOLE_SHARE * milliseconds(window)
        ? `in the ${span(known)} with data`
        : "in this window";
  const rest = status === "missed" ? " The error budget is exhausted." : "";
  return `The ${target}% target allows ${span(allowed)} of ${fault} ${period}. Used: ${bad > 0 ? span(bad) : "none"}.${rest}`;
}

/** With the four decimals that a target can have. The API has rounded it down. */
export const exactPercent = (share: ErrorBudget["achieved"]): string =>
  typeof share === "number" ? `${Number((share * 100).toFixed(4))}%` : "–";

/** Reads `99.9`, `99,9` and `99.9 %`. NaN for other text. */
export const targetOf = (text: string): number =>
  Number(text.replace(",", ".").replace(/%\s*$/, "").trim() || Number.NaN);
