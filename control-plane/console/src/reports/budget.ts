// The order of objectives, and what their error budgets say.
import type { ErrorBudget, Objective } from "../api/types";
import type { State } from "../words";

/** One without a budget may be missed, so it follows the missed ones. */
const rank = ({ state }: Objective): number => state?.budget.left ?? 0;

export const byBudget = (a: Objective, b: Objective): number => rank(a) - rank(b) || a.name.localeCompare(b.name);

/** It is green only while it is met and all of its monitors have data. */
export function budgetBadge({ state, target }: Objective): [State, string] {
  if (!state) return ["unknown", "Not calculated"];
  if (state.budget.status === "missed") return ["down", "Missed"];
  if (state.incident) return ["degraded", "Burning fast"];
  if (state.budget.status !== "met") return ["unknown", typeof state.budget.achieved === "number" ? "No data now" : "No data"];
  if (state.monitors_without_data === state.monitors) return ["unknown", "No data now"];
  // The rest of a month can still make up for it.
  if (Math.round((state.budget.achieved ?? 0) * 1e6) < Math.round(target * 1e4)) return ["degraded", "Below target so far"];
  return state.monitors_without_data > 0 ? ["unknown", "Met, data missing"] : ["up", "Met"];
}

/** With the four decimals that a target can have. The API has rounded it down. */
export const exactPercent = (share: ErrorBudget["achieved"]): string => (typeof share === "number" ? `${Number((share * 100).toFixed(4))}%` : "–");

/** Reads `99.9`, `99,9` and `99.9 %`. NaN for other text. */
export const targetOf = (text: string): number => Number(text.replace(",", ".").replace(/%\s*$/, "").trim() || Number.NaN);
