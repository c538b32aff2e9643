// Renders an incident's timeline. The header shows the quorum, which is the number of regions that
// must fail. A timeline entry repeats the quorum only if it has changed.
import type { JSX } from "preact";
import type { ExplainedDecision } from "../api/types";
import { localiseTimes } from "../local-times";
import { Card } from "../parts/page";
import { VoteGlyphs } from "../parts/votes";
import { clock, date, fullWithSeconds, plural } from "../time";
import { EVENT } from "../words";
import { formatDecisionReasons } from "./summary";
import "./timeline.css";

const USER_ACTION_LABELS: Record<string, string> = {
  acknowledged: "Acknowledged",
  unacknowledged: "Unacknowledged",
  comment: "Note",
};

const decisionTitle = ({ kind, flapping_until }: ExplainedDecision): string =>
  flapping_until
    ? "Flapping"
    : (EVENT[kind] ??
      USER_ACTION_LABELS[kind] ??
      kind.replace(/^./, (letter) => letter.toUpperCase()));

const describeQuorum = (decision?: ExplainedDecision): string =>
  decision?.vote && decision.vote.seats > 1
    ? `Quorum: ${decision.vote.needed} of ${plural(decision.vote.seats, "region")}`
    : "";

function decisionCssClass({ kind, vote }: ExplainedDecision): string {
  if (kind in USER_ACTION_LABELS) return "person";
  if (!vote) return "";
  return vote.verdict === "up" && vote.down + vote.degraded > 0 ? "degraded" : vote.verdict;
}

export function IncidentTimeline({ decisions }: { decisions: ExplainedDecision[] }): JSX.Element {
  const decisionsWithVotes = decisions.filter((decision) => decision.vote);
  return (
    <Card title="Timeline" aside={<small>{describeQuorum(decisionsWithVotes[0])}</small>}>
      <ol class="decisions">
        {decisions.map((decision, index) => {
          const previousDecision = decisions[index - 1];
          const previousVote = decisionsWithVotes[decisionsWithVotes.indexOf(decision) - 1];
          const quorumNotes =
            previousVote && describeQuorum(previousVote) !== describeQuorum(decision)
              ? [describeQuorum(decision)]
              : [];

          return (
            <li key={decision.number} class={decisionCssClass(decision)}>
              <time dateTime={decision.at} title={fullWithSeconds(decision.at)}>
                {clock(decision.at)}
                {previousDecision && date(previousDecision.at) !== date(decision.at) && (
                  <small>{date(decision.at)}</small>
                )}
              </time>
              <div>
                <h3>
                  {decisionTitle(decision)}{" "}
                  {decision.vote && decision.vote.seats > 1 && <VoteGlyphs vote={decision.vote} />}
                </h3>
                <p>{localiseTimes(decision.summary)}</p>
                {[...quorumNotes, ...formatDecisionReasons(decision)].map((reason) => (
                  <small key={reason}>{localiseTimes(reason)}</small>
                ))}
              </div>
            </li>
          );
        })}
      </ol>
    </Card>
  );
}
