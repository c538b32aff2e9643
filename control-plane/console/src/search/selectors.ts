// Search results for a label selector, such as `env:staging` or `env in (a,b)`.
import type { BoardItem } from "../api/types";
import { filterFor, order } from "../parts/arrange";
import { parseCondition, splitConditions } from "../parts/selector";
import { plural } from "../time";
import { MAX_RESULTS_PER_KIND, type RankedResults } from "./rank";
import { indexMonitor } from "./resources";

/** A plain word is a name to search for. So is a URL, because no label is named `https`. */
function isSelector(text: string, monitors: BoardItem[]): boolean {
  const condition = parseCondition(splitConditions(text)[0] ?? "");
  if (typeof condition === "string" || !/^!|[=:(]/.test(text)) return false;
  return (
    condition.isNegated || monitors.some(({ labels }) => Object.hasOwn(labels, condition.name))
  );
}

/**
 * Returns a link to the filtered dashboard, followed by the first monitors that it shows. Returns
 * undefined if `text` is not a selector.
 */
export function selectorResults(text: string, monitors: BoardItem[]): RankedResults | undefined {
  if (!isSelector(text, monitors)) return undefined;

  const selected = monitors.filter(filterFor(text, monitors)).sort(order);
  const listed = selected.slice(0, MAX_RESULTS_PER_KIND).map((item) => indexMonitor(item).entry);
  const to = `/?${new URLSearchParams({ text })}`;
  return {
    results: [
      { kind: "Page", name: plural(selected.length, "monitor"), note: text, to },
      ...listed,
    ],
    hiddenCount: selected.length - listed.length,
    isExact: true,
  };
}
