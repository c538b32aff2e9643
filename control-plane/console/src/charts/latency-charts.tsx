// Renders a monitor's charts: response time by region, and the timing breakdown for one region.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { MonitorSeries, RegionFigures, SeriesPoint } from "../api/types";
import type { Quantile } from "../regions/grading";
import { narrow } from "../routes";
import { type Scale, type TimeSteps, createScale } from "./scale";
import { exactMillis, fullWithSeconds, millis, milliseconds, span } from "../time";
import { PHASE, PHASES } from "../words";
import { total } from "../parts/phases";
import { Plot } from "./plot";
import {
  BaselineBand,
  FailureMarks,
  BaselineLimitLine,
  RegionLine,
  PhaseAreas,
  SlowdownStripes,
  RegionSwatch,
} from "./plot-layers";

interface ChartProps {
  series: MonitorSeries;
  regionStats: RegionFigures[];
  /** The charts show the baseline and timing breakdown of this region. */
  selected: RegionFigures;
}

const toTimeSteps = ({ from, step, regions }: MonitorSeries): TimeSteps => ({
  from: Date.parse(from),
  stepMs: milliseconds(step),
  steps: regions[0]?.points.length ?? 1,
});

const formatStepLabel = (scale: Scale, step: number | null): string =>
  step === null
    ? `${span(scale.stepMs)} intervals${scale.isLogarithmic ? ", log scale" : ""}`
    : fullWithSeconds(scale.from + step * scale.stepMs);

function formatPoint(point: SeriesPoint | undefined, quantile: Quantile): string {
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
  regionStats,
  selected,
  quantile,
}: ChartProps & { quantile: Quantile }): JSX.Element {
  const [activeStep, setActiveStep] = useState<number | null>(null);
  const { band: baseline } = selected;
  const scale = useMemo(
    () =>
      createScale(
        toTimeSteps(series),
        [
          baseline?.usual,
          baseline?.limit,
          ...series.regions.flatMap(({ points }) => points.map((point) => point[quantile])),
        ],
        "lines",
      ),
    [series, quantile, baseline],
  );

  const lines = regionStats.map(({ region }, regionIndex) => {
    const points = series.regions.find((candidate) => candidate.region === region)?.points ?? [];
    return {
      region,
      regionIndex,
      points,
      isSelected: region === selected.region,
      value: formatPoint(points[activeStep ?? -1], quantile),
    };
  });

  const time = formatStepLabel(scale, activeStep);

  return (
    <>
      <Plot
        label={`${quantile} response time by region`}
        scale={scale}
        activeStep={activeStep}
        setActiveStep={setActiveStep}
        valueText={[time, ...lines.map(({ region, value }) => `${region} ${value}`)].join(", ")}
      >
        <SlowdownStripes
          slowdowns={regionStats.flatMap((stats) => stats.slowdowns)}
          scale={scale}
        />
        {baseline && <BaselineBand band={baseline} scale={scale} />}
        <FailureMarks series={series.regions} scale={scale} />
        {lines
          .toSorted((a, b) => Number(a.isSelected) - Number(b.isSelected))
          .map(({ region, regionIndex, points, isSelected }) => (
            <RegionLine
              key={region}
              points={points}
              quantile={quantile}
              regionIndex={regionIndex}
              isSelected={isSelected}
              scale={scale}
            />
          ))}
      </Plot>
      <p class="legend">
        <b>{time}</b>
        <span>
          <i class="dot band" />{" "}
          {baseline
            ? `Baseline in ${selected.region}: ${millis(baseline.usual)}, up to ${millis(baseline.limit)}`
            : `${selected.region} has no baseline yet`}
        </span>
        <span>
          <i class="dot slow-stripes" /> Slowdown
        </span>
        <span>
          <i class="dot failure-marks" /> Failed checks
        </span>
      </p>
      <div class="region-legend">
        {lines.map(({ region, regionIndex, isSelected, value }) => (
          <button
            key={region}
            type="button"
            aria-pressed={isSelected}
            onClick={() => narrow({ focus: region })}
          >
            <RegionSwatch regionIndex={regionIndex} /> <span>{region}</span> <b>{value}</b>
          </button>
        ))}
      </div>
    </>
  );
}

export function PhasesChart({ series, selected }: Omit<ChartProps, "regionStats">): JSX.Element {
  const [activeStep, setActiveStep] = useState<number | null>(null);
  const regionSeries = useMemo(
    () => series.regions.filter(({ region }) => region === selected.region),
    [series, selected.region],
  );

  const points = regionSeries[0]?.points ?? [];
  const { band } = selected;
  const scale = useMemo(
    () =>
      createScale(
        toTimeSteps(series),
        [band?.limit, ...points.map((point) => total(point.phases))],
        "areas",
      ),
    [series, points, band],
  );

  const timings = activeStep === null ? selected.phases : points[activeStep]?.phases;
  const phases = PHASES.filter((phase) => selected.phases[phase] || timings?.[phase]);
  const time = activeStep === null ? "Median for this period" : formatStepLabel(scale, activeStep);

  return (
    <>
      <Plot
        label={`Timing breakdown in ${selected.region}`}
        scale={scale}
        activeStep={activeStep}
        setActiveStep={setActiveStep}
        valueText={[
          time,
          ...phases.map((phase) => `${PHASE[phase]} ${exactMillis(timings?.[phase])}`),
        ].join(", ")}
      >
        <SlowdownStripes slowdowns={selected.slowdowns} scale={scale} />
        <PhaseAreas points={points} scale={scale} />
        {band && <BaselineLimitLine band={band} scale={scale} />}
        <FailureMarks series={regionSeries} scale={scale} />
      </Plot>
      <p class="legend">
        <b>{time}</b>
        {phases.map((phase) => (
          <span key={phase}>
            <i class={`dot ${phase}`} /> {PHASE[phase]}{" "}
            <b>{exactMillis(timings?.[phase]) || "–"}</b>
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
