// Search results for a label selector, such as `env:staging` or `env in (a,b)`.
import type { BoardItem } from "../api/types";
import { filterError, filterFor, order } from "../parts/arrange";
import { parseCondition, splitConditions } from "../parts/selector";
import { plural } from "../time";
import { MAX_RESULTS_PER_KIND, type RankedResults } from "./rank";
import { indexMonitor } from "./resources";

/** A plain word is a name to search for. So is a URL, because no label is named `https`. */
function isSelector(text: string, monitors: BoardItem[]): boolean {
  if (!/^!|[=:(]/.test(text)) return false;

  return splitConditions(text).some((part) => {
    const condition = parseCondition(part);
    const isValid = typeof condition !== "string";
    if (isValid && condition.isNegated) return true;

    const name = isValid ? condition.name : (part.trim().split(/[\s!=:]/)[0] ?? "");
    return monitors.some(({ labels }) => Object.hasOwn(labels, name));
  });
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
  const error = selected.length === 0 ? filterError(text, monitors) : undefined;
  const name = error ? "Invalid selector" : plural(selected.length, "monitor");
  return {
    results: [{ kind: "Page", name, note: error ?? text, to }, ...listed],
    hiddenCount: selected.length - listed.length,
    isExact: true,
  };
}
