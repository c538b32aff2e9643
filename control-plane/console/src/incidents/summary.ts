// Derives an incident's display state, badge and summary text.
import type { ExplainedDecision, GroupReference, Incident, JobReport } from "../api/types";
import { formatError } from "../errors";
import { STATE, type State } from "../words";

/** If more regions than this are failing, the badge shows their count instead of their names. */
const MAX_REGION_NAMES = 2;

/** The placeholder region that the API reports for heartbeat monitors. */
const HEARTBEAT_REGION = "the job";

const BADGE_TEXT_BY_SUBJECT_KIND: Record<string, string> = {
  channel: "Delivery failing",
  database: "Needs attention",
  secret: "Refresh failed",
  latency: "Slower than usual",
  objective: "High burn rate",
};

/** For incidents about an agent or a region. */
const BADGE_TEXT_BY_FLEET_CAUSE: Record<string, string> = {
  silent: "Offline",
  quarantined: "Quarantined",
  discredited: "Unreliable",
};

/** These subjects have no verdict, so the API reports `unknown` while they are failing. */
const SUBJECTS_WITHOUT_CHECKS = ["channel", "database", "secret"];

const CAUSE_LABELS: Record<string, string> = {
  parent: "dependency",
  host: "host",
  address: "IP address",
  network: "network",
  region: "region",
  failure: "error",
};

const SUPPRESSED_NOTE = "Notifications suppressed";
const UNDELIVERED_NOTE = "Alert not delivered";

const BADGE_TEXT_BY_RESOLUTION: Record<string, string> = {
  no_longer_watched: "No longer monitored",
  superseded: "Superseded",
};

/**
 * Returns the status to display for an incident. A monitor can be up while its incident is open,
 * for example if too few regions are failing or if the monitor is flapping. Such an incident is
 * shown as `degraded`.
 */
export function incidentState({
  resolved_at,
  verdict,
  end,
  flapping,
  subject,
}: Pick<Incident, "resolved_at" | "verdict" | "end" | "flapping" | "subject">): State {
  if (resolved_at) return end?.reason ? "unknown" : "up";
  if (verdict === "unknown" && SUBJECTS_WITHOUT_CHECKS.includes(subject.kind)) return "degraded";
  return verdict === "up" || flapping?.resolves_at ? "degraded" : verdict;
}

export const isHeartbeatIncident = ({ regions }: Pick<Incident, "regions">): boolean =>
  regions.some(({ region }) => region === HEARTBEAT_REGION);

/** Returns text such as `Down in ap-south`, or null if no region is down or degraded. */
export function describeWorstRegions(regions: { region: string; state: string }[]): string | null {
  const worstState = (["down", "degraded"] as const).find((state) =>
    regions.some((entry) => entry.state === state),
  );
  if (!worstState) return null;

  const names = regions.filter((entry) => entry.state === worstState).map((entry) => entry.region);
  if (names.includes(HEARTBEAT_REGION)) return STATE[worstState];
  if (names.length === regions.length && names.length > 1) {
    return `${STATE[worstState]} in all regions`;
  }
  if (names.length > MAX_REGION_NAMES) {
    return `${STATE[worstState]} in ${names.length} of ${regions.length} regions`;
  }
  return `${STATE[worstState]} in ${names.join(" and ")}`;
}

export function incidentBadge(incident: Incident): string {
  if (incident.resolved_at) return BADGE_TEXT_BY_RESOLUTION[incident.end?.kind ?? ""] ?? "Resolved";
  if (incident.flapping?.resolves_at) return "Flapping";
  if (incident.cause === "certificate_days" && incident.verdict !== "down") {
    const hasExpired = / has expired|certificate expired/.test(incident.summary);
    return hasExpired ? "Certificate expired" : "Certificate expires soon";
  }

  const isFleet = ["agent", "region"].includes(incident.subject.kind);

  return (
    BADGE_TEXT_BY_SUBJECT_KIND[incident.subject.kind] ??
    (isFleet ? BADGE_TEXT_BY_FLEET_CAUSE[incident.cause ?? ""] : undefined) ??
    describeWorstRegions(incident.regions) ??
    STATE[incidentState(incident)]
  );
}

/** Returns the incident's group, if other incidents have the same cause. */
export const sharedCause = ({ group }: Incident): GroupReference | undefined =>
  group && (group.incident_count ?? 0) > 1 ? group : undefined;

/** Returns a key that is shared by all incidents in the same group. */
export const causeKey = (incident: Incident): string => incident.group?.id ?? incident.id;

/**
 * Returns the path of the group's primary incident, or of the incident itself if it has no group.
 * On the primary incident's page, the user can acknowledge or silence the whole group.
 */
export const primaryIncidentPath = (incident: Incident): string =>
  `/incidents/${sharedCause(incident)?.lead ?? incident.id}`;

export const failingRegions = ({ regions }: Pick<Incident, "regions">): string[] =>
  regions
    .filter(
      ({ region, state }) =>
        region !== HEARTBEAT_REGION && (state === "down" || state === "degraded"),
    )
    .map(({ region }) => region);

function describeMissingAlert(incident: Incident): string {
  if (incident.resolved_at) return "No alert sent";
  if (incident.undelivered) return UNDELIVERED_NOTE;

  const failingCount = failingRegions(incident).length;
  const isBelowQuorum =
    incident.scope === "local" && failingCount > 0 && failingCount < incident.regions.length;

  return isBelowQuorum
    ? `No alert sent yet: only ${failingCount} of ${incident.regions.length} regions ${failingCount === 1 ? "is" : "are"} failing`
    : "No alert sent yet";
}

/** Describes whether an alert was sent, and whether the incident is acknowledged or suppressed. */
export function describeNotificationState(
  incident: Incident,
  suppressedUntil?: string | null,
): string[] {
  const notes = [incident.notified ? "Alert sent" : describeMissingAlert(incident)];
  if (incident.acknowledged_by) {
    notes.push(`Acknowledged by ${acknowledgerName(incident)}`);
  } else if (incident.notified && !incident.resolved_at) {
    notes.push("Not acknowledged");
  }
  if (suppressedUntil && !incident.resolved_at) notes.push(SUPPRESSED_NOTE);
  return notes;
}

/** `members` contains the group's incidents that are loaded. */
export function describeGroupNotificationState(
  { notified, unresolved_count: open = 0, acknowledged_count: acknowledged = 0 }: GroupReference,
  members: Incident[],
  isSuppressed = false,
): string[] {
  if (open === 0) return [notified ? "Alert sent" : "No alert sent"];

  const isUndelivered = members.some(({ undelivered }) => undelivered);
  const missingAlertNote = isUndelivered ? UNDELIVERED_NOTE : "No alert sent yet";
  const notes = [notified ? "Alert sent" : missingAlertNote];
  if (acknowledged > 0) {
    notes.push(acknowledged >= open ? "Acknowledged" : `${acknowledged} of ${open} acknowledged`);
  } else if (notified) {
    notes.push("Not acknowledged");
  }
  if (isSuppressed) notes.push(SUPPRESSED_NOTE);
  return notes;
}

/**
 * Returns the title of an incident group. An open group uses its summary as the title. A summary
 * describes an ongoing failure, so a resolved group gets a neutral title instead, such as "3
 * related incidents".
 */
export function groupTitle({ state, summary, cause, incident_count = 0 }: GroupReference): string {
  if (state !== "resolved") return summary;
  const label = CAUSE_LABELS[cause.kind];
  return `${incident_count} related incidents${label ? ` (${label} ${cause.value})` : ""}`;
}

/**
 * Returns the heartbeat pings during an incident, newest first. Also includes the last successful
 * ping before the incident.
 */
export function pingsDuringIncident(
  { started_at, resolved_at }: Pick<Incident, "started_at" | "resolved_at">,
  pings: JobReport[],
): JobReport[] {
  const pingsUntilEnd = pings.filter(
    ({ at }) => !resolved_at || Date.parse(at) <= Date.parse(resolved_at),
  );
  const lastSuccessIndex = pingsUntilEnd.findIndex(
    ({ at, kind }) => kind === "success" && Date.parse(at) < Date.parse(started_at),
  );
  return lastSuccessIndex < 0 ? pingsUntilEnd : pingsUntilEnd.slice(0, lastSuccessIndex + 1);
}

export const acknowledgerName = ({ acknowledged_by: user }: Incident): string =>
  user?.name ?? user?.email ?? "a deleted user";

/**
 * If `text` starts or ends with `clause`, removes the clause and its separator. Otherwise returns
 * `text` unchanged.
 */
function withoutClause(text: string, clause: string): string {
  for (const separator of [": ", "; "]) {
    const length = clause.length + separator.length;
    if (text.startsWith(clause + separator)) return text.slice(length);
    if (text.endsWith(separator + clause)) return text.slice(0, -length);
  }

  return text === clause ? "" : text;
}

/**
 * Formats the reasons for a timeline entry as sentences. The number of failing regions is omitted,
 * because the timeline already shows it with icons.
 */
export function formatDecisionReasons({
  reasons,
  vote,
}: Pick<ExplainedDecision, "reasons" | "vote">): string[] {
  const trimmedReasons = reasons.map((reason) =>
    (vote ? withoutClause(reason, vote.arithmetic) : reason).replaceAll("`", ""),
  );
  return trimmedReasons.filter((reason) => reason !== "").map(formatError);
}
