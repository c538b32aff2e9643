// How the regions voted.
import type { JSX } from "preact";
import type { VoteCount } from "../api/types";
import { formatError } from "../errors";
import type { State } from "../words";
import { Badge, Glyph, toState } from "./glyph";
import "./votes.css";

const WORST: State[] = ["down", "degraded", "unknown", "up"];

/** One shape for each region, worst first, and a stroke after as many as the quorum needs. */
export function VoteGlyphs({ vote }: { vote: VoteCount }): JSX.Element {
  const states = vote.votes.map((one) => toState(one.state)).sort((a, b) => WORST.indexOf(a) - WORST.indexOf(b));
  return (
    <span class="votes" role="img" aria-label={vote.arithmetic} title={vote.arithmetic}>
      {states.map((state, place) => (
        <span key={place} class={place === vote.needed ? "after" : ""}><Glyph state={state} /></span>
      ))}
    </span>
  );
}

/** What each said, and why. */
export const EachVote = ({ vote }: { vote: VoteCount }): JSX.Element => (
  <ul class="each-vote">
    {vote.votes.map((one) => (
      <li key={one.region} class={toState(one.state)}>
        <h3>{one.region} <Badge state={toState(one.state)} /></h3>
        <p>{formatError(one.why)}</p>
        {one.message && <small class="message">{one.message}</small>}
      </li>
    ))}
  </ul>
);
