// Every decision about an incident, in order. The quorum is stated once, and again only if it changes.
import type { JSX } from "preact";
import type { ExplainedDecision } from "../api/types";
import { otherReasons } from "./summary";
import { Card } from "../parts/page";
import { VoteGlyphs } from "../parts/votes";
import { clock, date, fullWithSeconds, plural } from "../time";
import { EVENT } from "../words";
import "./timeline.css";

const BY_PEOPLE: Record<string, string> = {
  acknowledged: "Acknowledged",
  unacknowledged: "Unacknowledged",
  comment: "Note",
};

const title = ({ kind, flapping_until }: ExplainedDecision): string =>
  flapping_until
    ? "Flapping"
    : (EVENT[kind] ?? BY_PEOPLE[kind] ?? kind.replace(/^./, (letter) => letter.toUpperCase()));

const quorum = (decision?: ExplainedDecision): string =>
  decision?.vote && decision.vote.seats > 1
    ? `Quorum: ${decision.vote.needed} of ${plural(decision.vote.seats, "region")}`
    : "";

function tone({ kind, vote }: ExplainedDecision): string {
  if (kind in BY_PEOPLE) return "person";
  if (!vote) return "";
  return vote.verdict === "up" && vote.down + vote.degraded > 0 ? "degraded" : vote.verdict;
}

export function Decisions({ decisions }: { decisions: ExplainedDecision[] }): JSX.Element {
  const votes = decisions.filter((decision) => decision.vote);
  return (
    <Card title="Timeline" aside={<small>{quorum(votes[0])}</small>}>
      <ol class="decisions">
        {decisions.map((decision, place) => {
          const [before, voted] = [decisions[place - 1], votes[votes.indexOf(decision) - 1]];
          const changed = voted && quorum(voted) !== quorum(decision) ? [quorum(decision)] : [];
          return (
            <li key={decision.number} class={tone(decision)}>
              <time dateTime={decision.at} title={fullWithSeconds(decision.at)}>
                {clock(decision.at)}
                {before && date(before.at) !== date(decision.at) && (
                  <small>{date(decision.at)}</small>
                )}
              </time>
              <div>
                <h3>
                  {title(decision)}{" "}
                  {decision.vote && decision.vote.seats > 1 && <VoteGlyphs vote={decision.vote} />}
                </h3>
                <p>{decision.summary}</p>
                {[...changed, ...otherReasons(decision)].map((why) => (
                  <small key={why}>{why}</small>
                ))}
              </div>
            </li>
          );
        })}
      </ol>
    </Card>
  );
}
