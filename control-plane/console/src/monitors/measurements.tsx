// Charts a monitor's custom measurements, with one chart per measurement and one line per region.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { MeasurementSeries } from "../api/types";
import { full, milliseconds } from "../time";
import { Axis } from "../parts/axis";
import { Tabs } from "../parts/form";
import { Card, Nothing } from "../parts/page";

const HOURS_BY_RANGE = { "1h": 1, "24h": 24, "7d": 168 } as const;
type Range = keyof typeof HOURS_BY_RANGE;
const HOUR_MS = 3_600_000;
const MAX_CHART_POINTS = 240;
/** The chart's coordinate system, which is stretched to fit the page. */
const VIEWBOX_WIDTH = 1000;
const VIEWBOX_HEIGHT = 36;
/** Vertical padding, so that lines at the minimum and maximum are not clipped. */
const VIEWBOX_Y_PADDING = 3;

const formatNumber = (value: number): string =>
  value.toLocaleString(undefined, { maximumSignificantDigits: 6 });

interface MeasurementsCardProps {
  id: string;
  names: string[];
  interval: string;
}

export function MeasurementsCard({ id, names, interval }: MeasurementsCardProps): JSX.Element {
  const [range, setRange] = useState<Range>("1h");
  const rangeMs = HOURS_BY_RANGE[range] * HOUR_MS;
  const from = useMemo(() => Math.floor((now() - rangeMs) / 60_000) * 60_000, [rangeMs]);
  const pointCount = Math.max(
    1,
    Math.min(MAX_CHART_POINTS, Math.floor(rangeMs / milliseconds(interval))),
  );
  const { data, error } = useLoad(
    "/monitors/{id}/measurements",
    { path: { id }, query: { points: pointCount, from: String(from) } },
    30,
  );
  const tabs = (Object.keys(HOURS_BY_RANGE) as Range[]).map((preset) => [preset, preset] as const);

  return (
    <Card
      title="Measurements"
      aside={<Tabs label="Measurement time range" value={range} options={tabs} choose={setRange} />}
    >
      {data ? (
        <div class="lanes">
          {names.map((name) => (
            <MeasurementChart
              key={name}
              name={name}
              regions={data.series.filter((series) => series.name === name)}
            />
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

interface MeasurementChartProps {
  name: string;
  regions: MeasurementSeries[];
}

function MeasurementChart({ name, regions }: MeasurementChartProps): JSX.Element {
  const allValues = regions.flatMap((region) => region.values).filter((value) => value !== null);
  const minValue = Math.min(...allValues);
  const maxValue = Math.max(...allValues);
  const latestValue =
    regions
      .flatMap((region) => region.values.map((value, index) => ({ value, place: index })))
      .filter(({ value }) => value !== null)
      .sort((a, b) => b.place - a.place)[0]?.value ?? null;

  const toY = (value: number): number =>
    VIEWBOX_HEIGHT -
    VIEWBOX_Y_PADDING -
    (maxValue > minValue ? (value - minValue) / (maxValue - minValue) : 0.5) *
      (VIEWBOX_HEIGHT - 2 * VIEWBOX_Y_PADDING);

  const buildLinePath = ({ values }: MeasurementSeries): string =>
    values
      .map((value, index) => {
        if (value === null) return "";
        const stepWidth = VIEWBOX_WIDTH / values.length;
        const command = (values[index - 1] ?? null) === null ? "M" : "L";
        return `${command}${(index * stepWidth).toFixed(1)} ${toY(value).toFixed(1)}h${stepWidth.toFixed(1)}`;
      })
      .join("");

  const rangeText = latestValue === null ? "no data" : formatRange(minValue, maxValue);

  return (
    <div class="lane">
      <div class="lane-name">
        <span />
        <b>{name}</b>
        <small>{rangeText}</small>
      </div>
      <svg
        class="chart"
        viewBox={`0 0 ${VIEWBOX_WIDTH} ${VIEWBOX_HEIGHT}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${name}: ${rangeText}`}
      >
        {regions.map((region) => (
          <path key={region.region} class="measurement" d={buildLinePath(region)}>
            <title>{region.region}</title>
          </path>
        ))}
      </svg>
      <div class="lane-value">
        <b>{latestValue === null ? "" : formatNumber(latestValue)}</b>
      </div>
    </div>
  );
}

function formatRange(low: number, high: number): string {
  if (low === high) return `constant at ${formatNumber(low)}`;
  return `${formatNumber(low)} to ${formatNumber(high)}`;
}
