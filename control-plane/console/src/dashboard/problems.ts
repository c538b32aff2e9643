// Builds the dashboard's list of active problems from incidents, agents and channels.
import { flatGroup, least, sort, sum } from "d3-array";
import type {
  Agent,
  BoardCounts,
  BoardItem,
  Channel,
  GroupReference,
  Incident,
} from "../api/types";
import {
  describeGroupNotificationState,
  describeNotificationState,
  failingRegions,
  groupTitle,
  incidentState,
  primaryIncidentPath,
  sharedCause,
} from "../incidents/summary";
import { splitTarget } from "../monitors/target";
import { plural } from "../time";
import { abbreviateNames } from "../words";
import { isOffline } from "./offline";
import type { RegionSummary } from "./region-summary";

/**
 * A banner lists the names of at most this many failing regions. With more regions, the banner
 * shows only the count from the incident's summary.
 */
const MAX_REGION_NAMES = 6;
const MIN_FAILURES_PER_HOST_BANNER = 3;
/**
 * The summaries of these incident kinds never start with a resource name, so they are safe to
 * capitalise.
 */
const KINDS_WITH_CAPITALISED_SUMMARY = ["agent", "region", "database"];

export interface ActiveProblem {
  /** Outages are shown in red, and other problems as warnings. */
  isOutage: boolean;
  isAcknowledged?: boolean;
  title: string;
  /** Details such as the affected regions and the notification status. */
  notes: string[];
  since?: string | null;
  /** The IDs of the affected resources, such as monitors. */
  subjectIds?: string[];
  /** The console path that the banner links to. */
  to: string;
}

export interface ProblemSources {
  counts: BoardCounts;
  /** The open incidents. The list contains only one incident from each group. */
  incidents: Incident[];
  /** The unresolved incidents that belong to an incident group. May be incomplete while loading. */
  members?: Incident[];
  agents: Agent[];
  channels: Channel[];
  monitors?: Map<string, BoardItem>;
}

const DELIVERY_RETRY_NOTE =
  "Failed notifications are retried automatically. You can also resend them manually";

const channelFailureTitle = (name: string): string => `Notifications to ${name} are failing`;

export function incidentToProblem(incident: Incident, monitor?: BoardItem): ActiveProblem {
  const { subject, summary } = incident;
  const group = sharedCause(incident);
  const commonFields = {
    isOutage: incidentState(incident) === "down",
    isAcknowledged: Boolean(incident.acknowledged_by),
    subjectIds: [subject.id],
    since: incident.started_at,
    to: `/incidents/${incident.id}`,
  };

  // For a failing channel, prefer the delivery error to the incident's summary. The summary
  // contains a duration, which soon goes out of date.
  if (subject.kind === "channel") {
    return {
      ...commonFields,
      title: channelFailureTitle(subject.name),
      notes: [
        `Last error: ${incident.delivery_error ?? summary}`,
        DELIVERY_RETRY_NOTE,
        ...describeNotificationState(incident),
      ],
    };
  }

  const failingRegionNames = failingRegions(incident);

  return {
    ...commonFields,
    title: KINDS_WITH_CAPITALISED_SUMMARY.includes(subject.kind)
      ? summary.charAt(0).toUpperCase() + summary.slice(1)
      : summary,
    notes: [
      ...(failingRegionNames.length > 1 && failingRegionNames.length <= MAX_REGION_NAMES
        ? [`In ${failingRegionNames.join(", ")}`]
        : []),
      ...describeNotificationState(incident, monitor?.held_until),
      ...(group ? [`Part of a larger incident: ${group.summary}`] : []),
    ],
  };
}

const earliestStartTime = (incidents: Incident[]): string | undefined =>
  least(incidents, ({ started_at }) => Date.parse(started_at))?.started_at;

function groupToProblem(
  incident: Incident,
  group: GroupReference,
  { members = [], monitors }: ProblemSources,
): ActiveProblem {
  const incidents = [
    incident,
    ...members.filter((member) => member.group?.id === group.id && member.id !== incident.id),
  ];
  const subjectIds = incidents.map(({ subject }) => subject.id);
  const count = group.unresolved_count ?? incidents.length;
  const isSuppressed =
    subjectIds.length >= count && subjectIds.every((id) => monitors?.get(id)?.held_until);

  return {
    isOutage: incidents.some((member) => incidentState(member) === "down"),
    isAcknowledged: (group.acknowledged_count ?? 0) >= count,
    title: groupTitle(group),
    notes: [
      abbreviateNames(
        incidents.map(({ subject }) => subject.name),
        count,
      ),
      ...describeGroupNotificationState(group, incidents, isSuppressed),
    ],
    since: group.started_at,
    subjectIds,
    to: primaryIncidentPath(incident),
  };
}

function incidentOrGroupToProblem(incident: Incident, sources: ProblemSources): ActiveProblem {
  const group = sharedCause(incident);
  return group
    ? groupToProblem(incident, group, sources)
    : incidentToProblem(incident, sources.monitors?.get(incident.subject.id));
}

/**
 * Returns the monitor's host if the server may still add the incident to a group. Otherwise returns
 * an empty string.
 */
function hostAwaitingGrouping(
  { group, notified, undelivered, acknowledged_by, subject }: Incident,
  { monitors }: ProblemSources,
): string {
  const monitor = monitors?.get(subject.id);
  const isAlerted = notified || undelivered;
  return group || isAlerted || acknowledged_by || !monitor?.target || monitor.kind === "heartbeat"
    ? ""
    : splitTarget(monitor.target).host;
}

/**
 * Converts incidents into banners. The server groups related incidents only when their alert is
 * due. Until then, this function merges identical failures on the same host into one banner.
 */
function incidentsToProblems(incidents: Incident[], sources: ProblemSources): ActiveProblem[] {
  return flatGroup(
    incidents,
    (incident) => hostAwaitingGrouping(incident, sources),
    ({ cause }) => cause,
  ).flatMap(([host, , similarIncidents]) => {
    if (!host || similarIncidents.length < MIN_FAILURES_PER_HOST_BANNER) {
      return similarIncidents.map((incident) => incidentOrGroupToProblem(incident, sources));
    }

    const subjectIds = similarIncidents.map(({ subject }) => subject.id);
    const isSuppressed = subjectIds.every((id) => sources.monitors?.get(id)?.held_until);

    return {
      isOutage: similarIncidents.some((incident) => incidentState(incident) === "down"),
      title: `Multiple monitors on ${host} are failing`,
      notes: [
        abbreviateNames(similarIncidents.map(({ subject }) => subject.name)),
        isSuppressed ? "Notifications suppressed" : "No alert sent yet",
      ],
      since: earliestStartTime(similarIncidents),
      subjectIds,
      to: "/incidents?state=unresolved",
    };
  });
}

/** Returns how many monitors with the given verdict are represented by this incident's banner. */
function countCoveredMonitors(
  incident: Incident,
  verdict: "down" | "degraded",
  sources: ProblemSources,
): number {
  const group = sharedCause(incident);
  if (!group) {
    return Number(incident.subject.kind === "monitor" && incidentState(incident) === verdict);
  }

  return verdict === "degraded" || groupToProblem(incident, group, sources).isOutage
    ? (group.unresolved_count ?? 0)
    : 0;
}

/**
 * Returns all active problems, with unacknowledged outages first. An offline agent or a failing
 * channel is listed immediately, even before its incident opens.
 */
export function listActiveProblems(sources: ProblemSources): ActiveProblem[] {
  const { counts, incidents, agents, channels } = sources;

  const hasIncident = (kind: string, key: string): boolean =>
    incidents.some(
      ({ subject }) => subject.kind === kind && [subject.id, subject.name].includes(key),
    );

  const problemsWithoutIncident = (verdict: "down" | "degraded"): ActiveProblem[] => {
    const coveredCount = sum(incidents, (incident) =>
      countCoveredMonitors(incident, verdict, sources),
    );
    const title = `${plural(counts[verdict], "monitor is", "monitors are")} ${verdict}`;

    return counts[verdict] > coveredCount
      ? [{ isOutage: verdict === "down", title, notes: [], to: `/?state=${verdict}` }]
      : [];
  };

  const offlineAgents = agents.filter(
    (agent) =>
      isOffline(agent) && !hasIncident("agent", agent.id) && !hasIncident("region", agent.region),
  );
  const failingChannels = channels.filter(
    (channel) => channel.enabled && channel.failing_since && !hasIncident("channel", channel.id),
  );
  const problems: ActiveProblem[] = [
    ...problemsWithoutIncident("down"),
    ...failingChannels.map(({ id, name, failing_since }) => ({
      isOutage: false,
      title: channelFailureTitle(name),
      notes: [DELIVERY_RETRY_NOTE],
      since: failing_since,
      to: `/notifications#${id}`,
    })),
    ...offlineAgents.map(({ id, region, host_name, last_heartbeat_at }) => ({
      isOutage: false,
      title: `An agent in ${region} is offline`,
      notes: [`Host ${host_name}`],
      since: last_heartbeat_at,
      to: `/regions?view=agents#${id}`,
    })),
    // Skip latency incidents, because the dashboard lists slow regions separately.
    ...incidentsToProblems(
      incidents.filter(({ subject }) => subject.kind !== "latency"),
      sources,
    ),
    ...problemsWithoutIncident("degraded"),
  ];

  return sort(
    problems,
    ({ isOutage }) => !isOutage,
    ({ isAcknowledged = false }) => isAcknowledged,
  );
}

/**
 * Returns the status to show when there are no active problems. If data is missing, the status is
 * never `up`.
 */
export function getOverallStatus(
  counts: BoardCounts,
  regions: RegionSummary[],
  isComplete: boolean,
): { state: "up" | "unknown" | "degraded"; text: string } {
  const regionNamesInState = (...states: string[]): string =>
    regions
      .filter(({ state, isIdle }) => states.includes(state) && !isIdle)
      .map(({ name }) => name)
      .join(", ");

  if (counts.failing_unconfirmed) {
    return {
      state: "degraded",
      text: `${plural(counts.failing_unconfirmed, "monitor is", "monitors are")} failing, not yet confirmed`,
    };
  }
  if (counts.unknown > 0) {
    return { state: "unknown", text: `No data for ${plural(counts.unknown, "monitor")}` };
  }
  if (regionNamesInState("down", "degraded", "failing")) {
    return {
      state: "degraded",
      text: `Some checks are failing or slow in ${regionNamesInState("down", "degraded", "failing")}`,
    };
  }
  if (!isComplete) return { state: "unknown", text: "Some status data is unavailable" };
  if (regionNamesInState("unknown")) {
    return {
      state: "unknown",
      text: `Some monitors have no data from ${regionNamesInState("unknown")}`,
    };
  }
  if (counts.up === 0) {
    return {
      state: "unknown",
      text: counts.disabled > 0 ? "All monitors are paused" : "No monitors yet",
    };
  }

  return {
    state: "up",
    text:
      counts.up === 1
        ? "1 monitor is up"
        : `All ${counts.up.toLocaleString()}${counts.disabled > 0 ? " active" : ""} monitors are up`,
  };
}
