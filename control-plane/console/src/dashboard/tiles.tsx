// Large figures: the monitors by state, and a tile for each region.
import type { JSX } from "preact";
import type { BoardCounts } from "../api/types";
import { Since } from "../regions/differences";
import { Glyph } from "../parts/glyph";
import { narrow, regionHref } from "../routes";
import { ORDER, STATE, type State, UNCONFIRMED } from "../words";
import { countsByState } from "./counts";
import type { RegionSummary } from "./region-summary";
import "./tiles.css";

/** More regions get a row of their own, and then smaller tiles. */
const BESIDE_FIGURES = 4;
const LARGE_TILES = 12;

interface FiguresProps {
  counts: BoardCounts | undefined;
  /** The state that the list shows. */
  only: State | "";
}

/** Each figure also filters the list. */
export const StateFigures = ({ counts, only }: FiguresProps): JSX.Element => (
  // biome-ignore lint/a11y/useSemanticElements: a fieldset is for the fields of a form.
  <div class="state-figures" role="group" aria-label="Status">
    {ORDER.map((state) => {
      const count = counts && countsByState(counts)[state];
      return (
        <button
          key={state}
          type="button"
          class={`stat ${count ? state : "zero"}`}
          aria-pressed={only === state}
          title={state === "failing" ? UNCONFIRMED : undefined}
          onClick={() => narrow({ state: only === state ? null : state })}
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

export const RegionTiles = ({ regions }: { regions: RegionSummary[] }): JSX.Element => (
  <ul
    class={`region-tiles ${regions.length > LARGE_TILES ? "many" : regions.length > BESIDE_FIGURES ? "several" : "few"}`}
    aria-label="Regions"
  >
    {regions.map(({ name, state, headline, detail, since }) => (
      <li key={name}>
        <a class={`stat ${state}`} href={regionHref(name)}>
          <span>
            <Glyph state={state} /> {name}
          </span>{" "}
          <b>{headline}</b> <small>{since ? <Since at={since} /> : detail}</small>
        </a>
      </li>
    ))}
  </ul>
);
