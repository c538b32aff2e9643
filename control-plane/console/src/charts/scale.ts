// Maps times and durations to the drawing of a chart.
import { extent, nice, range, ticks } from "d3-array";
import type { Period } from "./time-range";

/** The width and height of the drawing. The page stretches it. */
export const SIZE = 1000;
const VALUE_TICKS = 4;
/** Beyond this ratio, one slow region would flatten the lines of all others. */
const WIDEST_LINEAR = 15;

export interface Steps {
  from: number;
  stepMs: number;
  steps: number;
}

export interface Scale extends Period, Steps {
  /** The durations that the axis names, from its bottom to its top. */
  values: number[];
  isLogarithmic: boolean;
  x: (at: number) => number;
  y: (ms: number) => number;
}

/** 1, 3, 10, 30 and so on, from below `lowest` to above `highest`. */
function logarithmicTicks(lowest: number, highest: number): number[] {
  const all = range(Math.floor(Math.log10(lowest)), Math.ceil(Math.log10(highest)) + 1).flatMap(
    (power) => [10 ** power, 3 * 10 ** power],
  );
  return all.filter(
    (_, place) => (all[place + 1] ?? Infinity) > lowest && (all[place - 1] ?? 0) < highest,
  );
}

/** Has room for all `durations`. Stacked areas need a linear scale, which begins at 0. */
export function scaleOf(
  steps: Steps,
  durations: (number | null | undefined)[],
  kind: "lines" | "areas",
): Scale {
  const [lowest = 1, highest = 1] = extent(durations, (ms) => ms || undefined);
  const isLogarithmic = kind === "lines" && highest > lowest * WIDEST_LINEAR;
  const values = isLogarithmic
    ? logarithmicTicks(lowest, highest)
    : ticks(...nice(0, highest, VALUE_TICKS), VALUE_TICKS);
  const height = isLogarithmic ? Math.log : Number;
  const [bottom, top] = [height(values[0] ?? 0), height(values.at(-1) ?? 1)];
  const { from } = steps;
  const to = from + steps.stepMs * steps.steps;
  const place = (share: number): number =>
    Math.round(Math.max(0, Math.min(1, share)) * SIZE * 10) / 10;
  return {
    ...steps,
    to,
    values,
    isLogarithmic,
    x: (at) => place((at - from) / (to - from)),
    y: (ms) => place((top - height(ms)) / (top - bottom)),
  };
}
