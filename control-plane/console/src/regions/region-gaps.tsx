// Lists the monitors for which a region is consistently slower than distance explains.
import type { JSX } from "preact";
import { titleOf } from "../api/board";
import type { MonitorComparison, RegionDifference, RegionGap } from "../api/types";
import { monitorHref } from "../routes";
import { plural } from "../time";
import { isGapHighlighted } from "./gaps";
import { gradeRegion } from "./grading";

const MAX_GAPS_SHOWN = 5;

interface MonitorGap {
  id: string;
  name: string;
  gap: RegionGap;
}

/**
 * Returns the gaps that the comparison table highlights, largest first. Monitors that are already
 * listed in `differences` are left out.
 */
export function listRegionGaps(
  monitors: MonitorComparison[],
  region: string,
  differences: RegionDifference[],
): MonitorGap[] {
  const listedIds = new Set(differences.flatMap((item) => item.monitors.map(({ id }) => id)));
  const gaps: MonitorGap[] = [];
  for (const { monitor_id: id, monitor: name, regions } of monitors) {
    const stats = regions.find((candidate) => candidate.region === region);
    if (!stats?.gap || listedIds.has(id)) continue;

    if (isGapHighlighted(stats.gap) || gradeRegion(stats, regions, "p50").grade !== "usual") {
      gaps.push({ id, name, gap: stats.gap });
    }
  }
  return gaps.sort((a, b) => b.gap.extra - a.gap.extra);
}

export const RegionGaps = ({
  region,
  gaps,
}: {
  region: string;
  gaps: MonitorGap[];
}): JSX.Element => (
  <div class="standing">
    <p>
      In the last 24 hours, this region was slower than others for {plural(gaps.length, "monitor")}.
    </p>
    {gaps.slice(0, MAX_GAPS_SHOWN).map(({ id, name, gap }) => (
      <p key={id} class="difference">
        <a href={monitorHref(id, { focus: region })}>{titleOf(id, name)}</a>: {gap.summary}
      </p>
    ))}
  </div>
);
