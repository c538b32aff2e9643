// What is wrong now, where and since when.
import type { Agent, BoardCounts, BoardItem, Channel, Incident } from "../api/types";
import { attention, incidentState } from "../incident";
import { plural } from "../time";
import { isOffline } from "./offline";
import type { RegionSummary } from "./regions";

/** More regions are not named. The incident's summary counts them. */
const NAMED = 6;
/** Summaries for these subjects never start with a name, so they are safe to capitalise. */
const CAPITALISED_KINDS = ["agent", "region", "database"];

export interface Trouble {
  /** Only an outage is red. */
  isOutage: boolean;
  what: string;
  /** Where it is, and who knows of it. */
  notes: string[];
  since?: string | null;
  /** The id of its incident's subject. */
  subject?: string;
  /** The page that says more. */
  to: string;
}

export interface TroubleFacts {
  counts: BoardCounts;
  incidents: Incident[];
  agents: Agent[];
  channels: Channel[];
  monitors?: Map<string, BoardItem>;
}

const UNDELIVERED = "None is lost: each is retried, or kept as a dead letter";
const channelFails = (name: string): string => `Notifications to the channel ${name} fail`;

function ofIncident(incident: Incident, monitor?: BoardItem): Trouble {
  const { subject, summary, group } = incident;
  const common = { isOutage: incidentState(incident) === "down", subject: subject.id, since: incident.started_at, to: `/incidents/${incident.id}` };
  // A channel's summary has a duration that goes stale, so only the delivery error is shown.
  if (subject.kind === "channel") return { ...common, what: channelFails(subject.name), notes: [`Last error: ${incident.delivery_error ?? summary}`, UNDELIVERED, ...attention(incident)] };
  const failing = incident.regions.filter(({ state }) => state === "down" || state === "degraded").map(({ region }) => region);
  return {
    ...common,
    what: CAPITALISED_KINDS.includes(subject.kind) ? summary.charAt(0).toUpperCase() + summary.slice(1) : summary,
    notes: [
      ...(failing.length > 1 && failing.length <= NAMED ? [`In ${failing.join(", ")}`] : []),
      ...attention(incident, monitor?.held_until),
      ...(group ? [`In a group: ${group.summary}`] : []),
    ],
  };
}

/** The outages first. An agent or a channel is listed at once, although its incident opens minutes later. */
export function troubles({ counts, incidents, agents, channels, monitors }: TroubleFacts): Trouble[] {
  const isReported = (kind: string, key: string): boolean => incidents.some(({ subject }) => subject.kind === kind && [subject.id, subject.name].includes(key));
  const unlisted = (verdict: "down" | "degraded"): Trouble[] => {
    const listed = new Set(incidents.filter((one) => one.subject.kind === "monitor" && incidentState(one) === verdict).map(({ subject }) => subject.id));
    const what = `${plural(counts[verdict], "monitor is", "monitors are")} ${verdict}`;
    return counts[verdict] > listed.size ? [{ isOutage: verdict === "down", what, notes: [], to: `/?state=${verdict}` }] : [];
  };
  const offline = agents.filter((agent) => isOffline(agent) && !isReported("agent", agent.id) && !isReported("region", agent.region));
  const failing = channels.filter((channel) => channel.enabled && channel.failing_since && !isReported("channel", channel.id));
  const all: Trouble[] = [
    ...unlisted("down"),
    ...failing.map(({ id, name, failing_since }) => (
      { isOutage: false, what: channelFails(name), notes: [UNDELIVERED], since: failing_since, to: `/notifications#${id}` }
    )),
    ...offline.map(({ id, region, host_name, last_heartbeat_at }) => (
      { isOutage: false, what: `An agent in ${region} is offline`, notes: [`Host ${host_name}`], since: last_heartbeat_at, to: `/regions?view=agents#${id}` }
    )),
    // The differences between regions already say what an incident of latency says.
    ...incidents.filter(({ subject }) => subject.kind !== "latency").map((one) => ofIncident(one, monitors?.get(one.subject.id))),
    ...unlisted("degraded"),
  ];
  return all.sort((a, b) => Number(b.isOutage) - Number(a.isOutage));
}

/** What to say if nothing is known to be wrong. Only evidence of every monitor and region is green. */
export function calm(counts: BoardCounts, regions: RegionSummary[], isComplete: boolean): { state: "up" | "unknown" | "degraded"; text: string } {
  const named = (...states: string[]): string => regions.filter(({ state, isIdle }) => states.includes(state) && !isIdle).map(({ name }) => name).join(", ");
  if (counts.failing_unconfirmed) return { state: "degraded", text: `${plural(counts.failing_unconfirmed, "monitor is", "monitors are")} failing, not yet confirmed` };
  if (counts.unknown > 0) return { state: "unknown", text: `No data for ${plural(counts.unknown, "monitor")}` };
  if (named("down", "degraded", "failing")) return { state: "degraded", text: `Some checks are not well in ${named("down", "degraded", "failing")}` };
  if (!isComplete) return { state: "unknown", text: "The present state is not fully known" };
  if (named("unknown")) return { state: "unknown", text: `Some monitors have no data from ${named("unknown")}` };
  if (counts.up === 0) return { state: "unknown", text: "All monitors are paused" };
  return { state: "up", text: counts.up === 1 ? "1 monitor is up" : `All ${counts.up.toLocaleString()}${counts.disabled > 0 ? " active" : ""} monitors are up` };
}
