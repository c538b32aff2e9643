// The two charts of a monitor: all regions together, and the phases of one region.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { MonitorSeries, RegionFigures, SeriesPoint } from "../api/types";
import type { Quantile } from "../comparison";
import { narrow } from "../routes";
import { type Scale, type Steps, scaleOf } from "../scale";
import { exactMillis, full, milliseconds, millis, span } from "../time";
import { PHASE, PHASES } from "../words";
import { total } from "./phases";
import { Plot } from "./plot";
import { Band, FailureMarks, Limit, Line, PhaseAreas, SlowStripes, Swatch } from "./plot-layers";

interface ChartProps {
  series: MonitorSeries;
  figures: RegionFigures[];
  /** The region whose band and phases are drawn. */
  chosen: RegionFigures;
}

const stepsOf = ({ from, step, regions }: MonitorSeries): Steps => ({ from: Date.parse(from), stepMs: milliseconds(step), steps: regions[0]?.points.length ?? 1 });

const timeOf = (scale: Scale, step: number | null): string => (step === null ? `Steps of ${span(scale.stepMs)}${scale.isLogarithmic ? ", logarithmic" : ""}` : full(scale.from + step * scale.stepMs));

function reading(point: SeriesPoint | undefined, quantile: Quantile): string {
  if (!point) return "";
  if (point.checks === 0) return "no check";
  return [exactMillis(point[quantile]), point.failed > 0 && `${point.failed} of ${point.checks} failed`].filter(Boolean).join(", ");
}

export function RegionsChart({ series, figures, chosen, quantile }: ChartProps & { quantile: Quantile }): JSX.Element {
  const [pointed, point] = useState<number | null>(null);
  const { band } = chosen;
  const scale = useMemo(() => scaleOf(stepsOf(series), [band?.usual, band?.limit, ...series.regions.flatMap(({ points }) => points.map((one) => one[quantile]))], "lines"), [series, quantile, band]);
  const lines = figures.map(({ region }, place) => {
    const points = series.regions.find((one) => one.region === region)?.points ?? [];
    return { region, place, points, isChosen: region === chosen.region, value: reading(points[pointed ?? -1], quantile) };
  });
  const time = timeOf(scale, pointed);
  return (
    <>
      <Plot label={`${quantile} of all regions`} scale={scale} pointed={pointed} point={point} reading={[time, ...lines.map(({ region, value }) => `${region} ${value}`)].join(", ")}>
        <SlowStripes slowdowns={figures.flatMap((one) => one.slowdowns)} scale={scale} />
        {band && <Band band={band} scale={scale} />}
        <FailureMarks series={series.regions} scale={scale} />
        {lines.toSorted((a, b) => Number(a.isChosen) - Number(b.isChosen)).map(({ region, place, points, isChosen }) => (
          <Line key={region} points={points} quantile={quantile} place={place} isChosen={isChosen} scale={scale} />
        ))}
      </Plot>
      <p class="legend">
        <b>{time}</b>
        <span><i class="dot band" /> {band ? `Usual in ${chosen.region} now: ${millis(band.usual)}, up to ${millis(band.limit)}` : `${chosen.region} has no usual duration yet`}</span>
        <span><i class="dot slow-stripes" /> Slowdown</span>
        <span><i class="dot failure-marks" /> Failed checks</span>
      </p>
      <div class="region-legend">
        {lines.map(({ region, place, isChosen, value }) => (
          <button key={region} type="button" aria-pressed={isChosen} onClick={() => narrow({ focus: region })}>
            <Swatch place={place} /> <span>{region}</span> <b>{value}</b>
          </button>
        ))}
      </div>
    </>
  );
}

export function PhasesChart({ series, chosen }: Omit<ChartProps, "figures">): JSX.Element {
  const [pointed, point] = useState<number | null>(null);
  const own = useMemo(() => series.regions.filter(({ region }) => region === chosen.region), [series, chosen.region]);
  const points = own[0]?.points ?? [];
  const { band } = chosen;
  const scale = useMemo(() => scaleOf(stepsOf(series), [band?.limit, ...points.map((one) => total(one.phases))], "areas"), [series, points, band]);
  const shown = pointed === null ? chosen.phases : points[pointed]?.phases;
  const phases = PHASES.filter((phase) => chosen.phases[phase] || shown?.[phase]);
  const time = pointed === null ? "Medians of the range" : timeOf(scale, pointed);
  return (
    <>
      <Plot label={`Phases in ${chosen.region}`} scale={scale} pointed={pointed} point={point} reading={[time, ...phases.map((phase) => `${PHASE[phase]} ${exactMillis(shown?.[phase])}`)].join(", ")}>
        <SlowStripes slowdowns={chosen.slowdowns} scale={scale} />
        <PhaseAreas points={points} scale={scale} />
        {band && <Limit band={band} scale={scale} />}
        <FailureMarks series={own} scale={scale} />
      </Plot>
      <p class="legend">
        <b>{time}</b>
        {phases.map((phase) => (
          <span key={phase}>
            <i class={`dot ${phase}`} /> {PHASE[phase]} <b>{exactMillis(shown?.[phase]) || "–"}</b>
            {band?.phases[phase] ? ` (usually ${millis(band.phases[phase])})` : ""}
          </span>
        ))}
        {band && <span><svg class="swatch" viewBox="0 0 24 8" aria-hidden="true"><path class="limit" d="M2 4H22" /></svg> Usual up to {millis(band.limit)}</span>}
      </p>
    </>
  );
}
