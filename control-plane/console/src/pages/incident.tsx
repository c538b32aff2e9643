// One incident: what each region saw, why it was decided so, and who was notified.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import { may } from "../api/me";
import type { ExplainedDecision, IncidentLanes } from "../api/types";
import { incidentBadge, incidentState } from "../incident";
import { Evidence } from "../parts/evidence";
import { Action, Tabs } from "../parts/form";
import { Badge } from "../parts/glyph";
import { IncidentPost } from "../parts/incident-post";
import { States } from "../parts/lanes";
import { Notified } from "../parts/notified";
import { Card, Nothing, Page } from "../parts/page";
import { IncidentPaths } from "../parts/paths";
import { RegionLink } from "../parts/region-link";
import { Time } from "../parts/time";
import { Votes } from "../parts/votes";
import { href } from "../routes";
import { save } from "../save";
import { clock, full } from "../time";
import { EVENT, subjectName } from "../words";

export function IncidentPage({ id }: { id: string }): JSX.Element {
  const { data, error, reload } = useLoad("/incidents/{id}/explain", { path: { id } }, 5);
  const lanes = useLoad("/incidents/{id}/lanes", { path: { id } }, 5).data;
  if (!data) return <Page title="Incident" under={["Incidents", "/incidents"]}><Nothing error={error} loaded={false}> </Nothing></Page>;
  const { incident, decisions } = data;
  const isOver = incident.state === "resolved";
  const isSecret = incident.subject.kind === "secret";
  const acknowledge = async (): Promise<void> => {
    await api.POST("/incidents/{id}/acknowledge", byId(id));
    reload();
  };
  const postMortem = async (): Promise<void> => {
    const body = await answer(api.GET("/incidents/{id}/post-mortem", { ...byId(id), parseAs: "text", headers: { Accept: "text/markdown" } }));
    save(`post-mortem-${incident.subject.name}.md`, body);
  };
  return (
    <Page title={subjectName(incident.subject)} under={["Incidents", "/incidents"]}
      badge={<Badge state={incidentState(incident)}>{incidentBadge(incident)}</Badge>}
      actions={
        <>
          {incident.state === "open" && <Action needs="editor" by="a" class="button main" act={acknowledge}>Acknowledge</Action>}
          <Action act={postMortem}>Post-mortem</Action>
        </>
      }>
      <div class="standing">
        <p>{incident.summary.replace(/\.$/, "")}.</p>
        <ul class="facts">
          <li>began {full(incident.started_at)}</li>
          {incident.subject.kind === "monitor" && <li><a href={href(`/monitors/${incident.subject.id}`)}>Monitor</a></li>}
          {incident.subject.kind === "latency" && <li><RegionLink incident={incident} /></li>}
          {incident.subject.kind === "objective" && <li><a href={href(`/objectives?text=${encodeURIComponent(incident.subject.name)}`)}>Its budget</a></li>}
          {isSecret && <li><a href={href(`/secrets?text=${encodeURIComponent(`${incident.subject.name}:`)}`)}>Its secrets</a></li>}
          {incident.acknowledged_by && <li>acknowledged by {incident.acknowledged_by.name ?? incident.acknowledged_by.email ?? "somebody"}</li>}
          {incident.group && <li>one of several: {incident.group.summary}</li>}
        </ul>
      </div>
      {lanes && lanes.regions.length > 0 && (
        <Lanes lanes={lanes} began={Date.parse(incident.started_at)} />
      )}
      {incident.subject.kind === "monitor" && <IncidentPost incident={incident} />}
      <Evidence id={id} isOver={isOver} />
      <IncidentPaths id={id} />
      <div class="two">
        <Card title="Why">
          <ol class="decisions">
            {decisions.map((decision) => <Decision key={decision.number} decision={decision} />)}
          </ol>
        </Card>
        <div>
          <Notified deliveries={data.deliveries} intents={data.intents} began={Date.parse(incident.started_at)} />
          <Notes id={id} />
        </div>
      </div>
    </Page>
  );
}

const VIEWS = [["beginning", "Beginning"], ["whole", "Whole"]] as const;

/** The beginning tells how people came to hear of it, in seconds. */
function Lanes({ lanes, began }: { lanes: IncidentLanes; began: number }): JSX.Element {
  const [view, setView] = useState<"beginning" | "whole">("beginning");
  const first = lanes.marks.find((mark) => mark.kind === "notified") ?? lanes.marks[0];
  const known = first ? Date.parse(first.at) : began;
  const [from, to] = [Date.parse(lanes.from), Date.parse(lanes.to)];
  const shown = view === "whole" ? { from, to } : { from: Math.max(from, began - 30_000), to: Math.min(to, known + (known - began) / 2 + 30_000) };
  return (
    <Card title="What each region saw" aside={<Tabs label="Time" value={view} options={VIEWS} choose={setView} />}>
      <States lanes={lanes} began={began} from={shown.from} to={shown.to} />
    </Card>
  );
}

const Decision = ({ decision }: { decision: ExplainedDecision }): JSX.Element => (
  <li>
    <time dateTime={decision.at} title={full(decision.at)}>{clock(decision.at)}</time>
    <b>{EVENT[decision.kind] ?? decision.kind}</b>
    <div>
      {decision.summary}
      {decision.vote && <Votes vote={decision.vote} />}
      <small>{decision.reasons.join("; ")}</small>
    </div>
  </li>
);

function Notes({ id }: { id: string }): JSX.Element {
  const { data, reload } = useLoad("/incidents/{id}/comments", { path: { id } }, 10);
  const [text, setText] = useState("");
  const add = async (): Promise<void> => {
    await api.POST("/incidents/{id}/comments", { ...byId(id), body: { text } });
    setText("");
    reload();
  };
  return (
    <Card title="Notes">
      <ul class="notes">
        {data?.items.map((note) => (
          <li key={note.number}><small>{note.author.email ?? "somebody"} <Time at={note.at} now={now()} /></small><p>{note.text}</p></li>
        ))}
      </ul>
      {may("editor") ? (
        <div class="inline">
          <textarea rows={2} aria-label="Note" placeholder="Write what you know" value={text} onInput={(event) => setText(event.currentTarget.value)} />
          <Action act={add} disabled={text.trim() === ""}>Add</Action>
        </div>
      ) : data?.items.length === 0 && <p class="hint">There are no notes.</p>}
    </Card>
  );
}
