// Incidents, open ones first, then by day.
import type { JSX } from "preact";
import { useContext } from "preact/hooks";
import { OpenIncidentsContext } from "../api/incidents";
import { useLoad } from "../api/load";
import type { Incident, RegionDifference } from "../api/types";
import { causeKey } from "../incidents/summary";
import { IncidentFilters, hasFilters } from "../incidents/filters";
import { incidentQuery, isRangeReversed } from "../incidents/query";
import { IncidentRows } from "../incidents/rows";
import { DifferenceList, useDifferences } from "../regions/differences";
import { isOutlier } from "../regions/gaps";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page } from "../parts/page";
import { useDebouncedValue } from "../parts/use-debounced-value";
import { changedHref, query } from "../routes";
import { date, utc } from "../time";
import "./incidents.css";

/** Unusual latency opens no incident unless a route asks, so the page also shows this many differences. */
const DIFFERENCES = 3;

const dayOf = (incident: Incident): string =>
  incident.resolved_at ? date(incident.started_at) : "Open";

export function Incidents(): JSX.Element {
  const typed = incidentQuery(query.value, utc.value);
  const filters = { ...typed, text: useDebouncedValue(typed.text ?? "") || undefined };
  const { monitor, group, label } = filters;
  const cursor = query.value.get("cursor") || undefined;
  const collapse = !monitor && !group;
  const isReversed = isRangeReversed(filters);
  const { data, error } = useLoad("/incidents", isReversed ? null : { query: { ...filters, cursor, collapse, limit: 60 } }, 5);
  const differences = useDifferences({ monitor, label });
  // An incident that has long been open may be behind the first page.
  const isWhole = !hasFilters() && !cursor;
  const allOpen = useContext(OpenIncidentsContext).data?.items;
  // An outage that is found late has a newer id than its time.
  const days = Map.groupBy((data?.items ?? []).toSorted((a, b) => Date.parse(b.started_at) - Date.parse(a.started_at)), dayOf);
  const listed = new Set(data?.items.map(causeKey));
  const open = [...(days.get("Open") ?? []), ...(isWhole && data ? (allOpen ?? []).filter((incident) => !listed.has(causeKey(incident))) : [])];
  days.delete("Open");
  // Failures always have an incident, and an open incident of latency already says what is slow in its region.
  const isListed = ({ kind, region }: RegionDifference): boolean =>
    kind === "failing" || (kind === "slow" && open.some(({ subject }) => subject.kind === "latency" && subject.name === region));
  const isHistorySearch = Boolean(filters.text || filters.since || filters.until);
  const further = differences.data && { ...differences.data, items: differences.data.items.filter((one) => !isListed(one) && !isOutlier(one)) };
  const noMatch = data?.next_cursor ? "No matches so far. Select Older to search further back." : "No incidents match these filters.";
  const emptyMessage = isWhole ? "No incidents yet." : noMatch;
  return (
    <Page title="Incidents">
      <IncidentFilters />
      {isReversed && <p class="refusal" role="alert">The end date must not be before the start date.</p>}
      {open.length > 0 && (
        <Card title="Open" class="incident-list"><IncidentRows isCollapsed={collapse} incidents={open} /></Card>
      )}
      {open.length === 0 && days.size > 0 && allOpen && isWhole && <p class="all-clear"><Glyph state="up" /> No open incidents.</p>}
      {!isHistorySearch && !filters.team && <DifferenceList loaded={{ ...differences, data: further }} maxVisible={DIFFERENCES} />}
      {days.size > 0 && (
        <Card title="Resolved" class="incident-list">
          {[...days].map(([day, incidents]) => <div key={day} class="day"><h3>{day}</h3><IncidentRows isCollapsed={collapse} incidents={incidents} /></div>)}
        </Card>
      )}
      {!isReversed && (!data || data.items.length === 0) && <Nothing error={error} loaded={data !== undefined}>{emptyMessage}</Nothing>}
      {data?.next_cursor && <p><a class="button" href={changedHref({ cursor: data.next_cursor })}>Older</a></p>}
    </Page>
  );
}
