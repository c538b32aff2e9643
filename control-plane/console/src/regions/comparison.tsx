// Filters, pagination and value formatting for the pages that compare regions.
import type { ComponentChildren, JSX } from "preact";
import { useMemo } from "preact/hooks";
import { live } from "../api/board";
import { useComparison } from "../api/time-series";
import type { MonitorComparison } from "../api/types";
import { type GradedValue, type Grade, GRADE_LEGENDS, type Metric } from "./grading";
import { markOfflineStats } from "../dashboard/offline";
import { useAgents, useOfflineRegions } from "../dashboard/fleet-status";
import { type TimeRange, parseTimeRange } from "../charts/time-range";
import { changedHref, href, narrow, path, query } from "../routes";
import { Tabs } from "../parts/form";
import { Nothing } from "../parts/page";
import { RangePicker } from "../charts/range-picker";
import { useDebouncedValue } from "../parts/use-debounced-value";

/** The maximum number of labels in the dropdown. Other labels can still be set in the URL. */
const MAX_LABEL_OPTIONS = 500;

const METRIC_LABELS: Partial<Record<Metric, string>> = {
  change: "vs baseline",
  availability: "Availability",
};

interface RegionComparisonProps<M extends Metric> {
  /** The metrics that the user can choose from. The first is the default. */
  metrics: readonly [M, ...M[]];
  /** If set, only monitors that run in this region are listed. */
  region?: string;
  children: (monitors: MonitorComparison[], metric: M, range: TimeRange) => ComponentChildren;
}

export function RegionComparison<M extends Metric>({
  metrics,
  region,
  children,
}: RegionComparisonProps<M>): JSX.Element {
  const text = query.value.get("text") ?? "";
  const label = query.value.get("label") ?? "";
  const cursor = query.value.get("cursor") ?? "";
  const metric = metrics.find((option) => option === query.value.get("by")) ?? metrics[0];
  const range = parseTimeRange(query.value, "24h");
  const { data, error, isLoading } = useComparison(range, {
    region,
    label: label || undefined,
    cursor: cursor || undefined,
    text: useDebouncedValue(text.trim()) || undefined,
  });

  const offlineRegions = useOfflineRegions(useAgents());

  const monitors =
    data?.items.map((monitor) => ({
      ...monitor,
      regions: markOfflineStats(monitor.regions, offlineRegions),
    })) ?? [];
  const board = live.value;
  const labels = useMemo(() => {
    const allLabels = [...(board?.items.values() ?? [])].flatMap((item) =>
      Object.entries(item.labels).map((pair) => pair.join(":")),
    );
    return [...new Set([label, ...[...new Set(allLabels)].sort().slice(0, MAX_LABEL_OPTIONS)])]
      .filter(Boolean)
      .sort();
  }, [board, label]);

  return (
    <>
      <div class="filter comparing">
        <input
          id="filter"
          type="search"
          aria-label="Filter monitors"
          placeholder="Name or target"
          value={text}
          onInput={(event) => narrow({ text: event.currentTarget.value, cursor: null })}
        />
        {labels.length > 0 && (
          <select
            aria-label="Label"
            value={label}
            onChange={(event) => narrow({ label: event.currentTarget.value, cursor: null })}
          >
            <option value="">All labels</option>
            {labels.map((option) => (
              <option key={option} value={option}>
                {option}
              </option>
            ))}
          </select>
        )}
        <Tabs
          label="Compare by"
          value={metric}
          options={metrics.map((option) => [option, METRIC_LABELS[option] ?? option] as const)}
          choose={(selected) => narrow({ by: selected })}
        />
        <RangePicker range={range} />
      </div>
      <div aria-busy={isLoading}>
        {monitors.length > 0 ? (
          children(monitors, metric, range)
        ) : (
          <Nothing error={error} loaded={data !== undefined}>
            {text || label ? (
              <>
                No monitors match these filters. <a href={href(path.value)}>Show all</a>
              </>
            ) : (
              "No monitors to compare."
            )}
          </Nothing>
        )}
      </div>
      <p class="inline paging">
        {cursor && (
          <a class="button" href={changedHref({ cursor: null })}>
            First page
          </a>
        )}
        {!isLoading && data?.next_cursor && (
          <a class="button" href={changedHref({ cursor: data.next_cursor })}>
            Next page
          </a>
        )}
      </p>
    </>
  );
}

const ARROW_COUNT_BY_GRADE: Partial<Record<Grade, number>> = { notable: 1, severe: 2 };

/** Returns one or two arrows, so that the severity is clear without relying on colour. */
const formatGradeArrows = (grade: Grade, metric: Metric): string =>
  (metric === "availability" ? "↓" : "↑").repeat(ARROW_COUNT_BY_GRADE[grade] ?? 0);

interface GradedMetricProps {
  cell: GradedValue;
  metric: Metric;
}

export const GradedMetric = ({ cell: { grade, text }, metric }: GradedMetricProps): JSX.Element => (
  <span class={`figure ${grade}`}>
    {formatGradeArrows(grade, metric)} {text}
  </span>
);

export const GradeLegend = ({ metric }: { metric: Metric }): JSX.Element => (
  <p class="legend">
    {metric === "change" && <span>Response time as a multiple of the region's baseline.</span>}
    {metric === "change" && (
      <GradedMetric cell={{ grade: "past", text: "past slowdown" }} metric={metric} />
    )}
    <GradedMetric cell={{ grade: "notable", text: GRADE_LEGENDS[metric][0] }} metric={metric} />
    <GradedMetric cell={{ grade: "severe", text: GRADE_LEGENDS[metric][1] }} metric={metric} />
  </p>
);
