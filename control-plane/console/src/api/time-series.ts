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

/** A preset such as `24h` is relative to the current time, so call this again for every request. */
function toRangeParams(range: TimeRange): { from: string; to?: string } {
  const { from, to } = toPeriod(range, now());
  return {
    from: new Date(from).toISOString(),
    to: typeof range === "string" ? undefined : new Date(to).toISOString(),
  };
}

/**
 * Returns the previous data while a new range loads. The chart then stays on screen during a zoom,
 * and keeps the keyboard focus.
 */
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
