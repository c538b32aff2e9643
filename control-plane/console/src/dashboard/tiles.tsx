// The dashboard's summary tiles: monitor counts by status, and the health of each region.
import type { JSX } from "preact";
import type { BoardCounts } from "../api/types";
import { SinceTime } from "../regions/differences";
import { Glyph } from "../parts/glyph";
import { narrow, regionHref } from "../routes";
import { ORDER, STATE, type State, UNCONFIRMED } from "../words";
import { countsByState } from "./counts";
import type { RegionSummary } from "./region-summary";
import "./tiles.css";

/** With more regions than this, the region tiles move to their own row. */
const MAX_INLINE_REGION_TILES = 4;
const MAX_LARGE_REGION_TILES = 12;

interface StatusCountsProps {
  counts: BoardCounts | undefined;
  /** The active status filter, or an empty string for none. */
  selectedState: State | "";
}

/** Clicking a count filters the monitor list by that status. */
export const StatusCounts = ({ counts, selectedState }: StatusCountsProps): JSX.Element => (
  // biome-ignore lint/a11y/useSemanticElements: a fieldset is for the fields of a form.
  <div class="state-figures" role="group" aria-label="Status">
    {ORDER.map((state) => {
      const count = counts && countsByState(counts)[state];
      return (
        <button
          key={state}
          type="button"
          class={`stat ${count ? state : "zero"}`}
          aria-pressed={selectedState === state}
          title={state === "failing" ? UNCONFIRMED : undefined}
          onClick={() => narrow({ state: selectedState === state ? null : state })}
        >
          <span>
            <Glyph state={state} /> {STATE[state]}
          </span>{" "}
          <b>{count?.toLocaleString() ?? "–"}</b>
        </button>
      );
    })}
  </div>
);

function tileLayoutClass(regionCount: number): string {
  if (regionCount > MAX_LARGE_REGION_TILES) return "many";
  return regionCount > MAX_INLINE_REGION_TILES ? "several" : "few";
}

export const RegionTiles = ({ regions }: { regions: RegionSummary[] }): JSX.Element => (
  <ul class={`region-tiles ${tileLayoutClass(regions.length)}`} aria-label="Regions">
    {regions.map(({ name, state, headline, detail, since }) => (
      <li key={name}>
        <a class={`stat ${state}`} href={regionHref(name)}>
          <span>
            <Glyph state={state} /> {name}
          </span>{" "}
          <b>{headline}</b> <small>{since ? <SinceTime timestamp={since} /> : detail}</small>
        </a>
      </li>
    ))}
  </ul>
);
