// Incidents, open ones first, then by day.
import type { JSX } from "preact";
import { useContext, useLayoutEffect, useState } from "preact/hooks";
import { live } from "../api/board";
import { now } from "../api/client";
import { OpenIncidents } from "../api/incidents";
import { useLoad } from "../api/load";
import type { Incident, RegionDifference } from "../api/types";
import { attention, incidentBadge, incidentState } from "../incident";
import { Differences, useDifferences } from "../parts/differences";
import { Tabs } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page } from "../parts/page";
import { RegionLink } from "../parts/region-link";
import { href, narrow, query } from "../routes";
import { clock, date, lasted, plural, stamp } from "../time";
import { subjectName } from "../words";
import "./incidents.css";

const STATES = [["", "All"], ["unresolved", "Open"], ["resolved", "Resolved"]] as const;
const SUBJECTS = [["", "Everything"], ["monitor", "Monitors"], ["agent", "Agents"], ["region", "Regions"], ["latency", "Latency"], ["objective", "SLOs"], ["database", "Database"], ["channel", "Channels"], ["secret", "Secrets"]] as const;

/** Unusual latency opens no incident unless a route asks, so the page also shows this many differences. */
const DIFFERENCES = 3;

const dayOf = (incident: Incident): string =>
  incident.resolved_at ? date(incident.started_at) : "Open";

export function Incidents(): JSX.Element {
  const state = query.value.get("state") ?? "";
  const subject = query.value.get("subject") ?? "";
  const monitor = query.value.get("monitor") ?? "";
  const group = query.value.get("group") ?? "";
  const label = query.value.get("label") ?? "";
  const cursor = query.value.get("cursor") ?? "";
  const asked = Object.fromEntries(Object.entries({ state, subject, monitor, group, label, cursor }).filter(([, value]) => value));
  const { data, error } = useLoad("/incidents", { query: { ...asked, limit: 60 } }, 5);
  const differences = useDifferences({ monitor: monitor || undefined, label: label || undefined });
  // An incident that has long been open may be behind the first page.
  const isWhole = !(state || subject || monitor || group || label || cursor);
  const allOpen = useContext(OpenIncidents).data?.items;
  // An outage that is found late has a newer id than its time.
  const days = Map.groupBy((data?.items ?? []).toSorted((a, b) => Date.parse(b.started_at) - Date.parse(a.started_at)), dayOf);
  const listed = new Set(data?.items.map((incident) => incident.id));
  const open = [...(days.get("Open") ?? []), ...(isWhole && data ? (allOpen ?? []).filter((incident) => !listed.has(incident.id)) : [])];
  days.delete("Open");
  // An open incident of latency already says what is slow in its region.
  const isListed = ({ kind, region }: RegionDifference): boolean => kind === "slow" && open.some(({ subject }) => subject.kind === "latency" && subject.name === region);
  const further = differences.data && { ...differences.data, items: differences.data.items.filter((one) => !isListed(one)) };
  const noMatch = data?.next_cursor ? "No matches so far. Choose Older to continue the search." : "No incidents match these filters.";
  const emptyMessage = label ? noMatch : "There is no incident.";
  return (
    <Page title="Incidents">
      <div class="filter incident-filter">
        <Tabs label="State" value={state} options={STATES} choose={(word) => narrow({ state: word, cursor: null })} />
        <Tabs label="About" value={subject} options={SUBJECTS} choose={(word) => narrow({ subject: word, cursor: null })} />
        <LabelFilter value={label} />
        {(monitor || group) && <a class="button" href={href("/incidents")}>Only one {group ? "group" : "monitor"}. Show all</a>}
      </div>
      {open.length > 0 && (
        <Card title="Open" class="incident-list" aside={<small>{plural(open.length, "incident")}</small>}><Lines incidents={open} /></Card>
      )}
      {open.length === 0 && days.size > 0 && allOpen && isWhole && <p class="all-clear"><Glyph state="up" /> No incident is open.</p>}
      <Differences loaded={{ ...differences, data: further }} most={DIFFERENCES} />
      {days.size > 0 && (
        <Card title="Resolved" class="incident-list">
          {[...days].map(([day, incidents]) => <div key={day} class="day"><h3>{day}</h3><Lines incidents={incidents} /></div>)}
        </Card>
      )}
      {(!data || data.items.length === 0) && <Nothing error={error} loaded={data !== undefined}>{emptyMessage}</Nothing>}
      {data?.next_cursor && <p><a class="button" href={href(`/incidents?${new URLSearchParams({ ...asked, cursor: data.next_cursor })}`)}>Older</a></p>}
    </Page>
  );
}

/** Applies the filter on Enter or blur, because a partly typed label would search the whole history and match nothing. */
function LabelFilter({ value }: { value: string }): JSX.Element {
  const [draft, setDraft] = useState(value);
  useLayoutEffect(() => setDraft(value), [value]);
  const apply = (text: string): void => narrow({ label: text.trim(), cursor: null });
  const edit = (text: string): void => {
    setDraft(text);
    if (!text) apply(text);
  };
  return (
    <input id="filter" type="search" aria-label="Filter by label" placeholder="Label, e.g. team:shop" value={draft}
      onInput={(event) => edit(event.currentTarget.value)} onChange={(event) => apply(event.currentTarget.value)} />
  );
}

const Lines = ({ incidents }: { incidents: Incident[] }): JSX.Element => (
  <ul class="lines">
    {incidents.map((incident) => (
      <li key={incident.id} class={incident.resolved_at ? undefined : `is-open ${incidentState(incident)}`}>
        <a href={href(`/incidents/${incident.id}`)}>
          <span class="mark"><Glyph state={incidentState(incident)} label /></span>
          <span class="what">
            <b>{subjectName(incident.subject)}</b> {incidentBadge(incident) !== "Resolved" && <em>{incidentBadge(incident)}</em>}
            <span class="message">{incident.summary}</span>
            {incident.group && <small class="message">In a group: {incident.group.summary}</small>}
          </span>
          <small class="handling">{attention(incident, live.value?.items.get(incident.subject.id)?.held_until).join(" · ")}</small>
          <span class="number">
            <b>{lasted(incident, now())}</b>
            <small class="message">{incident.resolved_at ? `from ${clock(incident.started_at)}` : `since ${stamp(incident.started_at, now())}`}</small>
          </span>
        </a>
        {incident.subject.kind === "latency" && <RegionLink incident={incident} class="button small" />}
      </li>
    ))}
  </ul>
);
