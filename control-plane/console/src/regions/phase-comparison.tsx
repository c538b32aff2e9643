// Compares a monitor's timing breakdown (DNS, TLS and so on) across regions, on a shared scale.
import type { JSX } from "preact";
import type { RegionFigures } from "../api/types";
import { Card } from "../parts/page";
import { PhaseBar, PhaseLegend, total } from "../parts/phases";
import { exactMillis } from "../time";
import { LatencyGapLabel } from "./gap-label";
import { differingResponseProperties } from "./gaps";
import "./phase-comparison.css";

export function PhaseComparison({ regions }: { regions: RegionFigures[] }): JSX.Element | null {
  const longestMs = Math.max(...regions.map(({ phases }) => total(phases)));
  if (regions.length < 2 || longestMs === 0) return null;

  const slowestFirst = regions.toSorted((a, b) => (b.p50 ?? 0) - (a.p50 ?? 0));

  return (
    <Card title="Regions side by side" aside={<PhaseLegend />}>
      <ul class="phase-comparison">
        {slowestFirst.map((stats) => (
          <RegionRow
            key={stats.region}
            stats={stats}
            scale={longestMs}
            properties={differingResponseProperties(stats, regions)}
          />
        ))}
      </ul>
      <p class="hint">Medians of the successful checks in the selected period, slowest first.</p>
    </Card>
  );
}

interface RegionRowProps {
  stats: RegionFigures;
  /** The duration of a full-width bar, in milliseconds. */
  scale: number;
  properties: string[];
}

const RegionRow = ({
  stats: { region, p50, phases, gap },
  scale,
  properties,
}: RegionRowProps): JSX.Element => (
  <li>
    <b>{region}</b>
    <span class="median">{exactMillis(p50) || "–"}</span>
    {typeof p50 === "number" ? (
      <PhaseBar phases={phases} scale={scale} />
    ) : (
      <p>No successful checks</p>
    )}
    {properties.length > 0 && <small>Latest: {properties.join(", ")}</small>}
    {gap && (
      <p>
        <LatencyGapLabel gap={gap} /> {gap.summary}
      </p>
    )}
  </li>
);
