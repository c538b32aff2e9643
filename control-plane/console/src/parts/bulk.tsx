// The rows that are selected on the dashboard. `dashboard/bulk-bar.tsx` acts on them.
import { signal } from "@preact/signals";

export const chosen = signal<ReadonlySet<string>>(new Set());
let last: string | null = null;

/** Chooses a monitor, or leaves it out again. With `range`, all from the one before. */
export function choose(id: string, shown: string[], range: boolean): void {
  const next = new Set(chosen.value);
  const [from, to] = [shown.indexOf(last ?? id), shown.indexOf(id)].sort((a, b) => a - b) as [number, number];
  const these = range && from >= 0 ? shown.slice(from, to + 1) : [id];
  const adds = !next.has(id);
  for (const one of these) {
    if (adds) next.add(one);
    else next.delete(one);
  }
  last = id;
  chosen.value = next;
}

export const chooseNone = (): void => {
  chosen.value = new Set();
};
