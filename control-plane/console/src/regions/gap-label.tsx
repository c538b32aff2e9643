// The extra time that a region takes, such as "+480 ms waiting".
import type { JSX } from "preact";
import type { RegionGap } from "../api/types";
import { millis } from "../time";
import { isActionable } from "./gaps";

interface GapLabelProps {
  gap: RegionGap;
  /** Shows only the number, for very narrow columns. */
  isAbbreviated?: boolean;
}

export const GapLabel = ({ gap, isAbbreviated }: GapLabelProps): JSX.Element => (
  <span class={isActionable(gap) ? "region-gap actionable" : "region-gap"} title={gap.summary}>
    {isAbbreviated ? `+${millis(gap.extra).replace(" ms", "")}` : gap.label}
  </span>
);
