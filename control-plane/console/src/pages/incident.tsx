// One incident: its actions, what each region saw, its decisions, and its notifications.
import type { JSX } from "preact";
import { live } from "../api/board";
import { answer, api, byId } from "../api/client";
import { useLoad } from "../api/load";
import { incidentBadge, incidentState, isHeartbeatIncident } from "../incidents/summary";
import { IncidentTimeline } from "../incidents/timeline";
import { FlappingNotice } from "../incidents/flapping";
import { IncidentHeadline } from "../incidents/headline";
import { MonitorIncidentBanner } from "../incidents/monitor-banner";
import { RegionTimeline } from "../incidents/region-timeline";
import { IncidentNotes } from "../incidents/notes";
import { OnCallPanel } from "../incidents/on-call";
import { IncidentEvidence } from "../incidents/evidence";
import { Action } from "../parts/form";
import { Badge } from "../parts/glyph";
import { IncidentPost } from "../status-pages/incident-post";
import { IncidentPings } from "../monitors/heartbeat-pings";
import { Notified } from "../parts/notified";
import { Nothing, Page } from "../parts/page";
import { IncidentTraceroutes } from "../monitors/traceroute";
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
  const flapping = incident.flapping && <FlappingNotice incident={incident} flapping={incident.flapping} reload={reload} />;
  const isUpAgain = Boolean(incident.flapping?.resolves_at);
  return (
    <Page title={subjectName(incident.subject)} under={["Incidents", "/incidents"]}
      badge={<Badge state={incidentState(incident)}>{incidentBadge(incident)}</Badge>}
      actions={<Action act={postMortem}>Post-mortem</Action>}>
      {incident.resolved_at && incident.subject.kind === "monitor" && live.value?.items.has(incident.subject.id) && <MonitorIncidentBanner id={incident.subject.id} />}
      <IncidentHeadline incident={incident} primaryIncident={data.group?.lead} />
      {isUpAgain && flapping}
      <OnCallPanel incident={incident} followUps={next} reload={reload} />
      {!isUpAgain && flapping}
      {isHeartbeatIncident(incident) ? <IncidentPings incident={incident} /> : <IncidentEvidence id={id} isResolved={incident.state === "resolved"} />}
      {lanes.data && lanes.data.regions.length > 0 && <RegionTimeline lanes={lanes.data} startedAt={began} />}
      <IncidentTraceroutes id={id} />
      <div class="two">
        <IncidentTimeline decisions={decisions} />
        <div>
          <Notified deliveries={data.deliveries} intents={data.intents} began={began} />
          <IncidentNotes id={id} team={incident.team} />
        </div>
      </div>
      {incident.subject.kind === "monitor" && <IncidentPost incident={incident} />}
    </Page>
  );
}
