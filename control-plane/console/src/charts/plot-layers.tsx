// What the charts of latency draw: lines, stacked phases, the band, slowdowns and failures.
import type { CSSProperties, JSX } from "preact";
import { memo } from "preact/compat";
import type { LatencyBand, SeriesPoint, Slowdown } from "../api/types";
import type { Quantile } from "../regions/grading";
import { SIZE, type Scale } from "./scale";
import { PHASES } from "../words";

const COLOURS = 6;
/** With six colours, these give 30 different lines. Neighbours differ in both. */
const DASHES = ["none", "7 4", "1 4", "12 4 1 4", "3 6"];
/** Keeps a short slowdown or failure visible in a long range. */
const NARROWEST = 3;
const FAILURE_HEIGHT = 30;

/** The colour and the dashes of a region's line. */
const pen = (place: number): CSSProperties => ({
  stroke: `var(--region-${place % COLOURS})`,
  strokeDasharray: DASHES[place % DASHES.length],
});

export const Swatch = ({ place }: { place: number }): JSX.Element => (
  <svg class="swatch" viewBox="0 0 24 8" aria-hidden="true">
    <path class="line" style={pen(place)} d="M1 4H23" />
  </svg>
);

interface LineProps {
  points: SeriesPoint[];
  quantile: Quantile;
  place: number;
  isChosen: boolean;
  scale: Scale;
}

/** Steps without a successful check are gaps. */
export const Line = memo(({ points, quantile, place, isChosen, scale }: LineProps): JSX.Element => {
  const pieces = points.map((point, step) => {
    const value = point[quantile];
    if (typeof value !== "number") return "";
    const position = `${scale.x(scale.from + (step + 0.5) * scale.stepMs)} ${scale.y(value)}`;
    return typeof points[step - 1]?.[quantile] === "number" ? `L${position}` : `M${position}h.1`;
  });
  return <path class={isChosen ? "line chosen" : "line"} style={pen(place)} d={pieces.join("")} />;
});

export const PhaseAreas = memo(
  ({ points, scale }: { points: SeriesPoint[]; scale: Scale }): JSX.Element => {
    const x = (step: number): number => scale.x(scale.from + step * scale.stepMs);
    const stacked = (count: number): number[] =>
      points.map(({ phases }) =>
        scale.y(PHASES.slice(0, count).reduce((sum, phase) => sum + (phases[phase] ?? 0), 0)),
      );
    const areas = PHASES.map((phase, place) => {
      const upper = stacked(place + 1).map((y, step) => `V${y}H${x(step + 1)}`);
      const lower = stacked(place)
        .map((y, step) => `V${y}H${x(step)}`)
        .reverse();
      return (
        <path
          key={phase}
          class={`phase ${phase}`}
          d={`M0 ${SIZE}${upper.join("")}${lower.join("")}Z`}
        />
      );
    });
    return <>{areas}</>;
  },
);

/** The top of the band. Over stacked phases, a filled band would look like one of them. */
export const Limit = ({ band, scale }: { band: LatencyBand; scale: Scale }): JSX.Element => (
  <path class="limit" d={`M0 ${scale.y(band.limit)}H${SIZE}`} />
);

export const Band = ({ band, scale }: { band: LatencyBand; scale: Scale }): JSX.Element => (
  <>
    <rect
      class="band"
      width={SIZE}
      y={scale.y(band.limit)}
      height={scale.y(band.usual) - scale.y(band.limit)}
    />
    <Limit band={band} scale={scale} />
  </>
);

function stripe(scale: Scale, from: number, to: number, height: number): string {
  const left = Math.min(scale.x(from), SIZE - NARROWEST);
  return `M${left} ${SIZE}v${-height}H${Math.max(scale.x(to), left + NARROWEST)}v${height}Z`;
}

export function SlowStripes({
  slowdowns,
  scale,
}: {
  slowdowns: Slowdown[];
  scale: Scale;
}): JSX.Element {
  const stripes = slowdowns.map(({ started_at, ended_at }) =>
    stripe(scale, Date.parse(started_at), ended_at ? Date.parse(ended_at) : scale.to, SIZE),
  );
  return <path class="slow-stripes" d={stripes.join("")} />;
}

export const FailureMarks = memo(
  ({ series, scale }: { series: { points: SeriesPoint[] }[]; scale: Scale }): JSX.Element => {
    const failed = new Set(
      series.flatMap(({ points }) =>
        points.filter((point) => point.failed > 0).map((point) => Date.parse(point.at)),
      ),
    );
    return (
      <path
        class="failure-marks"
        d={[...failed].map((at) => stripe(scale, at, at + scale.stepMs, FAILURE_HEIGHT)).join("")}
      />
    );
  },
);
