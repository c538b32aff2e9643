// Hooks that load data for a time range.
import { useRef } from "preact/hooks";
import { type TimeRange, toPeriod } from "../charts/time-range";
import { answer, api, now } from "./client";
import { type Params, useRead } from "./load";
import type { MonitorSeries, PageMonitorComparison } from "./types";

const REFRESH_SECONDS = 15;

interface RangeQueryResult<T> {
  data: T | undefined;
  isCurrent: boolean;
  error: string;
  /** True while `data` still belongs to the previous range or filter. */
  isLoading: boolean;
}

/** Call this for every request, so that a preset such as `24h` always ends at the current time. */
function toRangeParams(range: TimeRange): { from: string; to?: string } {
  const { from, to } = toPeriod(range, now());
  return {
    from: new Date(from).toISOString(),
    to: typeof range === "string" ? undefined : new Date(to).toISOString(),
  };
}

/** Keeps the previous data while loading, so that a chart doesn't lose focus when zooming. */
function useRangeQuery<T>(key: unknown[], fetchData: () => Promise<T>): RangeQueryResult<T> {
  const { data, isCurrent, error } = useRead(JSON.stringify(key), fetchData, REFRESH_SECONDS);
  const lastData = useRef<T | undefined>(undefined);
  if (data || error) lastData.current = error ? undefined : data;
  return { data: lastData.current, isCurrent, error, isLoading: !data && !error };
}

export const useComparison = (
  range: TimeRange,
  filters: Params<"/region-comparison">["query"],
): RangeQueryResult<PageMonitorComparison> =>
  useRangeQuery([range, filters], () =>
    answer(
      api.GET("/region-comparison", { params: { query: { ...filters, ...toRangeParams(range) } } }),
    ),
  );

export const useSeries = (
  range: TimeRange,
  id: string,
  points: number,
): RangeQueryResult<MonitorSeries> =>
  useRangeQuery([range, id, points], () =>
    answer(
      api.GET("/monitors/{id}/series", {
        params: { path: { id }, query: { points, ...toRangeParams(range) } },
      }),
    ),
  );
