// SVG layers for the response time charts.
import type { CSSProperties, JSX } from "preact";
import { memo } from "preact/compat";
import type { LatencyBand, SeriesPoint, Slowdown } from "../api/types";
import type { Quantile } from "../regions/grading";
import { VIEWBOX_SIZE, type Scale } from "./scale";
import { PHASES } from "../words";

const REGION_COLOUR_COUNT = 6;
/** Five dash patterns combined with six colours give 30 regions distinct line styles. */
const DASH_PATTERNS = ["none", "7 4", "1 4", "12 4 1 4", "3 6"];
/** A minimum width, so that a short slowdown or failure stays visible in a long time range. */
const MIN_STRIPE_VIEWBOX_WIDTH = 3;
const FAILURE_MARK_VIEWBOX_HEIGHT = 30;

const regionLineStyle = (regionIndex: number): CSSProperties => ({
  stroke: `var(--region-${regionIndex % REGION_COLOUR_COUNT})`,
  strokeDasharray: DASH_PATTERNS[regionIndex % DASH_PATTERNS.length],
});

export const RegionSwatch = ({ regionIndex }: { regionIndex: number }): JSX.Element => (
  <svg class="swatch" viewBox="0 0 24 8" aria-hidden="true">
    <path class="line" style={regionLineStyle(regionIndex)} d="M1 4H23" />
  </svg>
);

interface LineProps {
  points: SeriesPoint[];
  quantile: Quantile;
  regionIndex: number;
  isSelected: boolean;
  scale: Scale;
}

/** Draws one region's response times. The line has a gap wherever no check succeeded. */
export const RegionLine = memo(
  ({ points, quantile, regionIndex, isSelected, scale }: LineProps): JSX.Element => {
    const segments = points.map((point, step) => {
      const value = point[quantile];
      if (typeof value !== "number") return "";
      const position = `${scale.x(scale.from + (step + 0.5) * scale.stepMs)} ${scale.y(value)}`;
      return typeof points[step - 1]?.[quantile] === "number" ? `L${position}` : `M${position}h.1`;
    });
    return (
      <path
        class={isSelected ? "line chosen" : "line"}
        style={regionLineStyle(regionIndex)}
        d={segments.join("")}
      />
    );
  },
);

export const PhaseAreas = memo(
  ({ points, scale }: { points: SeriesPoint[]; scale: Scale }): JSX.Element => {
    const stepToX = (step: number): number => scale.x(scale.from + step * scale.stepMs);

    const stackedHeights = (phaseCount: number): number[] =>
      points.map(({ phases }) =>
        scale.y(PHASES.slice(0, phaseCount).reduce((sum, phase) => sum + (phases[phase] ?? 0), 0)),
      );

    const areas = PHASES.map((phase, index) => {
      const upperEdge = stackedHeights(index + 1).map((y, step) => `V${y}H${stepToX(step + 1)}`);
      const lowerEdge = stackedHeights(index)
        .map((y, step) => `V${y}H${stepToX(step)}`)
        .reverse();

      return (
        <path
          key={phase}
          class={`phase ${phase}`}
          d={`M0 ${VIEWBOX_SIZE}${upperEdge.join("")}${lowerEdge.join("")}Z`}
        />
      );
    });

    return <>{areas}</>;
  },
);

interface BaselineLimitLineProps {
  band: LatencyBand;
  scale: Scale;
}

/**
 * Draws a line at the upper limit of the normal response time (the baseline). A filled band would
 * be hard to see on top of the stacked areas.
 */
export const BaselineLimitLine = ({ band, scale }: BaselineLimitLineProps): JSX.Element => (
  <path class="limit" d={`M0 ${scale.y(band.limit)}H${VIEWBOX_SIZE}`} />
);

export const BaselineBand = ({ band, scale }: { band: LatencyBand; scale: Scale }): JSX.Element => (
  <>
    <rect
      class="band"
      width={VIEWBOX_SIZE}
      y={scale.y(band.limit)}
      height={scale.y(band.usual) - scale.y(band.limit)}
    />
    <BaselineLimitLine band={band} scale={scale} />
  </>
);

function buildStripePath(scale: Scale, from: number, to: number, height: number): string {
  const left = Math.min(scale.x(from), VIEWBOX_SIZE - MIN_STRIPE_VIEWBOX_WIDTH);
  return `M${left} ${VIEWBOX_SIZE}v${-height}H${Math.max(scale.x(to), left + MIN_STRIPE_VIEWBOX_WIDTH)}v${height}Z`;
}

interface SlowdownStripesProps {
  slowdowns: Slowdown[];
  scale: Scale;
}

export function SlowdownStripes({ slowdowns, scale }: SlowdownStripesProps): JSX.Element {
  const stripes = slowdowns.map(({ started_at, ended_at }) =>
    buildStripePath(
      scale,
      Date.parse(started_at),
      ended_at ? Date.parse(ended_at) : scale.to,
      VIEWBOX_SIZE,
    ),
  );
  return <path class="slow-stripes" d={stripes.join("")} />;
}

export const FailureMarks = memo(
  ({ series, scale }: { series: { points: SeriesPoint[] }[]; scale: Scale }): JSX.Element => {
    const failureTimes = new Set(
      series.flatMap(({ points }) =>
        points.filter((point) => point.failed > 0).map((point) => Date.parse(point.at)),
      ),
    );
    return (
      <path
        class="failure-marks"
        d={[...failureTimes]
          .map((time) =>
            buildStripePath(scale, time, time + scale.stepMs, FAILURE_MARK_VIEWBOX_HEIGHT),
          )
          .join("")}
      />
    );
  },
);
