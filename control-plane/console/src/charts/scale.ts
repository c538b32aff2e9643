// Maps timestamps and durations to chart coordinates.
import { extent, nice, range, ticks } from "d3-array";
import type { Period } from "./time-range";

/** The width and height of the SVG `viewBox`, which is stretched to fit the page. */
export const VIEWBOX_SIZE = 1000;
const Y_TICK_COUNT = 4;
/**
 * The y-axis becomes logarithmic when the ratio of the highest to the lowest value exceeds this
 * threshold. On a linear axis, one slow region would flatten the lines of the other regions.
 */
const LOG_SCALE_THRESHOLD_RATIO = 15;

export interface TimeSteps {
  from: number;
  stepMs: number;
  steps: number;
}

export interface Scale extends Period, TimeSteps {
  /** The y-axis ticks in milliseconds, in ascending order. */
  yTicks: number[];
  isLogarithmic: boolean;
  x: (timestamp: number) => number;
  y: (ms: number) => number;
}

/** Returns ticks from the sequence 1, 3, 10, 30, … that span `lowest` to `highest`. */
function logarithmicTicks(lowest: number, highest: number): number[] {
  const candidates = range(
    Math.floor(Math.log10(lowest)),
    Math.ceil(Math.log10(highest)) + 1,
  ).flatMap((power) => [10 ** power, 3 * 10 ** power]);
  return candidates.filter(
    (_, index) =>
      (candidates[index + 1] ?? Infinity) > lowest && (candidates[index - 1] ?? 0) < highest,
  );
}

/** Creates a scale that fits all `durations`. Stacked areas always use a linear scale from zero. */
export function createScale(
  steps: TimeSteps,
  durations: (number | null | undefined)[],
  kind: "lines" | "areas",
): Scale {
  const [lowest = 1, highest = 1] = extent(durations, (ms) => ms || undefined);
  const isLogarithmic = kind === "lines" && highest > lowest * LOG_SCALE_THRESHOLD_RATIO;
  const yTicks = isLogarithmic
    ? logarithmicTicks(lowest, highest)
    : ticks(...nice(0, highest, Y_TICK_COUNT), Y_TICK_COUNT);
  const transform = isLogarithmic ? Math.log : Number;
  const bottom = transform(yTicks[0] ?? 0);
  const top = transform(yTicks.at(-1) ?? 1);
  const { from } = steps;
  const to = from + steps.stepMs * steps.steps;

  const toCoordinate = (fraction: number): number =>
    Math.round(Math.max(0, Math.min(1, fraction)) * VIEWBOX_SIZE * 10) / 10;

  return {
    ...steps,
    to,
    yTicks,
    isLogarithmic,
    x: (timestamp) => toCoordinate((timestamp - from) / (to - from)),
    y: (ms) => toCoordinate((top - transform(ms)) / (top - bottom)),
  };
}
