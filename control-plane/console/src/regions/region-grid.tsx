// Monitors by regions over a time range.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { titleOf } from "../api/board";
import { now } from "../api/client";
import type { MonitorComparison, RegionFigures } from "../api/types";
import { MEASURES, type Measure, cellOf, changeNote, presentOf, standsOut } from "./grading";
import { Comparison, Figure, GradeLegend } from "./comparison";
import { Glyph } from "../parts/glyph";
import { Card, Scrolls } from "../parts/page";
import { useNarrow } from "../parts/rows";
import { type Range, rangeQuery } from "../charts/time-range";
import { monitorHref, regionHref } from "../routes";
import { plural } from "../time";

/** With more, a table has narrow columns, and a phone first shows only the regions that stand out. */
const FEW_REGIONS = 9;

interface View {
  measure: Measure;
  range: Range;
}

interface GridProps extends View {
  monitors: MonitorComparison[];
}

export function RegionGrid(): JSX.Element {
  const Grid = useNarrow() ? Tiles : Table;
  return (
    <Comparison measures={MEASURES}>
      {(monitors, measure, range) => (
        <Card>
          <Grid monitors={monitors} measure={measure} range={range} />
          <GradeLegend measure={measure} />
        </Card>
      )}
    </Comparison>
  );
}

function Table({ monitors, measure, range }: GridProps): JSX.Element {
  const regions = [
    ...new Set(monitors.flatMap((monitor) => monitor.regions.map(({ region }) => region))),
  ].sort();
  const look = regions.length > FEW_REGIONS ? "dense" : "roomy";
  return (
    <Scrolls label="Monitors by region">
      {look === "dense" && <DenseLegend />}
      <table class={`compared ${look}`}>
        <thead>
          <tr>
            <th>Monitor</th>
            {regions.map((region) => (
              <th key={region}>
                <a href={regionHref(region, rangeQuery(range))}>{region}</a>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {monitors.map((monitor) => (
            <tr key={monitor.monitor_id}>
              <th scope="row">
                <a href={monitorHref(monitor.monitor_id, rangeQuery(range))}>
                  {titleOf(monitor.monitor_id, monitor.monitor)}
                </a>
              </th>
              {regions.map((name) => {
                const figures = monitor.regions.find(({ region }) => region === name);
                return (
                  <td key={name}>
                    {figures ? (
                      <Tile
                        monitor={monitor}
                        figures={figures}
                        measure={measure}
                        range={range}
                        look={look}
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

/** On a phone the regions wrap, so that none is out of sight. */
const Tiles = ({ monitors, ...view }: GridProps): JSX.Element => (
  <ul class="lines tiles" aria-label="Monitors by region">
    {monitors.map((monitor) => (
      <MonitorTiles key={monitor.monitor_id} monitor={monitor} {...view} />
    ))}
  </ul>
);

function MonitorTiles({
  monitor,
  measure,
  range,
}: View & { monitor: MonitorComparison }): JSX.Element {
  const { regions } = monitor;
  const [isWhole, setWhole] = useState(regions.length <= FEW_REGIONS);
  const shown = regions.filter((one) => isWhole || standsOut(one, regions, measure));
  return (
    <li>
      <a href={monitorHref(monitor.monitor_id, rangeQuery(range))}>
        <b>{titleOf(monitor.monitor_id, monitor.monitor)}</b>
      </a>
      <div>
        {shown.map((figures) => (
          <Tile
            key={figures.region}
            monitor={monitor}
            figures={figures}
            measure={measure}
            range={range}
            look="named"
          />
        ))}
        {shown.length < regions.length && (
          <button type="button" class="link" onClick={() => setWhole(true)}>
            {shown.length > 0
              ? `Show ${plural(regions.length - shown.length, "more region")}`
              : `All regions are normal. Show all ${regions.length}`}
          </button>
        )}
      </div>
    </li>
  );
}

interface TileProps extends View {
  monitor: MonitorComparison;
  figures: RegionFigures;
  look: "named" | "roomy" | "dense";
}

/** The ground shows the present, and the figure the range. Good figures must not hide that checks failed. */
function Tile({ monitor, figures, measure, range, look }: TileProps): JSX.Element {
  const present = presentOf(figures);
  const cell = cellOf(figures, monitor.regions, measure);
  const quantile = measure.startsWith("p") ? measure : null;
  const failures =
    figures.failed > 0 &&
    figures.failed < figures.checks &&
    `${figures.failed.toLocaleString()} failed`;
  // Beside "Down now", a multiple or an end would be read as that of the outage.
  const isSuperseded =
    measure === "change" && (present?.state === "down" || present?.state === "unknown");
  const change = measure === "change" && !isSuperseded && changeNote(figures, now());
  // After the time of a slowdown, the failures would be read as its own.
  const note = [
    change,
    failures && (change && figures.slowdowns.length > 0 ? `${failures} in this period` : failures),
  ]
    .filter(Boolean)
    .join(", ");
  const whole = `${figures.region}: ${[!isSuperseded && cell.text, note, present?.text.toLowerCase()].filter(Boolean).join(", ")}`;
  const isDense = look === "dense";
  return (
    <a
      class={`tile ${present?.state ?? cell.grade}`}
      href={monitorHref(monitor.monitor_id, {
        ...rangeQuery(range),
        focus: figures.region,
        quantile,
      })}
      title={whole}
      aria-label={isDense ? whole : undefined}
    >
      {look === "named" && <small>{figures.region}</small>}
      {present && (
        <b>
          <Glyph state={present.state} /> {!isDense && present.text}
        </b>
      )}
      {!isSuperseded && (
        <Figure
          cell={
            isDense
              ? { ...cell, text: cell.grade === "none" ? "–" : cell.text.replace(" ms", "") }
              : cell
          }
          measure={measure}
        />
      )}
      {isDense ? failures && <i class="dot failure-marks" /> : note && <small>{note}</small>}
    </a>
  );
}

const DenseLegend = (): JSX.Element => (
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
