// "Why was I not notified?": how a monitor stood at a time, and who was notified then.
import type { JSX } from "preact";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { MomentExplanation } from "../api/types";
import { Badge, Glyph, outcomeState, toState } from "../parts/glyph";
import { Notified } from "../parts/notified";
import { Card, Nothing, Page, Scrolls } from "../parts/page";
import { localiseTimes } from "../local-times";
import { When } from "../parts/when";
import { EachVote, VoteGlyphs } from "../parts/votes";
import { href } from "../routes";
import { clock, full, fullWithSeconds } from "../time";
import { reasonLabel } from "../words";
import "../incidents/headline.css";

const STEPS = [["10m earlier", -600_000], ["1m earlier", -60_000], ["1m later", 60_000], ["10m later", 600_000]] as const;

export const momentOf = (id: string, at: number): string => `/monitors/${id}/at/${new Date(at).toISOString()}`;

export function MomentPage({ id, time }: { id: string; time: string }): JSX.Element {
  const at = Date.parse(decodeURIComponent(time));
  const isTime = !Number.isNaN(at);
  const { data, error } = useLoad("/monitors/{id}/explain", isTime ? { path: { id }, query: { at: new Date(at).toISOString() } } : null);
  const name = data?.monitor.name ?? "Monitor";
  const steps = STEPS.filter(([, by]) => at + by <= now());
  return (
    <Page title={isTime ? fullWithSeconds(at) : "Invalid time"} under={[name, `/monitors/${id}`]} badge={data?.vote && <Badge state={toState(data.vote.verdict)} />}
      actions={<When at={at} choose={momentOf.bind(null, id)} />}>
      <p class="filter">{isTime && steps.map(([text, by]) => <a key={by} class="button small" href={href(momentOf(id, at + by))}>{text}</a>)}</p>
      {data ? <Moment data={data} /> : <Nothing error={isTime ? error : "The URL does not contain a valid time. Choose a time above."} loaded={false}> </Nothing>}
    </Page>
  );
}

function Moment({ data }: { data: MomentExplanation }): JSX.Element {
  const { vote, hold, incident } = data;
  return (
    <>
      <div class={`headline ${toState(vote?.verdict ?? "unknown")}`}>
        <div class="grow">
          <p>{localiseTimes(data.summary)}</p>
          <ul class="facts">
            {incident && <li><a href={href(`/incidents/${incident.id}`)}>{localiseTimes(incident.summary)}</a></li>}
            {hold && <li>{hold.kind === "silence" ? "silenced" : "in maintenance"} until {full(hold.until)}: {hold.name}</li>}
            {data.not_asked.map((one) => <li key={one.at + one.region}>{clock(one.at)} {one.region}: no confirmation checks, because {one.why}</li>)}
          </ul>
        </div>
      </div>
      <Card title="Status by region" aside={vote && <span class="hint"><VoteGlyphs vote={vote} /> {vote.down} down, {vote.needed} needed for quorum</span>}>
        {vote ? <EachVote vote={vote} /> : <Nothing loaded>The monitor was not being checked at this time.</Nothing>}
      </Card>
      <div class={incident ? "two" : undefined}>
        <Known data={data} />
        {incident && <Notified deliveries={data.deliveries} intents={data.intents} began={Date.parse(incident.started_at)} />}
      </div>
    </>
  );
}

/** The checks that were known, and what is not known any more. */
const Known = ({ data }: { data: MomentExplanation }): JSX.Element => (
  <Card title="Preceding checks">
    {data.checks.length > 0 ? (
      <Scrolls label="Checks">
        <table>
          <thead><tr><th>Time</th><th>Region</th><th>Result</th><th>Received</th></tr></thead>
          <tbody>
            {data.checks.map((check) => (
              <tr key={`${check.region}${check.due_at}${check.burst_index}`}>
                <td>{clock(check.started_at)}</td>
                <td>{check.region}</td>
                <td title={check.message ?? ""}><Glyph state={outcomeState(check.outcome)} label /> {reasonLabel(check.reason) || "OK"}</td>
                <td>{clock(check.received_at)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scrolls>
    ) : <Nothing loaded>No check results are stored for this time.</Nothing>}
    {data.unknown.map((sentence) => <p class="hint" key={sentence}>{localiseTimes(sentence)}</p>)}
    {data.rebuilt_from.length > 0 && (
      <details>
        <summary>Data sources</summary>
        <ul>{data.rebuilt_from.map((part) => <li class="hint" key={part}>{part}</li>)}</ul>
      </details>
    )}
  </Card>
);
