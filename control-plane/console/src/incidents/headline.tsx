// What is wrong, since when, and where to read more.
import type { JSX } from "preact";
import { now } from "../api/client";
import type { Incident } from "../api/types";
import { acknowledger, incidentState } from "../incident";
import { RegionLink } from "../parts/region-link";
import { href } from "../routes";
import { full, lasted } from "../time";
import "./headline.css";

function SubjectLink({ incident }: { incident: Incident }): JSX.Element | null {
  const { kind, id, name } = incident.subject;
  if (kind === "latency") return <li><RegionLink incident={incident} /></li>;
  const places: Record<string, [string, string]> = {
    monitor: ["Monitor", `/monitors/${id}`],
    objective: ["Its budget", `/objectives?text=${encodeURIComponent(name)}`],
    secret: ["Its secrets", `/secrets?text=${encodeURIComponent(`${name}:`)}`],
    region: ["Region", `/regions/${encodeURIComponent(name)}`],
    agent: ["Agents", "/regions?view=agents"],
    channel: ["Channel", `/notifications#${id}`],
  };
  const [text, address] = places[kind] ?? [];
  return address ? <li><a href={href(address)}>{text}</a></li> : null;
}

interface HeadlineProps {
  incident: Incident;
  /** The incident that the notifications of its group name. */
  lead?: { id: string; name: string };
}

export function Headline({ incident, lead }: HeadlineProps): JSX.Element {
  const { group, resolved_at } = incident;
  return (
    <div class={`headline ${incidentState(incident)}`}>
      <div class="grow">
        <p>{incident.summary.replace(/\.$/, "")}.</p>
        <ul class="facts">
          <li>Began {full(incident.started_at)}</li>
          {resolved_at && <li>Ended {full(incident.recovered_at ?? resolved_at)}</li>}
          {resolved_at && incident.acknowledged_by && <li>Acknowledged by {acknowledger(incident)}</li>}
          <SubjectLink incident={incident} />
          {group && <li><a href={href(`/incidents?group=${group.id}`)}>In a group: {group.summary}</a></li>}
          {group?.state === "open" && lead && lead.id !== incident.id && (
            <li><a href={href(`/incidents/${lead.id}`)}>Acknowledge or silence the whole group</a></li>
          )}
        </ul>
      </div>
      <p class="lasted"><b class="number">{lasted(incident, now())}</b> {resolved_at ? (incident.recovered_at ? "until it recovered" : "in all") : "so far"}</p>
    </div>
  );
}
