// One incident: its actions, what each region saw, its decisions, and its notifications.
import type { JSX } from "preact";
import { answer, api, byId } from "../api/client";
import { useLoad } from "../api/load";
import { incidentBadge, incidentState, isOfJob } from "../incidents/summary";
import { Decisions } from "../incidents/timeline";
import { Flapping } from "../incidents/flapping";
import { Headline } from "../incidents/headline";
import { Lanes } from "../incidents/region-timeline";
import { Notes } from "../incidents/notes";
import { OnCall } from "../incidents/on-call";
import { Evidence } from "../incidents/evidence";
import { Action } from "../parts/form";
import { Badge } from "../parts/glyph";
import { IncidentPost } from "../status-pages/incident-post";
import { JobEvidence } from "../monitors/heartbeat-pings";
import { Notified } from "../parts/notified";
import { Nothing, Page } from "../parts/page";
import { IncidentPaths } from "../monitors/traceroute";
import { save } from "../save";
import { subjectName } from "../words";

const REFRESH_SECONDS = 5;

export function IncidentPage({ id }: { id: string }): JSX.Element {
  const explained = useLoad("/incidents/{id}/explain", { path: { id } }, REFRESH_SECONDS);
  const lanes = useLoad("/incidents/{id}/lanes", { path: { id } }, REFRESH_SECONDS);
  const next = useLoad("/incidents/{id}/follow-ups", { path: { id } }, REFRESH_SECONDS);
  const { data, error } = explained;
  if (!data) return <Page title="Incident" under={["Incidents", "/incidents"]}><Nothing error={error} loaded={false}> </Nothing></Page>;
  const { incident, decisions } = data;
  const began = Date.parse(incident.started_at);
  const reload = (): void => {
    for (const part of [explained, lanes, next]) part.reload();
  };
  const postMortem = async (): Promise<void> => {
    const body = await answer(api.GET("/incidents/{id}/post-mortem", { ...byId(id), parseAs: "text", headers: { Accept: "text/markdown" } }));
    save(`post-mortem-${incident.subject.name}.md`, body);
  };
  const flapping = incident.flapping && <Flapping incident={incident} flapping={incident.flapping} reload={reload} />;
  const isUpAgain = Boolean(incident.flapping?.resolves_at);
  return (
    <Page title={subjectName(incident.subject)} under={["Incidents", "/incidents"]}
      badge={<Badge state={incidentState(incident)}>{incidentBadge(incident)}</Badge>}
      actions={<Action act={postMortem}>Post-mortem</Action>}>
      <Headline incident={incident} lead={data.group?.lead} />
      {isUpAgain && flapping}
      <OnCall incident={incident} next={next} reload={reload} />
      {!isUpAgain && flapping}
      {isOfJob(incident) ? <JobEvidence incident={incident} /> : <Evidence id={id} isOver={incident.state === "resolved"} />}
      {lanes.data && lanes.data.regions.length > 0 && <Lanes lanes={lanes.data} began={began} />}
      <IncidentPaths id={id} />
      <div class="two">
        <Decisions decisions={decisions} />
        <div>
          <Notified deliveries={data.deliveries} intents={data.intents} began={began} />
          <Notes id={id} team={incident.team} />
        </div>
      </div>
      {incident.subject.kind === "monitor" && <IncidentPost incident={incident} />}
    </Page>
  );
}
