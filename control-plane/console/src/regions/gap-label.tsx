// Shows how much slower a region is than the fastest region, such as "+480 ms waiting".
import type { JSX } from "preact";
import type { RegionGap } from "../api/types";
import { millis } from "../time";
import { isGapHighlighted } from "./gaps";

interface LatencyGapLabelProps {
  gap: RegionGap;
  /** Shows only the number, for very narrow columns. */
  isAbbreviated?: boolean;
}

export const LatencyGapLabel = ({ gap, isAbbreviated }: LatencyGapLabelProps): JSX.Element => (
  <span class={isGapHighlighted(gap) ? "region-gap actionable" : "region-gap"} title={gap.summary}>
    {isAbbreviated ? `+${millis(gap.extra).replace(" ms", "")}` : gap.label}
  </span>
);
