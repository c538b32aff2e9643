// Grades a region's figures against its usual ones, and against the other regions.
import { greatest, group, median } from "d3-array";
import type { RegionFigures } from "./api/types";
import { exactMillis, millis, moment, percent } from "./time";
import { PHASE, PHASES } from "./words";

export const QUANTILES = ["p50", "p95", "p99"] as const;
export type Quantile = (typeof QUANTILES)[number];
export const MEASURES = ["change", "availability", ...QUANTILES] as const;
export type Measure = (typeof MEASURES)[number];

/** `none` has no figure. */
export type Grade = "none" | "usual" | "notable" | "severe";

export interface Cell {
  grade: Grade;
  text: string;
}

const SEVERE_AVAILABILITY = 0.99;
const SEVERE_CHANGE = 3;
/** Multiples of the other regions' median. */
const NOTABLE_RATIO = 2;
const SEVERE_RATIO = 5;
/** 3 ms beside 1 ms is no difference that matters. */
const LEAST_DIFFERENCE_MS = 25;

const QUANTILE_LEGEND = [`${NOTABLE_RATIO}× the other regions' median`, `${SEVERE_RATIO}× or more, or only failures`] as const;

/** What `notable` and `severe` mean. */
export const LEGEND: Record<Measure, readonly [string, string]> = {
  change: ["slower than usual", `${SEVERE_CHANGE}× as slow or more, or only failures`],
  availability: ["some checks failed", `below ${SEVERE_AVAILABILITY * 100}%`],
  p50: QUANTILE_LEGEND,
  p95: QUANTILE_LEGEND,
  p99: QUANTILE_LEGEND,
};

/** The median of a figure in all regions but one. */
export const elsewhere = (all: RegionFigures[], region: string, measure: Measure): number | undefined =>
  median(all.filter((one) => one.region !== region), (one) => one[measure]);

function changeCell({ change, slowdowns, band, p50 }: RegionFigures): Cell {
  if (typeof change !== "number") return { grade: "none", text: "learning" };
  const isSlow = slowdowns.length > 0 || (p50 ?? 0) > (band?.limit ?? Infinity);
  return { grade: !isSlow ? "usual" : change >= SEVERE_CHANGE ? "severe" : "notable", text: `${change.toFixed(change < 10 ? 1 : 0)}×` };
}

function quantileCell(ms: number, others = ms): Cell {
  const ratio = ms - others < LEAST_DIFFERENCE_MS ? 1 : ms / others;
  return { grade: ratio >= SEVERE_RATIO ? "severe" : ratio >= NOTABLE_RATIO ? "notable" : "usual", text: exactMillis(ms) };
}

export function cellOf(one: RegionFigures, all: RegionFigures[], measure: Measure): Cell {
  if (one.checks === 0) return { grade: "none", text: "no checks" };
  if (measure === "availability") {
    const share = one.availability ?? 0;
    return { grade: share < SEVERE_AVAILABILITY ? "severe" : one.failed > 0 ? "notable" : "usual", text: percent(share) };
  }
  if (one.failed === one.checks) return { grade: "severe", text: "all failed" };
  if (measure === "change") return changeCell(one);
  const ms = one[measure];
  return typeof ms === "number" ? quantileCell(ms, elsewhere(all, one.region, measure)) : { grade: "none", text: "–" };
}

export const standsOut = (one: RegionFigures, all: RegionFigures[], measure: Measure): boolean =>
  one.state !== "up" || one.failed > 0 || ["notable", "severe"].includes(cellOf(one, all, measure).grade);

/** The phase and the start of the worst slowdown, or the median without one. */
export function changeNote({ slowdowns, p50 }: RegionFigures, now: number): string {
  const worst = greatest(slowdowns, ({ observed, usual }) => observed - usual);
  if (!worst) return millis(p50);
  const phase = PHASES.find((one) => one === worst.phase);
  return `${phase ? `${PHASE[phase]} ` : ""}${millis(worst.observed)}${worst.ended_at ? "," : " since"} ${moment(worst.started_at, now)}`;
}

/** The region to look at first: the one with the greatest slowdown, else with the most failures. */
export const mostUnusual = (all: RegionFigures[]): RegionFigures | undefined =>
  greatest(all, (one) => (one.slowdowns.length > 0 ? 1 + (one.change ?? 0) : one.checks === one.failed ? -1 : one.failed / one.checks));

/** Whether most regions agree on another value. */
export function isOdd(value: string | null | undefined, values: (string | null | undefined)[]): boolean {
  const known = values.filter(Boolean);
  return Boolean(value) && [...group(known, String)].some(([other, same]) => other !== value && same.length * 2 >= known.length);
}
