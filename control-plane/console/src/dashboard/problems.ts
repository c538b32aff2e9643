// What is wrong now, where and since when.
import { flatGroup, least, sum } from "d3-array";
import type {
  Agent,
  BoardCounts,
  BoardItem,
  Channel,
  GroupReference,
  Incident,
} from "../api/types";
import {
  causePath,
  failingRegions,
  groupNotificationState,
  groupTitle,
  incidentState,
  notificationState,
  sharedCause,
} from "../incidents/summary";
import { splitTarget } from "../monitor-form/normalise";
import { plural } from "../time";
import { abbreviateNames } from "../words";
import { isOffline } from "./offline";
import type { RegionSummary } from "./region-summary";

/** More regions are not named. The incident's summary counts them. */
const NAMED = 6;
const MIN_SIMILAR_FAILURES = 3;
/** Summaries for these subjects never start with a name, so they are safe to capitalise. */
const CAPITALISED_KINDS = ["agent", "region", "database"];

export interface Trouble {
  /** Only an outage is red. */
  isOutage: boolean;
  what: string;
  /** Where it is, and who knows of it. */
  notes: string[];
  since?: string | null;
  /** The IDs of the affected monitors or other subjects. */
  subjects?: string[];
  /** The page that says more. */
  to: string;
}

export interface TroubleFacts {
  counts: BoardCounts;
  /** One incident per cause. */
  incidents: Incident[];
  /** The unresolved incidents in groups, as far as they have loaded. */
  members?: Incident[];
  agents: Agent[];
  channels: Channel[];
  monitors?: Map<string, BoardItem>;
}

const UNDELIVERED =
  "Failed notifications are retried automatically. You can also resend them manually";
const channelFails = (name: string): string => `Notifications to ${name} are failing`;

export function incidentTrouble(incident: Incident, monitor?: BoardItem): Trouble {
  const { subject, summary } = incident;
  const group = sharedCause(incident);
  const common = {
    isOutage: incidentState(incident) === "down",
    subjects: [subject.id],
    since: incident.started_at,
    to: `/incidents/${incident.id}`,
  };
  // A channel's summary has a duration that goes stale, so only the delivery error is shown.
  if (subject.kind === "channel")
    return {
      ...common,
      what: channelFails(subject.name),
      notes: [
        `Last error: ${incident.delivery_error ?? summary}`,
        UNDELIVERED,
        ...notificationState(incident),
      ],
    };
  const failing = failingRegions(incident);
  return {
    ...common,
    what: CAPITALISED_KINDS.includes(subject.kind)
      ? summary.charAt(0).toUpperCase() + summary.slice(1)
      : summary,
    notes: [
      ...(failing.length > 1 && failing.length <= NAMED ? [`In ${failing.join(", ")}`] : []),
      ...notificationState(incident, monitor?.held_until),
      ...(group ? [`Part of a larger incident: ${group.summary}`] : []),
    ],
  };
}

const earliestStart = (incidents: Incident[]): string | undefined =>
  least(incidents, ({ started_at }) => Date.parse(started_at))?.started_at;

function groupTrouble(
  incident: Incident,
  group: GroupReference,
  { members = [], monitors }: TroubleFacts,
): Trouble {
  const incidents = [
    incident,
    ...members.filter((member) => member.group?.id === group.id && member.id !== incident.id),
  ];
  const subjects = incidents.map(({ subject }) => subject.id);
  const count = group.unresolved_count ?? incidents.length;
  const isSuppressed =
    subjects.length >= count && subjects.every((id) => monitors?.get(id)?.held_until);
  return {
    isOutage: incidents.some((member) => incidentState(member) === "down"),
    what: groupTitle(group),
    notes: [
      abbreviateNames(
        incidents.map(({ subject }) => subject.name),
        count,
      ),
      ...groupNotificationState(group, isSuppressed),
    ],
    since: earliestStart(incidents),
    subjects,
    to: causePath(incident),
  };
}

function causeTrouble(incident: Incident, facts: TroubleFacts): Trouble {
  const group = sharedCause(incident);
  return group
    ? groupTrouble(incident, group, facts)
    : incidentTrouble(incident, facts.monitors?.get(incident.subject.id));
}

/** Returns the host of an incident that may still be waiting to be grouped. */
function ungroupedHost(
  { group, notified, acknowledged_by, subject }: Incident,
  { monitors }: TroubleFacts,
): string {
  const monitor = monitors?.get(subject.id);
  return group || notified || acknowledged_by || !monitor?.target || monitor.kind === "heartbeat"
    ? ""
    : splitTarget(monitor.target).host;
}

/** Incidents are only grouped when their alert is due. Until then, identical failures on one host share a banner. */
function incidentTroubles(incidents: Incident[], facts: TroubleFacts): Trouble[] {
  return flatGroup(
    incidents,
    (incident) => ungroupedHost(incident, facts),
    ({ cause }) => cause,
  ).flatMap(([host, , similar]) => {
    if (!host || similar.length < MIN_SIMILAR_FAILURES)
      return similar.map((incident) => causeTrouble(incident, facts));

    const subjects = similar.map(({ subject }) => subject.id);
    const isSuppressed = subjects.every((id) => facts.monitors?.get(id)?.held_until);
    return {
      isOutage: similar.some((incident) => incidentState(incident) === "down"),
      what: `Multiple monitors on ${host} are failing`,
      notes: [
        abbreviateNames(similar.map(({ subject }) => subject.name)),
        isSuppressed ? "Notifications suppressed" : "No alert sent yet",
      ],
      since: earliestStart(similar),
      subjects,
      to: "/incidents?state=unresolved",
    };
  });
}

/** How many monitors with this verdict an incident's banner can account for. */
function coveredMonitors(
  incident: Incident,
  verdict: "down" | "degraded",
  facts: TroubleFacts,
): number {
  const group = sharedCause(incident);
  if (!group)
    return Number(incident.subject.kind === "monitor" && incidentState(incident) === verdict);
  return verdict === "degraded" || groupTrouble(incident, group, facts).isOutage
    ? (group.unresolved_count ?? 0)
    : 0;
}

/** The outages first. An agent or a channel is listed at once, although its incident opens minutes later. */
export function troubles(facts: TroubleFacts): Trouble[] {
  const { counts, incidents, agents, channels } = facts;
  const isReported = (kind: string, key: string): boolean =>
    incidents.some(
      ({ subject }) => subject.kind === kind && [subject.id, subject.name].includes(key),
    );
  const unlisted = (verdict: "down" | "degraded"): Trouble[] => {
    const listed = sum(incidents, (incident) => coveredMonitors(incident, verdict, facts));
    const what = `${plural(counts[verdict], "monitor is", "monitors are")} ${verdict}`;
    return counts[verdict] > listed
      ? [{ isOutage: verdict === "down", what, notes: [], to: `/?state=${verdict}` }]
      : [];
  };
  const offline = agents.filter(
    (agent) =>
      isOffline(agent) && !isReported("agent", agent.id) && !isReported("region", agent.region),
  );
  const failing = channels.filter(
    (channel) => channel.enabled && channel.failing_since && !isReported("channel", channel.id),
  );
  const all: Trouble[] = [
    ...unlisted("down"),
    ...failing.map(({ id, name, failing_since }) => ({
      isOutage: false,
      what: channelFails(name),
      notes: [UNDELIVERED],
      since: failing_since,
      to: `/notifications#${id}`,
    })),
    ...offline.map(({ id, region, host_name, last_heartbeat_at }) => ({
      isOutage: false,
      what: `An agent in ${region} is offline`,
      notes: [`Host ${host_name}`],
      since: last_heartbeat_at,
      to: `/regions?view=agents#${id}`,
    })),
    // The differences between regions already say what an incident of latency says.
    ...incidentTroubles(
      incidents.filter(({ subject }) => subject.kind !== "latency"),
      facts,
    ),
    ...unlisted("degraded"),
  ];
  return all.sort((a, b) => Number(b.isOutage) - Number(a.isOutage));
}

/** What to say if nothing is known to be wrong. Only evidence of every monitor and region is green. */
export function calm(
  counts: BoardCounts,
  regions: RegionSummary[],
  isComplete: boolean,
): { state: "up" | "unknown" | "degraded"; text: string } {
  const named = (...states: string[]): string =>
    regions
      .filter(({ state, isIdle }) => states.includes(state) && !isIdle)
      .map(({ name }) => name)
      .join(", ");
  if (counts.failing_unconfirmed)
    return {
      state: "degraded",
      text: `${plural(counts.failing_unconfirmed, "monitor is", "monitors are")} failing, not yet confirmed`,
    };
  if (counts.unknown > 0)
    return { state: "unknown", text: `No data for ${plural(counts.unknown, "monitor")}` };
  if (named("down", "degraded", "failing"))
    return {
      state: "degraded",
      text: `Some checks are failing or slow in ${named("down", "degraded", "failing")}`,
    };
  if (!isComplete) return { state: "unknown", text: "Some status data is unavailable" };
  if (named("unknown"))
    return { state: "unknown", text: `Some monitors have no data from ${named("unknown")}` };
  if (counts.up === 0)
    return {
      state: "unknown",
      text: counts.disabled > 0 ? "All monitors are paused" : "No monitors yet",
    };
  return {
    state: "up",
    text:
      counts.up === 1
        ? "1 monitor is up"
        : `All ${counts.up.toLocaleString()}${counts.disabled > 0 ? " active" : ""} monitors are up`,
  };
}
