// A grid that compares monitors across regions over a time range.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live, titleOf } from "../api/board";
import { now } from "../api/client";
import type { MonitorComparison, RegionDifference } from "../api/types";
import { type TimeRange, toRangeQuery } from "../charts/time-range";
import { Glyph } from "../parts/glyph";
import { Card, Scrolls } from "../parts/page";
import { useNarrow } from "../parts/rows";
import { monitorHref, regionHref } from "../routes";
import { plural } from "../time";
import { GradedMetric, GradeLegend, RegionComparison } from "./comparison";
import { markMismatches } from "./difference-states";
import { LatencyGapLabel } from "./gap-label";
import { MAX_ROUND_TRIP_MS } from "./gaps";
import {
  describeSlowdown,
  getCurrentProblem,
  gradeRegion,
  isAnomalous,
  latencyGapForMetric,
  METRICS,
  type Metric,
  type RegionStats,
} from "./grading";

/** With more regions than this, columns are narrower and small screens hide healthy regions. */
const MAX_REGIONS_IN_ROOMY_LAYOUT = 9;
/** With more regions than this, a label such as "+480 ms waiting" is shortened to "+480". */
const MAX_REGIONS_WITH_FULL_LABELS = 18;

interface GridSettings {
  metric: Metric;
  range: TimeRange;
}

interface GridProps extends GridSettings {
  monitors: MonitorComparison[];
}

export function RegionGrid({ differences }: { differences: RegionDifference[] }): JSX.Element {
  const Grid = useNarrow() ? MobileGrid : DesktopGrid;
  const board = live.value;
  const withMismatches = (monitor: MonitorComparison): MonitorComparison => ({
    ...monitor,
    regions: markMismatches(monitor, differences, board),
  });

  return (
    <RegionComparison metrics={METRICS}>
      {(monitors, metric, range) => (
        <Card>
          <Grid monitors={monitors.map(withMismatches)} metric={metric} range={range} />
          <GradeLegend metric={metric} />
          {monitors.some(({ regions }) =>
            regions.some((stats) => latencyGapForMetric(stats, metric)),
          ) && <LatencyGapLegend />}
        </Card>
      )}
    </RegionComparison>
  );
}

function DesktopGrid({ monitors, metric, range }: GridProps): JSX.Element {
  const regions = [
    ...new Set(monitors.flatMap((monitor) => monitor.regions.map(({ region }) => region))),
  ].sort();
  const variant = regions.length > MAX_REGIONS_IN_ROOMY_LAYOUT ? "dense" : "roomy";

  return (
    <Scrolls label="Monitors by region">
      {variant === "dense" && <DenseLayoutLegend />}
      <table class={`compared ${variant}`}>
        <thead>
          <tr>
            <th>Monitor</th>
            {regions.map((region) => (
              <th key={region}>
                <a href={regionHref(region, toRangeQuery(range))}>{region}</a>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {monitors.map((monitor) => (
            <tr key={monitor.monitor_id}>
              <th scope="row">
                <a href={monitorHref(monitor.monitor_id, toRangeQuery(range))}>
                  {titleOf(monitor.monitor_id, monitor.monitor)}
                </a>
              </th>
              {regions.map((name) => {
                const stats = monitor.regions.find(({ region }) => region === name);
                return (
                  <td key={name}>
                    {stats ? (
                      <RegionTile
                        monitor={monitor}
                        stats={stats}
                        metric={metric}
                        range={range}
                        variant={variant}
                      />
                    ) : (
                      <small>–</small>
                    )}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </Scrolls>
  );
}

/** Wraps the regions on small screens, to avoid horizontal scrolling. */
const MobileGrid = ({ monitors, ...settings }: GridProps): JSX.Element => (
  <ul class="lines tiles" aria-label="Monitors by region">
    {monitors.map((monitor) => (
      <MonitorTiles key={monitor.monitor_id} monitor={monitor} {...settings} />
    ))}
  </ul>
);

function MonitorTiles({
  monitor,
  metric,
  range,
}: GridSettings & { monitor: MonitorComparison }): JSX.Element {
  const { regions } = monitor;
  const [isExpanded, setExpanded] = useState(regions.length <= MAX_REGIONS_IN_ROOMY_LAYOUT);
  const visibleRegions = regions.filter(
    (stats) => isExpanded || isAnomalous(stats, regions, metric),
  );

  return (
    <li>
      <a href={monitorHref(monitor.monitor_id, toRangeQuery(range))}>
        <b>{titleOf(monitor.monitor_id, monitor.monitor)}</b>
      </a>
      <div>
        {visibleRegions.map((stats) => (
          <RegionTile
            key={stats.region}
            monitor={monitor}
            stats={stats}
            metric={metric}
            range={range}
            variant="named"
          />
        ))}
        {visibleRegions.length < regions.length && (
          <button type="button" class="link" onClick={() => setExpanded(true)}>
            {visibleRegions.length > 0
              ? `Show ${plural(regions.length - visibleRegions.length, "more region")}`
              : `All regions are normal. Show all ${regions.length}`}
          </button>
        )}
      </div>
    </li>
  );
}

interface RegionTileProps extends GridSettings {
  monitor: MonitorComparison;
  stats: RegionStats;
  variant: "named" | "roomy" | "dense";
}

/** The tile's background shows the current status. Its number covers the selected time range. */
function RegionTile({ monitor, stats, metric, range, variant }: RegionTileProps): JSX.Element {
  const isPaused = live.value?.items.get(monitor.monitor_id)?.enabled === false;
  const problem = isPaused
    ? { state: "unknown" as const, text: "Paused" }
    : getCurrentProblem(stats);
  const cell = gradeRegion(stats, monitor.regions, metric);
  const quantile = metric.startsWith("p") ? metric : null;
  const failureText =
    stats.failed > 0 && stats.failed < stats.checks && `${stats.failed.toLocaleString()} failed`;

  // Hide slowdown details next to "Down now", where they would seem to describe the outage.
  const hidesBaselineRatio =
    metric === "change" && (problem?.state === "down" || problem?.state === "unknown");
  const slowdownText = metric === "change" && !hidesBaselineRatio && describeSlowdown(stats, now());

  // Make clear that the failure count covers the whole period, not just the slowdown.
  const note = [
    slowdownText,
    failureText &&
      (slowdownText && stats.slowdowns.length > 0 ? `${failureText} in this period` : failureText),
  ]
    .filter(Boolean)
    .join(", ");

  const gap = hidesBaselineRatio ? undefined : latencyGapForMetric(stats, metric);
  const description = `${stats.region}: ${[!hidesBaselineRatio && cell.text, note, gap?.label, problem?.text.toLowerCase()].filter(Boolean).join(", ")}`;
  const isDense = variant === "dense";

  return (
    <a
      class={`tile ${problem?.state ?? cell.grade}`}
      href={monitorHref(monitor.monitor_id, {
        ...toRangeQuery(range),
        focus: stats.region,
        quantile,
      })}
      title={description}
      aria-label={isDense ? description : undefined}
    >
      {variant === "named" && <small>{stats.region}</small>}
      {problem && (
        <b>
          <Glyph state={isPaused ? "paused" : problem.state} /> {!isDense && problem.text}
        </b>
      )}
      {!hidesBaselineRatio && (
        <GradedMetric
          cell={
            isDense
              ? { ...cell, text: cell.grade === "none" ? "–" : cell.text.replace(" ms", "") }
              : cell
          }
          metric={metric}
        />
      )}
      {isDense ? failureText && <i class="dot failure-marks" /> : note && <small>{note}</small>}
      {gap && (
        <LatencyGapLabel
          gap={gap}
          isAbbreviated={isDense && monitor.regions.length > MAX_REGIONS_WITH_FULL_LABELS}
        />
      )}
    </a>
  );
}

const LatencyGapLegend = (): JSX.Element => (
  <p class="legend">
    <span>
      “+” is the extra time compared with the fastest region. It is{" "}
      <span class="region-gap actionable">highlighted</span> if it has a cause other than the
      network, or exceeds {MAX_ROUND_TRIP_MS} ms without a known cause.
    </span>
  </p>
);

const DenseLayoutLegend = (): JSX.Element => (
  <p class="legend">
    <span>
      <i class="dot failure-marks" /> some checks failed
    </span>
    <span>
      <Glyph state="down" /> down now
    </span>
    <span>
      <Glyph state="degraded" /> degraded or slow now
    </span>
    <span>
      <Glyph state="unknown" /> no data now
    </span>
    <span>– no checks, or no baseline yet</span>
    <span>Numbers without a unit are milliseconds.</span>
  </p>
);
