// The state of an incident, and the words about it.
import type { ExplainedDecision, Incident, JobReport } from "./api/types";
import { sentence } from "./errors";
import { STATE, type State } from "./words";

/** More regions are counted, and not named. */
const NAMED = 2;

/** What the API has in place of a region for a job. No region can have this name. */
const JOB = "the job";

const SUBJECT: Record<string, string> = { secret: "Not refreshed", latency: "Slower than usual", objective: "Burning fast" };

const END: Record<string, string> = { no_longer_watched: "No longer watched", superseded: "Superseded" };

/** Only a recovery is green. Below the quorum, and between the failures of a flapping monitor, the incident is still open. */
export function incidentState({ resolved_at, verdict, end, flapping }: Pick<Incident, "resolved_at" | "verdict" | "end" | "flapping">): State {
  if (resolved_at) return end?.reason ? "unknown" : "up";
  return verdict === "up" || flapping?.resolves_at ? "degraded" : verdict;
}

export const isOfJob = ({ regions }: Pick<Incident, "regions">): boolean => regions.some(({ region }) => region === JOB);

/** Names the regions in the worst state: `Down in ap-south`. Null if no region is down or degraded. */
export function worstRegions(regions: { region: string; state: string }[]): string | null {
  const worst = (["down", "degraded"] as const).find((state) => regions.some((one) => one.state === state));
  if (!worst) return null;
  const names = regions.filter((one) => one.state === worst).map((one) => one.region);
  if (names.includes(JOB)) return STATE[worst];
  if (names.length === regions.length && names.length > 1) return `${STATE[worst]} everywhere`;
  return `${STATE[worst]} in ${names.length > NAMED ? `${names.length} of ${regions.length} regions` : names.join(" and ")}`;
}

export function incidentBadge(incident: Incident): string {
  if (incident.resolved_at) return END[incident.end?.kind ?? ""] ?? "Resolved";
  if (incident.flapping?.resolves_at) return "Flapping";
  if (incident.cause === "certificate_days" && incident.verdict !== "down") return "Certificate expires soon";
  return SUBJECT[incident.subject.kind] ?? worstRegions(incident.regions) ?? STATE[incidentState(incident)];
}

/** Who knows of an incident. `heldUntil` is the end of its monitor's silence or maintenance. */
export function attention(incident: Incident, heldUntil?: string | null): string[] {
  const unacknowledged = incident.notified ? (incident.resolved_at ? [] : ["Not acknowledged"]) : ["Nobody was notified"];
  const known = incident.acknowledged_by ? [`Acknowledged by ${acknowledger(incident)}`] : unacknowledged;
  return heldUntil && !incident.resolved_at ? [...known, "Notifications suppressed"] : known;
}

/** The reports of a job from its last success before the incident to the incident's end. Both lists have the newest first. */
export function reportsDuring({ started_at, resolved_at }: Pick<Incident, "started_at" | "resolved_at">, reports: JobReport[]): JobReport[] {
  const notLater = reports.filter(({ at }) => !resolved_at || Date.parse(at) <= Date.parse(resolved_at));
  const success = notLater.findIndex(({ at, kind }) => kind === "success" && Date.parse(at) < Date.parse(started_at));
  return success < 0 ? notLater : notLater.slice(0, success + 1);
}

export const acknowledger = ({ acknowledged_by: by }: Incident): string => by?.name ?? by?.email ?? "a removed person";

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
export function otherReasons({ reasons, vote }: Pick<ExplainedDecision, "reasons" | "vote">): string[] {
  const rest = reasons.map((why) => (vote ? withoutClause(why, vote.arithmetic) : why).replaceAll("`", ""));
  return rest.filter((why) => why !== "").map(sentence);
}
