// A region's page, with its problems, its agents, and a comparison with the other regions.
import type { JSX } from "preact";
import { live, titleOf } from "../api/board";
import { useAll } from "../api/load";
import { useComparison } from "../api/time-series";
import type { MonitorComparison } from "../api/types";
import { type TimeRange, toRangeQuery } from "../charts/time-range";
import { useAgents, useOfflineRegions } from "../dashboard/fleet-status";
import { formatSlowdownPeriod } from "../monitors/slowdowns";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page, Scrolls } from "../parts/page";
import { AgentTable } from "../regions/agent-table";
import { GradedMetric, RegionComparison } from "../regions/comparison";
import { DifferenceList, useDifferences } from "../regions/differences";
import { LatencyGapLabel } from "../regions/gap-label";
import { gradeRegion, medianOfOtherRegions, QUANTILES, type Quantile } from "../regions/grading";
import { listRegionGaps, RegionGaps } from "../regions/region-gaps";
import { CurrentStatus } from "../regions/region-table";
import { href, monitorHref } from "../routes";
import { exactMillis, percent, plural } from "../time";

const BREADCRUMB = ["Regions", "/regions"] as const;
/** The most that the API compares in one request. */
const MAX_COMPARED_MONITORS = 200;

/** `name` can also be the region's ID, so that links survive a rename. */
export function RegionPage({ name }: { name: string }): JSX.Element {
  const { data, error } = useAll("/regions", 15);
  const region = data?.find(
    (candidate) => candidate.name === name.toLowerCase() || candidate.id === name,
  );
  if (!region) {
    return (
      <Page title={name} under={BREADCRUMB}>
        <Nothing error={error} loaded={data !== undefined}>
          Region not found. It may have been renamed. <a href={href("/regions")}>Regions</a>
        </Nothing>
      </Page>
    );
  }

  return (
    <Page
      title={region.name}
      under={BREADCRUMB}
      badge={region.private && <span class="badge">Private</span>}
      actions={
        <a class="button" href={href("/regions")}>
          Compare regions
        </a>
      }
    >
      <RegionDifferences region={region.name} />
      <Card title="Agents">
        <AgentTable
          query={{ region: region.name, sort: "host" }}
          emptyText="This region has no agents, so no checks run here."
        />
      </Card>
      <RegionComparison metrics={QUANTILES} region={region.name}>
        {(monitors, quantile, range) => (
          <Card title="Monitors">
            <MonitorTable
              region={region.name}
              monitors={monitors}
              quantile={quantile}
              range={range}
            />
          </Card>
        )}
      </RegionComparison>
    </Page>
  );
}

function RegionDifferences({ region }: { region: string }): JSX.Element {
  const differencesQuery = useDifferences({ region });
  const isOffline = useOfflineRegions(useAgents()).has(region);
  const regionIndex = live.value?.regions.indexOf(region) ?? -1;
  const statuses = [...(live.value?.items.values() ?? [])].flatMap(
    (item) => (item.enabled && item.seats[regionIndex]) || [],
  );
  const unknownCount = statuses.filter((regionStatus) => regionStatus.state === "unknown").length;
  const comparison = useComparison("24h", { region, limit: MAX_COMPARED_MONITORS }).data;
  const gaps = listRegionGaps(comparison?.items ?? [], region, differencesQuery.data?.items ?? []);

  // An empty problem list can also mean that the region reports no data. The region therefore
  // counts as healthy only if every monitor has data.
  const hasNoProblems =
    !isOffline &&
    statuses.length > 0 &&
    unknownCount === 0 &&
    comparison !== undefined &&
    gaps.length === 0 &&
    !differencesQuery.error &&
    differencesQuery.data?.items.length === 0;

  return (
    <>
      {isOffline && (
        <div class="standing">
          <p>
            <Glyph state="unknown" /> All agents in this region are offline, so no checks run here.
          </p>
        </div>
      )}
      {unknownCount > 0 && (
        <div class="standing">
          <p>
            <Glyph state="unknown" /> No data from this region for {unknownCount.toLocaleString()}{" "}
            of {plural(statuses.length, "monitor")}.
          </p>
        </div>
      )}
      {hasNoProblems && (
        <div class="standing">
          <p>
            {comparison.next_cursor
              ? "No failures or slowdowns specific to this region."
              : "No problems specific to this region."}
          </p>
        </div>
      )}
      <DifferenceList loaded={differencesQuery} isDetailed />
      {gaps.length > 0 && <RegionGaps region={region} gaps={gaps} />}
    </>
  );
}

interface MonitorTableProps {
  region: string;
  monitors: MonitorComparison[];
  quantile: Quantile;
  range: TimeRange;
}

const MonitorTable = ({ region, monitors, quantile, range }: MonitorTableProps): JSX.Element => (
  <Scrolls label={`Monitors in ${region}`}>
    <table class="figures">
      <thead>
        <tr>
          <th>Monitor</th>
          <th>Now</th>
          <th class="number">Availability</th>
          <th class="number">Other regions</th>
          <th class="number">{quantile}</th>
          <th class="number">Other regions</th>
          <th class="number">vs baseline</th>
          <th>vs fastest region</th>
          <th>Last slowdown</th>
        </tr>
      </thead>
      <tbody>
        {monitors.map(({ monitor_id, monitor, regions }) => {
          const stats = regions.find((candidate) => candidate.region === region);
          const slowdown = stats?.slowdowns[0];

          return (
            stats && (
              <tr key={monitor_id}>
                <th scope="row">
                  <a
                    href={monitorHref(monitor_id, {
                      ...toRangeQuery(range),
                      focus: region,
                      quantile,
                    })}
                  >
                    {titleOf(monitor_id, monitor)}
                  </a>
                </th>
                <td class="now">
                  {live.value?.items.get(monitor_id)?.enabled === false ? (
                    <>
                      <Glyph state="paused" /> Paused
                    </>
                  ) : (
                    <CurrentStatus stats={stats} />
                  )}
                </td>
                <td class="number" data-label="Availability">
                  <GradedMetric
                    cell={gradeRegion(stats, regions, "availability")}
                    metric="availability"
                  />
                </td>
                <td class="number other" data-label="Other regions">
                  {percent(medianOfOtherRegions(regions, region, "availability"))}
                </td>
                <td class="number" data-label={quantile}>
                  <GradedMetric cell={gradeRegion(stats, regions, quantile)} metric={quantile} />
                </td>
                <td class="number other" data-label="Other regions">
                  {exactMillis(medianOfOtherRegions(regions, region, quantile)) || "–"}
                </td>
                <td class="number" data-label="vs baseline">
                  <GradedMetric cell={gradeRegion(stats, regions, "change")} metric="change" />
                </td>
                <td class="rest" data-label="vs fastest region">
                  {stats.gap ? <LatencyGapLabel gap={stats.gap} /> : "–"}
                </td>
                <td class="whole wraps">
                  {slowdown && (
                    <>
                      {slowdown.summary} <small>{formatSlowdownPeriod(slowdown)}</small>
                    </>
                  )}
                </td>
              </tr>
            )
          );
        })}
      </tbody>
    </table>
    <p class="hint">
      “Other regions” shows the median across the other regions. “vs baseline” is the response time
      as a multiple of this region's baseline.
    </p>
  </Scrolls>
);
