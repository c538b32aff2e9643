// Grades a region's figures against its usual ones, and against the other regions.
import { greatest, group, median } from "d3-array";
import type { RegionFigures, Slowdown } from "../api/types";
import { exactMillis, millis, percent, span, stamp } from "../time";
import { PHASE, PHASES, type State } from "../words";

export const QUANTILES = ["p50", "p95", "p99"] as const;
export type Quantile = (typeof QUANTILES)[number];
export const MEASURES = ["change", "availability", ...QUANTILES] as const;
export type Measure = (typeof MEASURES)[number];

/** `none` has no figure, and `past` is a slowdown that has ended. */
export type Grade = "none" | "usual" | "past" | "notable" | "severe";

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

const QUANTILE_LEGEND = [
  `${NOTABLE_RATIO}× the other regions' median`,
  `${SEVERE_RATIO}× or more, or all checks failed`,
] as const;

/** What `notable` and `severe` mean. */
export const LEGEND: Record<Measure, readonly [string, string]> = {
  change: [
    "currently slower than baseline",
    `${SEVERE_CHANGE}× baseline or more, or all checks failed`,
  ],
  availability: ["some checks failed", `below ${SEVERE_AVAILABILITY * 100}%`],
  p50: QUANTILE_LEGEND,
  p95: QUANTILE_LEGEND,
  p99: QUANTILE_LEGEND,
};

/** The median of a figure in all regions but one. */
export const elsewhere = (
  all: RegionFigures[],
  region: string,
  measure: Measure,
): number | undefined =>
  median(
    all.filter((one) => one.region !== region),
    (one) => one[measure],
  );

const ongoing = (slowdowns: Slowdown[]): Slowdown | undefined =>
  slowdowns.find(({ ended_at }) => !ended_at);
const excess = ({ observed, usual }: Slowdown): number => observed - usual;

/** What is wrong in a region now, whatever the range. */
export function presentOf({
  state,
  slowdowns,
  failing_unconfirmed,
}: RegionFigures): { state: State; text: string } | null {
  if (state === "down") return { state, text: "Down now" };
  if (state === "degraded") return { state, text: "Degraded now" };
  if (state !== "up") return { state: "unknown", text: "No data now" };
  if (failing_unconfirmed) return { state: "degraded", text: "Failing now" };
  return ongoing(slowdowns) ? { state: "degraded", text: "Slow now" } : null;
}

function changeCell({ change: worst, slowdowns, band, p50 }: RegionFigures): Cell {
  if (typeof worst !== "number") return { grade: "none", text: "no baseline yet" };
  const present = ongoing(slowdowns);
  // The API's figure is that of the worst slowdown, which may have ended.
  const change =
    present && band && present !== greatest(slowdowns, excess)
      ? 1 + excess(present) / band.usual
      : worst;
  const text = `${change.toFixed(change < 10 ? 1 : 0)}×`;
  if (!present && slowdowns.length > 0) return { grade: "past", text };
  const isSlow = present !== undefined || (p50 ?? 0) > (band?.limit ?? Infinity);
  return { grade: !isSlow ? "usual" : change >= SEVERE_CHANGE ? "severe" : "notable", text };
}

function quantileCell(ms: number, others = ms): Cell {
  const ratio = ms - others < LEAST_DIFFERENCE_MS ? 1 : ms / others;
  return {
    grade: ratio >= SEVERE_RATIO ? "severe" : ratio >= NOTABLE_RATIO ? "notable" : "usual",
    text: exactMillis(ms),
  };
}

export function cellOf(one: RegionFigures, all: RegionFigures[], measure: Measure): Cell {
  if (one.checks === 0) return { grade: "none", text: "no checks" };
  if (measure === "availability") {
    const share = one.availability ?? 0;
    return {
      grade: share < SEVERE_AVAILABILITY ? "severe" : one.failed > 0 ? "notable" : "usual",
      text: percent(share),
    };
  }
  if (one.failed === one.checks) return { grade: "severe", text: "all failed" };
  if (measure === "change") return changeCell(one);
  const ms = one[measure];
  return typeof ms === "number"
    ? quantileCell(ms, elsewhere(all, one.region, measure))
    : { grade: "none", text: "–" };
}

export const standsOut = (one: RegionFigures, all: RegionFigures[], measure: Measure): boolean =>
  presentOf(one) !== null ||
  one.failed > 0 ||
  ["past", "notable", "severe"].includes(cellOf(one, all, measure).grade);

/** The phase and the start of the present slowdown, else the end of the worst one, else the median. */
export function changeNote({ slowdowns, p50 }: RegionFigures, now: number): string {
  const worst = ongoing(slowdowns) ?? greatest(slowdowns, excess);
  if (!worst) return `median ${millis(p50)}`;
  if (worst.ended_at)
    return `for ${span(Date.parse(worst.ended_at) - Date.parse(worst.started_at))}, ended ${stamp(worst.ended_at, now)}`;
  const phase = PHASES.find((one) => one === worst.phase);
  return `${phase ? `${PHASE[phase]} ` : ""}${millis(worst.observed)} since ${stamp(worst.started_at, now)}`;
}

/** The region to look at first: the one with the greatest slowdown, else with the most failures. */
export const mostUnusual = (all: RegionFigures[]): RegionFigures | undefined =>
  greatest(all, (one) =>
    one.slowdowns.length > 0
      ? 1 + (one.change ?? 0)
      : one.checks === one.failed
        ? -1
        : one.failed / one.checks,
  );

/** Whether most regions agree on another value. */
export function isOdd(
  value: string | null | undefined,
  values: (string | null | undefined)[],
): boolean {
  const known = values.filter(Boolean);
  return (
    Boolean(value) &&
    [...group(known, String)].some(
      ([other, same]) => other !== value && same.length * 2 >= known.length,
    )
  );
}
