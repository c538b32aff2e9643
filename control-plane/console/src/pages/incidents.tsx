// Incidents, open ones first, then by day.
import type { JSX } from "preact";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { Incident } from "../api/types";
import { incidentState } from "../incident";
import { Differences, useDifferences } from "../parts/differences";
import { Tabs } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page } from "../parts/page";
import { RegionLink } from "../parts/region-link";
import { Time } from "../parts/time";
import { href, narrow, query } from "../routes";
import { lasted } from "../time";

const STATES = [["", "All"], ["unresolved", "Open"], ["resolved", "Resolved"]] as const;
const SUBJECTS = [["", "Everything"], ["monitor", "Monitors"], ["agent", "Agents"], ["region", "Regions"], ["latency", "Latency"], ["objective", "Objectives"], ["database", "Database"], ["channel", "Channels"], ["secret", "Secrets"]] as const;

/** Unusual latency opens no incident unless a route asks, so the page also shows this many differences. */
const DIFFERENCES = 3;

const dayOf = (incident: Incident): string =>
  incident.resolved_at ? new Date(incident.started_at).toLocaleDateString(undefined, { dateStyle: "full" }) : "Open";

export function Incidents(): JSX.Element {
  const state = query.value.get("state") ?? "";
  const subject = query.value.get("subject") ?? "";
  const monitor = query.value.get("monitor") ?? "";
  const cursor = query.value.get("cursor") ?? "";
  const asked = Object.fromEntries(Object.entries({ state, subject, monitor, cursor }).filter(([, value]) => value));
  const { data, error } = useLoad("/incidents", { query: { ...asked, limit: 60 } }, 5);
  const differences = useDifferences({ monitor: query.value.get("monitor") || undefined });
  const days = Map.groupBy(data?.items ?? [], dayOf);
  const open = days.get("Open");
  days.delete("Open");
  return (
    <Page title="Incidents">
      <Differences loaded={differences} most={DIFFERENCES} />
      <div class="filter">
        <Tabs label="State" value={state} options={STATES} choose={(word) => narrow({ state: word, cursor: null })} />
        <Tabs label="About" value={subject} options={SUBJECTS} choose={(word) => narrow({ subject: word, cursor: null })} />
      </div>
      {open && <Day title="Open" incidents={open} />}
      {[...days].map(([day, incidents]) => <Day key={day} title={day} incidents={incidents} />)}
      {(!data || data.items.length === 0) && <Nothing error={error} loaded={data !== undefined}>There is no incident.</Nothing>}
      {data?.next_cursor && <p><a class="button" href={href(`/incidents?${new URLSearchParams({ ...asked, cursor: data.next_cursor })}`)}>Older</a></p>}
    </Page>
  );
}

const Day = ({ title, incidents }: { title: string; incidents: Incident[] }): JSX.Element => (
  <Card title={title}>
    <ul class="lines">
      {incidents.map((incident) => (
        <li key={incident.id} class={incident.subject.kind === "latency" ? "beside" : undefined}>
          <a href={href(`/incidents/${incident.id}`)}>
            <Time at={incident.started_at} now={now()} />
            <Glyph state={incidentState(incident)} label />
            <span class="grow">{incident.summary}</span>
            <small class="wide">{incident.notified ? "" : "nobody was notified"}</small>
            <span>{lasted(incident, now())}</span>
          </a>
          {incident.subject.kind === "latency" && <RegionLink incident={incident} class="button small" />}
        </li>
      ))}
    </ul>
  </Card>
);
