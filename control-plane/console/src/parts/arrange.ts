// Which monitors a list shows, and in what order.
import { useCallback, useRef, useState } from "preact/hooks";
import type { BoardItem, RegionDifference } from "../api/types";
import type { CauseGroup } from "../dashboard/causes";
import { compare, nameKey } from "../dashboard/sorting";
import { ORDER, type State } from "../words";
import { shownState, toState } from "./glyph";
import { type Condition, matchesAll, parseCondition, splitConditions } from "./selector";

export const stateOf = (item: BoardItem): State => shownState(toState(item.verdict, item.enabled), item.failing_unconfirmed);

const CONDITION_OR_WORD = /(?:"[^"]*"|[^\s,]+)\s+(?:not)?in\s*\((?:"[^"]*"|[^)])*\)|(?:"[^"]*"|[^\s,!=:]+)\s*(?:==?|!=|:)\s*(?:"(?:\\.|[^"])*"|[^\s,]+)|!\s*(?:"[^"]*"|[^\s,]+)|[^\s,]+/g;
const OPERATOR = /^\s*!|[=:]|\s(not)?in\s*\(/;

/** A search word, with its condition or its syntax error if it has an operator. */
interface Term {
  word: string;
  condition: Condition | string;
}

/** Spaces separate terms, as in `shop env:prod`, unless they are part of an existing label, as in `owner:Ann Lee`. */
function parseTerms(typed: string, items: BoardItem[]): Term[] {
  const parts = splitConditions(typed);
  const isSelector = parts.some((part) => OPERATOR.test(part));
  return parts.flatMap((part) => {
    const words = part.match(CONDITION_OR_WORD) ?? [];
    const whole = isSelector ? parseCondition(part) : "";
    const isOneTerm = typeof whole === "string"
      ? OPERATOR.test(part) && !words.some((word) => OPERATOR.test(word))
      : words.length === 1 || items.some(({ labels }) => matchesAll([{ ...whole, values: whole.values.filter((value) => /\s/.test(value)), isNegated: false }], labels));
    if (isOneTerm) return { word: part.trim(), condition: whole };
    return words.map((word) => ({ word, condition: OPERATOR.test(word) ? parseCondition(word) : "" }));
  });
}

/** Returns what is wrong with a selector in the filter, if anything. */
export const filterError = (typed: string, items: BoardItem[]): string | undefined =>
  parseTerms(typed, items).map(({ condition }) => condition).filter((condition) => typeof condition === "string").find(Boolean);

/**
 * Returns a test for what the user typed. A condition such as `env:prod` or `env notin (a,b)` is a label selector.
 * Every other word must be found in the name, the title, the target, the kind or a label.
 */
export function filterFor(typed: string, items: BoardItem[] = []): (item: BoardItem) => boolean {
  const terms = parseTerms(typed, items)
    // `db:5432` and `?id=1` can also be part of a target, but only if no monitor has a label of that name.
    .map(({ word, condition }) => ({ word: word.toLowerCase(), condition, isText: typeof condition === "string" || !(condition.isNegated || condition.values.length === 0 || items.some(({ labels }) => Object.hasOwn(labels, condition.name))) }));
  return (item) => terms.every(({ word, condition, isText }) => {
    const text = [item.name, item.title, item.target, item.kind].join(" ").toLowerCase();
    if (typeof condition !== "string") return matchesAll([condition], item.labels) || (isText && text.includes(word));
    const labels = Object.entries(item.labels).map(([name, value]) => `${name}:${value} ${name}=${value}`);
    return text.includes(word) || labels.join(" ").toLowerCase().includes(word);
  });
}

const failsSomewhere = ({ seats }: BoardItem): boolean => seats.some((seat) => seat?.state === "down" || seat?.state === "degraded");

/** Where a monitor is slower than usual now, and since when. */
export interface Slow {
  regions: string[];
  since: number;
}

export function slowMonitors(differences: RegionDifference[], allRegions: string[]): Map<string, Slow> {
  const slow = new Map<string, Slow>();
  for (const { region, monitors } of differences.filter(({ kind }) => kind === "slow")) {
    for (const { id, since } of monitors) {
      const known = slow.get(id) ?? { regions: [], since: Infinity };
      slow.set(id, { regions: known.regions.concat(region ?? allRegions), since: Math.min(known.since, Date.parse(since)) });
    }
  }
  return slow;
}

/** The worst first, of those the newest, then by name. */
export function order(a: BoardItem, b: BoardItem): number {
  const place = ORDER.indexOf(stateOf(a)) - ORDER.indexOf(stateOf(b));
  if (place !== 0) return place;
  const isWrong = stateOf(a) === "down" || stateOf(a) === "degraded";
  return (isWrong ? Date.parse(b.since) - Date.parse(a.since) : Number(failsSomewhere(b)) - Number(failsSomewhere(a))) || compare(nameKey(a), nameKey(b));
}

/** Moves the slow monitors before the other ones that are up everywhere. `items` are in their `order`. */
export function slowFirst(items: BoardItem[], slow: Map<string, Slow>): BoardItem[] {
  if (slow.size === 0) return items;
  const isAhead = (item: BoardItem): boolean => item.enabled && (stateOf(item) !== "up" || failsSomewhere(item) || slow.has(item.id));
  return [...items.filter(isAhead), ...items.filter((item) => !isAhead(item))];
}

/** What stands above the monitors that share a label's value. */
export interface Head {
  group: string;
  counts: [State, number][];
  isFolded: boolean;
}

export type Line = BoardItem | Head | CauseGroup;

export function grouped(items: BoardItem[], label: string, folded: ReadonlySet<string>): Line[] {
  const groups = [...Map.groupBy(items, (item) => item.labels[label] ?? "")];
  // Those without the label come last.
  groups.sort(([a], [b]) => Number(a === "") - Number(b === "") || compare(a, b));
  return groups.flatMap(([group, these]) => {
    const states = Map.groupBy(these, stateOf);
    const counts = ORDER.filter((state) => states.has(state)).map((state): [State, number] => [state, states.get(state)?.length ?? 0]);
    const isFolded = folded.has(group);
    return [{ group, counts, isFolded }, ...(isFolded ? [] : these)];
  });
}

/** Who has not moved the pointer for this long looks elsewhere. */
const CALM_MS = 5000;

/**
 * Rows keep their places while somebody points at them; new ones come last. `about` names what the list
 * shows. Also answers what to call when the pointer or the focus moves in the list.
 */
export function useCalm(sorted: BoardItem[], about: string): [BoardItem[], () => void] {
  const [isHeld, hold] = useState(false);
  const timer = useRef(0);
  const kept = useRef<{ about: string; places: Map<string, number> }>({ about: "", places: new Map() });
  const touch = useCallback(() => {
    hold(true);
    window.clearTimeout(timer.current);
    timer.current = window.setTimeout(() => hold(false), CALM_MS);
  }, []);
  if (!isHeld || kept.current.about !== about) {
    kept.current = { about, places: new Map(sorted.map((item, place) => [item.id, place])) };
    return [sorted, touch];
  }
  const place = (item: BoardItem): number => kept.current.places.get(item.id) ?? sorted.length;
  return [[...sorted].sort((a, b) => place(a) - place(b)), touch];
}
