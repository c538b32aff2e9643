// One region: what differs there, its agents, and its monitors beside the other regions.
import type { JSX } from "preact";
import { live, titleOf } from "../api/board";
import { useAll } from "../api/load";
import type { MonitorComparison } from "../api/types";
import { QUANTILES, type Quantile, cellOf, elsewhere } from "../regions/grading";
import { Agents } from "../regions/agent-table";
import { Comparison, Figure } from "../regions/comparison";
import { Differences, useDifferences } from "../regions/differences";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page, Scrolls } from "../parts/page";
import { Now } from "../regions/region-table";
import { slowTime } from "../monitors/slowdowns";
import { type Range, rangeQuery } from "../charts/time-range";
import { href, monitorHref } from "../routes";
import { exactMillis, percent, plural } from "../time";

const UNDER = ["Regions", "/regions"] as const;

/** `name` can also be the region's id, which stays when the region is renamed. */
export function RegionPage({ name }: { name: string }): JSX.Element {
  const { data, error } = useAll("/regions", 15);
  const region = data?.find((one) => one.name === name.toLowerCase() || one.id === name);
  if (!region) {
    return (
      <Page title={name} under={UNDER}>
        <Nothing error={error} loaded={data !== undefined}>
          Region not found. It may have been renamed. <a href={href("/regions")}>Regions</a>
        </Nothing>
      </Page>
    );
  }
  return (
    <Page
      title={region.name}
      under={UNDER}
      badge={region.private && <span class="badge">Private</span>}
      actions={
        <a class="button" href={href("/regions")}>
          Compare regions
        </a>
      }
    >
      <RegionDifferences region={region.name} />
      <Card title="Agents">
        <Agents region={region.name} />
      </Card>
      <Comparison measures={QUANTILES} region={region.name}>
        {(monitors, quantile, range) => (
          <Card title="Monitors">
            <Monitors region={region.name} monitors={monitors} quantile={quantile} range={range} />
          </Card>
        )}
      </Comparison>
    </Page>
  );
}

function RegionDifferences({ region }: { region: string }): JSX.Element {
  const loaded = useDifferences({ region });
  const place = live.value?.regions.indexOf(region) ?? -1;
  const seats = [...(live.value?.items.values() ?? [])].flatMap(
    (item) => (item.enabled && item.seats[place]) || [],
  );
  const unknown = seats.filter((seat) => seat.state === "unknown").length;
  // A region without data has no differences either.
  const isCalm =
    seats.length > 0 && unknown === 0 && !loaded.error && loaded.data?.items.length === 0;
  return (
    <>
      {unknown > 0 && (
        <div class="standing">
          <p>
            <Glyph state="unknown" /> No data from this region for {unknown.toLocaleString()} of{" "}
            {plural(seats.length, "monitor")}.
          </p>
        </div>
      )}
      {isCalm && (
        <div class="standing">
          <p>No problems specific to this region.</p>
        </div>
      )}
      <Differences loaded={loaded} isDetailed />
    </>
  );
}

interface MonitorsProps {
  region: string;
  monitors: MonitorComparison[];
  quantile: Quantile;
  range: Range;
}

const Monitors = ({ region, monitors, quantile, range }: MonitorsProps): JSX.Element => (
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
          <th>Last slowdown</th>
        </tr>
      </thead>
      <tbody>
        {monitors.map(({ monitor_id, monitor, regions }) => {
          const here = regions.find((one) => one.region === region);
          const slowdown = here?.slowdowns[0];
          return (
            here && (
              <tr key={monitor_id}>
                <th scope="row">
                  <a
                    href={monitorHref(monitor_id, {
                      ...rangeQuery(range),
                      focus: region,
                      quantile,
                    })}
                  >
                    {titleOf(monitor_id, monitor)}
                  </a>
                </th>
                <td class="now">
                  <Now figures={here} />
                </td>
                <td class="number" data-label="Availability">
                  <Figure cell={cellOf(here, regions, "availability")} measure="availability" />
                </td>
                <td class="number other" data-label="Other regions">
                  {percent(elsewhere(regions, region, "availability"))}
                </td>
                <td class="number" data-label={quantile}>
                  <Figure cell={cellOf(here, regions, quantile)} measure={quantile} />
                </td>
                <td class="number other" data-label="Other regions">
                  {exactMillis(elsewhere(regions, region, quantile)) || "–"}
                </td>
                <td class="number" data-label="vs baseline">
                  <Figure cell={cellOf(here, regions, "change")} measure="change" />
                </td>
                <td class="rest wraps">
                  {slowdown && (
                    <>
                      {slowdown.summary} <small>{slowTime(slowdown)}</small>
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
