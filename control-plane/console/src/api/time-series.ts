// Loads the data of a time range.
import { useRef } from "preact/hooks";
import { type Range, periodOf } from "../charts/time-range";
import { answer, api, now } from "./client";
import { type Params, useRead } from "./load";
import type { MonitorSeries, PageMonitorComparison } from "./types";

const REFRESH_SECONDS = 15;

interface Ranged<T> {
  data: T | undefined;
  isCurrent: boolean;
  error: string;
  /** True while `data` is that of the previous range or filter. */
  isBusy: boolean;
}

/** Each request turns a preset into a time anew, so that the range moves with the clock. */
function times(range: Range): { from: string; to?: string } {
  const { from, to } = periodOf(range, now());
  return {
    from: new Date(from).toISOString(),
    to: typeof range === "string" ? undefined : new Date(to).toISOString(),
  };
}

/** Keeps the previous data until the next arrives, so that a chart keeps the focus while it zooms. */
function useKept<T>(key: unknown[], read: () => Promise<T>): Ranged<T> {
  const { data, isCurrent, error } = useRead(JSON.stringify(key), read, REFRESH_SECONDS);
  const kept = useRef<T | undefined>(undefined);
  if (data || error) kept.current = error ? undefined : data;
  return { data: kept.current, isCurrent, error, isBusy: !data && !error };
}

export const useComparison = (
  range: Range,
  filters: Params<"/region-comparison">["query"],
): Ranged<PageMonitorComparison> =>
  useKept([range, filters], () =>
    answer(api.GET("/region-comparison", { params: { query: { ...filters, ...times(range) } } })),
  );

export const useSeries = (range: Range, id: string, points: number): Ranged<MonitorSeries> =>
  useKept([range, id, points], () =>
    answer(
      api.GET("/monitors/{id}/series", {
        params: { path: { id }, query: { points, ...times(range) } },
      }),
    ),
  );
