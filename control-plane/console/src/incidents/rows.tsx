// The rows of the incident list. Incidents with the same cause share one expandable row.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { GroupReference, Incident } from "../api/types";
import { Glyph } from "../parts/glyph";
import { Nothing } from "../parts/page";
import { href } from "../routes";
import { clock, lasted, plural, stamp } from "../time";
import { abbreviateNames, subjectName } from "../words";
import { RegionLink } from "./region-link";
import {
  causeKey,
  describeGroupNotificationState,
  describeNotificationState,
  groupTitle,
  incidentBadge,
  incidentState,
  primaryIncidentPath,
  sharedCause,
} from "./summary";

const MAX_MEMBERS_SHOWN = 100;
const REFRESH_SECONDS = 10;

interface IncidentRowsProps {
  incidents: Incident[];
  isCollapsed: boolean;
}

/**
 * If `isCollapsed` is true, an incident that belongs to a group is shown as a row for the group.
 */
export const IncidentRows = ({ incidents, isCollapsed }: IncidentRowsProps): JSX.Element => (
  <ul class="lines">
    {incidents.map((incident) => {
      const group = isCollapsed && sharedCause(incident);

      // A filter can match a resolved incident while the rest of its group is still open. In that
      // case, show a row for the incident instead of a row for the group.
      const representsGroup = group && (group.state === "resolved" || !incident.resolved_at);

      return representsGroup ? (
        <GroupRow key={causeKey(incident)} incident={incident} group={group} />
      ) : (
        <IncidentRow key={incident.id} incident={incident} />
      );
    })}
  </ul>
);

interface IncidentRowLayoutProps {
  incident: Incident;
  to: string;
  heading: ComponentChildren;
  description: string;
  notes: string[];
  /** When the incident, or the group that it stands for, started and ended. */
  period: Pick<Incident, "started_at" | "resolved_at" | "recovered_at">;
  children: ComponentChildren;
}

const IncidentRowLayout = ({
  incident,
  to,
  heading,
  description,
  notes,
  period,
  children,
}: IncidentRowLayoutProps): JSX.Element => (
  <li class={incident.resolved_at ? undefined : `is-open ${incidentState(incident)}`}>
    <a href={href(to)}>
      <span class="mark">
        <Glyph state={incidentState(incident)} label />
      </span>
      <span class="what">
        {heading} <span class="message">{description}</span>
      </span>
      <small class="handling">{notes.join(" · ")}</small>
      <span class="number">
        <b>{lasted(period, now())}</b>
        <small class="message">
          {period.resolved_at
            ? `started ${clock(period.started_at)}`
            : `since ${stamp(period.started_at, now())}`}
        </small>
      </span>
    </a>
    {children}
  </li>
);

function IncidentRow({ incident }: { incident: Incident }): JSX.Element {
  const { id, subject, summary } = incident;
  const badge = incidentBadge(incident);
  const heading = (
    <>
      <b>{subjectName(subject)}</b> {badge !== "Resolved" && <em>{badge}</em>}
    </>
  );

  return (
    <IncidentRowLayout
      incident={incident}
      to={`/incidents/${id}`}
      heading={heading}
      description={summary}
      period={incident}
      notes={describeNotificationState(incident, live.value?.items.get(subject.id)?.held_until)}
    >
      {subject.kind === "latency" && <RegionLink incident={incident} class="button small" />}
    </IncidentRowLayout>
  );
}

function GroupRow({ incident, group }: { incident: Incident; group: GroupReference }): JSX.Element {
  const [isExpanded, setExpanded] = useState(false);
  const count = group.incident_count ?? 0;
  // The dashboard only counts the unresolved incidents, so explain the difference.
  const resolvedCount = count - (group.unresolved_count || count);
  const resolvedNote = resolvedCount > 0 ? ` (${resolvedCount} resolved)` : "";

  return (
    <IncidentRowLayout
      incident={incident}
      to={primaryIncidentPath(incident)}
      heading={<b>{groupTitle(group)}</b>}
      description={abbreviateNames([incident.subject.name], count) + resolvedNote}
      notes={describeGroupNotificationState(group, [incident])}
      period={{ started_at: group.started_at ?? incident.started_at, resolved_at: group.ended_at }}
    >
      <details class="members" onToggle={(event) => setExpanded(event.currentTarget.open)}>
        <summary>
          {isExpanded ? "Hide" : "Show"} {plural(count, "incident")}
        </summary>
        {isExpanded && <GroupMembers groupId={group.id} />}
      </details>
    </IncidentRowLayout>
  );
}

function GroupMembers({ groupId }: { groupId: string }): JSX.Element {
  const { data, error } = useLoad(
    "/incidents",
    { query: { group: groupId, limit: MAX_MEMBERS_SHOWN } },
    REFRESH_SECONDS,
  );
  if (!data) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }

  return (
    <>
      <IncidentRows incidents={data.items} isCollapsed={false} />
      {data.next_cursor && (
        <p>
          <a href={href(`/incidents?group=${groupId}`)}>View all incidents in this group</a>
        </p>
      )}
    </>
  );
}
