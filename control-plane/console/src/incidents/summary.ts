// The state of an incident, and the words about it.
import type { ExplainedDecision, GroupReference, Incident, JobReport } from "../api/types";
import { sentence } from "../errors";
import { STATE, type State } from "../words";

/** More regions are counted, and not named. */
const NAMED = 2;

/** What the API has in place of a region for a job. No region can have this name. */
const JOB = "the job";

const SUBJECT: Record<string, string> = {
  secret: "Refresh failed",
  latency: "Slower than usual",
  objective: "High burn rate",
};

const CAUSE_LABELS: Record<string, string> = {
  parent: "dependency",
  host: "host",
  address: "IP address",
  network: "network",
  region: "region",
  failure: "error",
};

const SUPPRESSED = "Notifications suppressed";

const END: Record<string, string> = {
  no_longer_watched: "No longer monitored",
  superseded: "Superseded",
};

/** Only a recovery is green. Below the quorum, and between the failures of a flapping monitor, the incident is still open. */
export function incidentState({
  resolved_at,
  verdict,
  end,
  flapping,
}: Pick<Incident, "resolved_at" | "verdict" | "end" | "flapping">): State {
  if (resolved_at) return end?.reason ? "unknown" : "up";
  return verdict === "up" || flapping?.resolves_at ? "degraded" : verdict;
}

export const isOfJob = ({ regions }: Pick<Incident, "regions">): boolean =>
  regions.some(({ region }) => region === JOB);

/** Names the regions in the worst state: `Down in ap-south`. Null if no region is down or degraded. */
export function worstRegions(regions: { region: string; state: string }[]): string | null {
  const worst = (["down", "degraded"] as const).find((state) =>
    regions.some((one) => one.state === state),
  );
  if (!worst) return null;
  const names = regions.filter((one) => one.state === worst).map((one) => one.region);
  if (names.includes(JOB)) return STATE[worst];
  if (names.length === regions.length && names.length > 1) return `${STATE[worst]} in all regions`;
  return `${STATE[worst]} in ${names.length > NAMED ? `${names.length} of ${regions.length} regions` : names.join(" and ")}`;
}

export function incidentBadge(incident: Incident): string {
  if (incident.resolved_at) return END[incident.end?.kind ?? ""] ?? "Resolved";
  if (incident.flapping?.resolves_at) return "Flapping";
  if (incident.cause === "certificate_days" && incident.verdict !== "down")
    return "Certificate expires soon";
  return (
    SUBJECT[incident.subject.kind] ??
    worstRegions(incident.regions) ??
    STATE[incidentState(incident)]
  );
}

/** Returns the incident's group, if other incidents have the same cause. */
export const sharedCause = ({ group }: Incident): GroupReference | undefined =>
  group && (group.incident_count ?? 0) > 1 ? group : undefined;

/** The same for all incidents with one cause. */
export const causeKey = (incident: Incident): string => incident.group?.id ?? incident.id;

/** A group links to its primary incident, where it can be acknowledged and silenced as a whole. */
export const causePath = (incident: Incident): string =>
  `/incidents/${sharedCause(incident)?.lead ?? incident.id}`;

export const failingRegions = ({ regions }: Pick<Incident, "regions">): string[] =>
  regions
    .filter(({ region, state }) => region !== JOB && (state === "down" || state === "degraded"))
    .map(({ region }) => region);

function describeMissingAlert(incident: Incident): string {
  if (incident.resolved_at) return "No alert sent";
  const failing = failingRegions(incident).length;
  const isBelowQuorum =
    incident.scope === "local" && failing > 0 && failing < incident.regions.length;
  return isBelowQuorum
    ? `No alert sent: only ${failing} of ${incident.regions.length} regions ${failing === 1 ? "is" : "are"} failing`
    : "No alert sent yet";
}

/** Whether an incident was alerted and acknowledged. `heldUntil` is the end of its monitor's silence or maintenance. */
export function notificationState(incident: Incident, heldUntil?: string | null): string[] {
  const notes = [incident.notified ? "Alert sent" : describeMissingAlert(incident)];
  if (incident.acknowledged_by) notes.push(`Acknowledged by ${acknowledger(incident)}`);
  else if (incident.notified && !incident.resolved_at) notes.push("Not acknowledged");
  if (heldUntil && !incident.resolved_at) notes.push(SUPPRESSED);
  return notes;
}

export function groupNotificationState(
  { notified, unresolved_count: open = 0, acknowledged_count: acknowledged = 0 }: GroupReference,
  isSuppressed = false,
): string[] {
  if (open === 0) return [notified ? "Alert sent" : "No alert sent"];

  const notes = [notified ? "Alert sent" : "No alert sent yet"];
  if (acknowledged > 0)
    notes.push(acknowledged >= open ? "Acknowledged" : `${acknowledged} of ${open} acknowledged`);
  else if (notified) notes.push("Not acknowledged");
  if (isSuppressed) notes.push(SUPPRESSED);
  return notes;
}

/** A group's summary describes an ongoing failure, so it no longer applies once the group is resolved. */
export function groupTitle({ state, summary, cause, incident_count = 0 }: GroupReference): string {
  if (state !== "resolved") return summary;
  const label = CAUSE_LABELS[cause.kind];
  return `${incident_count} related incidents${label ? ` (${label} ${cause.value})` : ""}`;
}

/** The reports of a job from its last success before the incident to the incident's end. Both lists have the newest first. */
export function reportsDuring(
  { started_at, resolved_at }: Pick<Incident, "started_at" | "resolved_at">,
  reports: JobReport[],
): JobReport[] {
  const notLater = reports.filter(
    ({ at }) => !resolved_at || Date.parse(at) <= Date.parse(resolved_at),
  );
  const success = notLater.findIndex(
    ({ at, kind }) => kind === "success" && Date.parse(at) < Date.parse(started_at),
  );
  return success < 0 ? notLater : notLater.slice(0, success + 1);
}

export const acknowledger = ({ acknowledged_by: by }: Incident): string =>
  by?.name ?? by?.email ?? "a deleted user";

/** Removes `clause` if it is the whole text, or its first or last clause. Any other wording stays intact. */
function withoutClause(text: string, clause: string): string {
  for (const separator of [": ", "; "]) {
    const length = clause.length + separator.length;
    if (text.startsWith(clause + separator)) return text.slice(length);
    if (text.endsWith(separator + clause)) return text.slice(0, -length);
  }
  return text === clause ? "" : text;
}

/** The reasons of a decision as sentences, without the count of the regions, which its glyphs show. */
export function otherReasons({
  reasons,
  vote,
}: Pick<ExplainedDecision, "reasons" | "vote">): string[] {
  const rest = reasons.map((why) =>
    (vote ? withoutClause(why, vote.arithmetic) : why).replaceAll("`", ""),
  );
  return rest.filter((why) => why !== "").map(sentence);
}
