// The numbers of a monitor's `measure`. Each has a row with its own scale, and a line for each region.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { MeasurementSeries } from "../api/types";
import { full, milliseconds } from "../time";
import { Axis } from "../parts/axis";
import { Tabs } from "../parts/form";
import { Card, Nothing } from "../parts/page";

const HOURS = { "1h": 1, "24h": 24, "7d": 168 } as const;
type Range = keyof typeof HOURS;
const HOUR_MS = 3_600_000;
const MOST_POINTS = 240;
/** The size of the drawing. The page stretches it. */
const WIDTH = 1000;
const HEIGHT = 36;
/** Keeps the lines off the edges. */
const MARGIN = 3;

const number = (value: number): string =>
  value.toLocaleString(undefined, { maximumSignificantDigits: 6 });

export function MeasurementsCard({
  id,
  names,
  interval,
}: {
  id: string;
  names: string[];
  interval: string;
}): JSX.Element {
  const [range, choose] = useState<Range>("1h");
  const length = HOURS[range] * HOUR_MS;
  const from = useMemo(() => Math.floor((now() - length) / 60_000) * 60_000, [length]);
  const points = Math.max(1, Math.min(MOST_POINTS, Math.floor(length / milliseconds(interval))));
  const { data, error } = useLoad(
    "/monitors/{id}/measurements",
    { path: { id }, query: { points, from: String(from) } },
    30,
  );
  const tabs = (Object.keys(HOURS) as Range[]).map((word) => [word, word] as const);
  return (
    <Card
      title="Measurements"
      aside={<Tabs label="Measurement time range" value={range} options={tabs} choose={choose} />}
    >
      {data ? (
        <div class="lanes">
          {names.map((name) => (
            <Lane key={name} name={name} regions={data.series.filter((one) => one.name === name)} />
          ))}
          <Axis from={Date.parse(data.from)} to={now()} />
          {data.complete_from && (
            <p class="hint">
              This period has too many checks to chart. Showing data from{" "}
              {full(Date.parse(data.complete_from))}.
            </p>
          )}
        </div>
      ) : (
        <Nothing error={error} loaded={false}>
          No measurements yet.
        </Nothing>
      )}
    </Card>
  );
}

function Lane({ name, regions }: { name: string; regions: MeasurementSeries[] }): JSX.Element {
  const all = regions.flatMap((region) => region.values).filter((value) => value !== null);
  const [low, high] = [Math.min(...all), Math.max(...all)];
  const newest =
    regions
      .flatMap((region) => region.values.map((value, place) => ({ value, place })))
      .filter(({ value }) => value !== null)
      .sort((a, b) => b.place - a.place)[0]?.value ?? null;
  const y = (value: number): number =>
    HEIGHT - MARGIN - (high > low ? (value - low) / (high - low) : 0.5) * (HEIGHT - 2 * MARGIN);
  const line = ({ values }: MeasurementSeries): string =>
    values
      .map((value, place) => {
        if (value === null) return "";
        const wide = WIDTH / values.length;
        const move = (values[place - 1] ?? null) === null ? "M" : "L";
        return `${move}${(place * wide).toFixed(1)} ${y(value).toFixed(1)}h${wide.toFixed(1)}`;
      })
      .join("");
  const span =
    newest === null
      ? "no data"
      : low === high
        ? `constant at ${number(low)}`
        : `${number(low)} to ${number(high)}`;
  return (
    <div class="lane">
      <div class="lane-name">
        <span />
        <b>{name}</b>
        <small>{span}</small>
      </div>
      <svg
        class="chart"
        viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${name}: ${span}`}
      >
        {regions.map((region) => (
          <path key={region.region} class="measurement" d={line(region)}>
            <title>{region.region}</title>
          </path>
        ))}
      </svg>
      <div class="lane-value">
        <b>{newest === null ? "" : number(newest)}</b>
      </div>
    </div>
  );
}
