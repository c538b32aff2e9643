// What the pages that compare regions share: filters, paging, and a graded figure.
import type { ComponentChildren, JSX } from "preact";
import { useMemo } from "preact/hooks";
import { live } from "../api/board";
import { useComparison } from "../api/time-series";
import type { MonitorComparison } from "../api/types";
import { type Cell, type Grade, LEGEND, type Measure } from "./grading";
import { presentFigures } from "../dashboard/offline";
import { useAgents, useOffline } from "../dashboard/fleet-status";
import { type Range, rangeOf } from "../charts/time-range";
import { changedHref, href, narrow, path, query } from "../routes";
import { Tabs } from "../parts/form";
import { Nothing } from "../parts/page";
import { RangePicker } from "../charts/range-picker";
import { useSettled } from "../parts/use-debounced-value";

/** The filter offers this many labels. The address takes any. */
const LABELS = 500;

const NAME: Partial<Record<Measure, string>> = {
  change: "vs baseline",
  availability: "Availability",
};

interface ComparisonProps<M extends Measure> {
  /** The first one is the default. */
  measures: readonly [M, ...M[]];
  /** Only the monitors of this region. */
  region?: string;
  children: (monitors: MonitorComparison[], measure: M, range: Range) => ComponentChildren;
}

export function Comparison<M extends Measure>({
  measures,
  region,
  children,
}: ComparisonProps<M>): JSX.Element {
  const [text = "", label = "", cursor = ""] = ["text", "label", "cursor"].map(
    (name) => query.value.get(name) ?? "",
  );
  const measure = measures.find((word) => word === query.value.get("by")) ?? measures[0];
  const range = rangeOf(query.value, "24h");
  const { data, error, isBusy } = useComparison(range, {
    region,
    label: label || undefined,
    cursor: cursor || undefined,
    text: useSettled(text.trim()) || undefined,
  });
  const offline = useOffline(useAgents());
  const monitors =
    data?.items.map((monitor) => ({
      ...monitor,
      regions: presentFigures(monitor.regions, offline),
    })) ?? [];
  const board = live.value;
  const labels = useMemo(() => {
    const all = [...(board?.items.values() ?? [])].flatMap((item) =>
      Object.entries(item.labels).map((pair) => pair.join(":")),
    );
    return [...new Set([label, ...[...new Set(all)].sort().slice(0, LABELS)])]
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
            {labels.map((one) => (
              <option key={one} value={one}>
                {one}
              </option>
            ))}
          </select>
        )}
        <Tabs
          label="Compare by"
          value={measure}
          options={measures.map((word) => [word, NAME[word] ?? word] as const)}
          choose={(by) => narrow({ by })}
        />
        <RangePicker range={range} />
      </div>
      <div aria-busy={isBusy}>
        {monitors.length > 0 ? (
          children(monitors, measure, range)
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
        {!isBusy && data?.next_cursor && (
          <a class="button" href={changedHref({ cursor: data.next_cursor })}>
            Next page
          </a>
        )}
      </p>
    </>
  );
}

/** Arrows show the grade without colour. */
const marks = (grade: Grade, measure: Measure): string =>
  (measure === "availability" ? "↓" : "↑").repeat(
    grade === "severe" ? 2 : grade === "notable" ? 1 : 0,
  );

export const Figure = ({
  cell: { grade, text },
  measure,
}: {
  cell: Cell;
  measure: Measure;
}): JSX.Element => (
  <span class={`figure ${grade}`}>
    {marks(grade, measure)} {text}
  </span>
);

export const GradeLegend = ({ measure }: { measure: Measure }): JSX.Element => (
  <p class="legend">
    {measure === "change" && <span>Response time as a multiple of the region's baseline.</span>}
    {measure === "change" && (
      <Figure cell={{ grade: "past", text: "past slowdown" }} measure={measure} />
    )}
    <Figure cell={{ grade: "notable", text: LEGEND[measure][0] }} measure={measure} />
    <Figure cell={{ grade: "severe", text: LEGEND[measure][1] }} measure={measure} />
  </p>
);
