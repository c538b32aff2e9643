// The two charts of a monitor: all regions together, and the phases of one region.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { MonitorSeries, RegionFigures, SeriesPoint } from "../api/types";
import type { Quantile } from "../regions/grading";
import { narrow } from "../routes";
import { type Scale, type Steps, scaleOf } from "./scale";
import { exactMillis, fullWithSeconds, millis, milliseconds, span } from "../time";
import { PHASE, PHASES } from "../words";
import { total } from "../parts/phases";
import { Plot } from "./plot";
import { Band, FailureMarks, Limit, Line, PhaseAreas, SlowStripes, Swatch } from "./plot-layers";

interface ChartProps {
  series: MonitorSeries;
  figures: RegionFigures[];
  /** The region whose band and phases are drawn. */
  chosen: RegionFigures;
}

const stepsOf = ({ from, step, regions }: MonitorSeries): Steps => ({
  from: Date.parse(from),
  stepMs: milliseconds(step),
  steps: regions[0]?.points.length ?? 1,
});

const timeOf = (scale: Scale, step: number | null): string =>
  step === null
    ? `${span(scale.stepMs)} intervals${scale.isLogarithmic ? ", log scale" : ""}`
    : fullWithSeconds(scale.from + step * scale.stepMs);

function reading(point: SeriesPoint | undefined, quantile: Quantile): string {
  if (!point) return "";
  if (point.checks === 0) return "no checks";
  return [
    exactMillis(point[quantile]),
    point.failed > 0 && `${point.failed} of ${point.checks} failed`,
  ]
    .filter(Boolean)
    .join(", ");
}

export function RegionsChart({
  series,
  figures,
  chosen,
  quantile,
}: ChartProps & { quantile: Quantile }): JSX.Element {
  const [pointed, point] = useState<number | null>(null);
  const { band } = chosen;
  const scale = useMemo(
    () =>
      scaleOf(
        stepsOf(series),
        [
          band?.usual,
          band?.limit,
          ...series.regions.flatMap(({ points }) => points.map((one) => one[quantile])),
        ],
        "lines",
      ),
    [series, quantile, band],
  );
  const lines = figures.map(({ region }, place) => {
    const points = series.regions.find((one) => one.region === region)?.points ?? [];
    return {
      region,
      place,
      points,
      isChosen: region === chosen.region,
      value: reading(points[pointed ?? -1], quantile),
    };
  });
  const time = timeOf(scale, pointed);
  return (
    <>
      <Plot
        label={`${quantile} response time by region`}
        scale={scale}
        pointed={pointed}
        point={point}
        reading={[time, ...lines.map(({ region, value }) => `${region} ${value}`)].join(", ")}
      >
        <SlowStripes slowdowns={figures.flatMap((one) => one.slowdowns)} scale={scale} />
        {band && <Band band={band} scale={scale} />}
        <FailureMarks series={series.regions} scale={scale} />
        {lines
          .toSorted((a, b) => Number(a.isChosen) - Number(b.isChosen))
          .map(({ region, place, points, isChosen }) => (
            <Line
              key={region}
              points={points}
              quantile={quantile}
              place={place}
              isChosen={isChosen}
              scale={scale}
            />
          ))}
      </Plot>
      <p class="legend">
        <b>{time}</b>
        <span>
          <i class="dot band" />{" "}
          {band
            ? `Baseline in ${chosen.region}: ${millis(band.usual)}, up to ${millis(band.limit)}`
            : `${chosen.region} has no baseline yet`}
        </span>
        <span>
          <i class="dot slow-stripes" /> Slowdown
        </span>
        <span>
          <i class="dot failure-marks" /> Failed checks
        </span>
      </p>
      <div class="region-legend">
        {lines.map(({ region, place, isChosen, value }) => (
          <button
            key={region}
            type="button"
            aria-pressed={isChosen}
            onClick={() => narrow({ focus: region })}
          >
            <Swatch place={place} /> <span>{region}</span> <b>{value}</b>
          </button>
        ))}
      </div>
    </>
  );
}

export function PhasesChart({ series, chosen }: Omit<ChartProps, "figures">): JSX.Element {
  const [pointed, point] = useState<number | null>(null);
  const own = useMemo(
    () => series.regions.filter(({ region }) => region === chosen.region),
    [series, chosen.region],
  );
  const points = own[0]?.points ?? [];
  const { band } = chosen;
  const scale = useMemo(
    () =>
      scaleOf(stepsOf(series), [band?.limit, ...points.map((one) => total(one.phases))], "areas"),
    [series, points, band],
  );
  const shown = pointed === null ? chosen.phases : points[pointed]?.phases;
  const phases = PHASES.filter((phase) => chosen.phases[phase] || shown?.[phase]);
  const time = pointed === null ? "Median for this period" : timeOf(scale, pointed);
  return (
    <>
      <Plot
        label={`Timing breakdown in ${chosen.region}`}
        scale={scale}
        pointed={pointed}
        point={point}
        reading={[
          time,
          ...phases.map((phase) => `${PHASE[phase]} ${exactMillis(shown?.[phase])}`),
        ].join(", ")}
      >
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
            {band?.phases[phase] ? ` (baseline ${millis(band.phases[phase])})` : ""}
          </span>
        ))}
        {band && (
          <span>
            <svg class="swatch" viewBox="0 0 24 8" aria-hidden="true">
              <path class="limit" d="M2 4H22" />
            </svg>{" "}
            Normal up to {millis(band.limit)}
          </span>
        )}
      </p>
    </>
  );
}
