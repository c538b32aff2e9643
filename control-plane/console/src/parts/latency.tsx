// The latency of a monitor: all regions in one chart, their figures, and the phases of one region.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { useComparison, useSeries } from "../api/time-series";
import type { RegionFigures, RegionSeries } from "../api/types";
import { QUANTILES, type Quantile, mostAnomalousRegion } from "../regions/grading";
import { type TimeRange, periodAround, toPeriod } from "../charts/time-range";
import { narrow, query } from "../routes";
import { exactMillis, fullWithSeconds, milliseconds } from "../time";
import { Tabs } from "./form";
import { PhasesChart, RegionsChart } from "../charts/latency-charts";
import { Card, Nothing } from "./page";
import { RangePicker, setTimeRange } from "../charts/range-picker";
import { PhaseComparison } from "../regions/phase-comparison";
import { RegionTable } from "../regions/region-table";
import { SlowdownList } from "../monitors/slowdowns";

const MOST_POINTS = 360;
const QUANTILE_TABS = QUANTILES.map((word) => [word, word] as const);

interface LatencyProps {
  id: string;
  /** The monitor's interval. Shorter steps would be empty. */
  interval: string;
  range: TimeRange;
}

export function Latency({ id, interval, range }: LatencyProps): JSX.Element {
  const quantile = QUANTILES.find((word) => word === query.value.get("quantile")) ?? "p50";
  const { from, to } = toPeriod(range, now());
  const points = Math.max(1, Math.min(MOST_POINTS, Math.floor((to - from) / milliseconds(interval))));
  const series = useSeries(range, id, points);
  const comparison = useComparison(range, { monitor: id });
  const figures = comparison.data?.items[0]?.regions ?? [];
  const chosen = figures.find(({ region }) => region === query.value.get("focus")) ?? mostAnomalousRegion(figures);
  const checked = figures.some((one) => one.checks > 0) ? series.data : undefined;
  return (
    <div aria-busy={series.isLoading || comparison.isLoading}>
      <Card title="Response time by region" aside={<><Tabs label="Percentile" value={quantile} options={QUANTILE_TABS} choose={(word) => narrow({ quantile: word })} /><RangePicker range={range} /></>}>
        {checked && chosen ? (
          <>
            <RegionsChart series={checked} regionStats={figures} selected={chosen} quantile={quantile} />
            <p class="hint">
              Drag over a chart to zoom in. <span class="wide">Or select a range with Shift and the arrow keys and press Enter, or zoom with + and -. </span>
              <button type="button" class="link" onClick={() => setTimeRange(periodAround((from + to) / 2, (to - from) * 2, now()))}>Zoom out</button>
            </p>
            <SlowdownList regionStats={figures} />
            <Numbers regions={checked.regions} quantile={quantile} />
          </>
        ) : <Nothing error={series.error || comparison.error} loaded={series.isCurrent && comparison.isCurrent}>No checks in this period.</Nothing>}
      </Card>
      <PhaseComparison regions={figures} />
      {figures.length > 0 && <Card title="Region summary"><RegionTable stats={figures} series={series.data?.regions ?? []} /></Card>}
      {checked && chosen && (
        <Card title={`Timing breakdown in ${chosen.region}`} aside={<RegionChoice figures={figures} chosen={chosen.region} />}>
          <PhasesChart series={checked} selected={chosen} />
        </Card>
      )}
    </div>
  );
}

const RegionChoice = ({ figures, chosen }: { figures: RegionFigures[]; chosen: string }): JSX.Element => (
  <select aria-label="Region for the timing breakdown" value={chosen} onChange={(event) => narrow({ focus: event.currentTarget.value })}>
    {figures.map(({ region }) => <option key={region} value={region}>{region}</option>)}
  </select>
);

/** What the chart shows, for those who cannot see it. */
function Numbers({ regions, quantile }: { regions: RegionSeries[]; quantile: Quantile }): JSX.Element {
  const [isOpen, open] = useState(false);
  const times = isOpen ? (regions[0]?.points ?? []) : [];
  return (
    <details onToggle={(event) => open(event.currentTarget.open)}>
      <summary>Show data table</summary>
      <div class="scrolls numbers-table" tabIndex={0} role="region" aria-label={`${quantile} response time per interval`}>
        <table>
          <thead><tr><th>Time</th>{regions.map(({ region }) => <th class="number" key={region}>{region}</th>)}</tr></thead>
          <tbody>
            {times.map(({ at }, place) => (
              <tr key={at}><td>{fullWithSeconds(at)}</td>{regions.map(({ region, points }) => <td class="number" key={region}>{exactMillis(points[place]?.[quantile]) || "–"}</td>)}</tr>
            ))}
          </tbody>
        </table>
      </div>
    </details>
  );
}
