// The state of an incident, as its glyph and its badge show it.
import type { Incident } from "./api/types";
import { STATE, type State } from "./words";

/** More regions are counted, and not named. */
const NAMED = 2;

const SUBJECT: Record<string, string> = { secret: "Not refreshed", latency: "Slower than usual", objective: "Burning fast" };

const END: Record<string, string> = { no_longer_watched: "No longer watched", superseded: "Superseded" };

/** Only a recovery is green. Below the quorum the verdict is up, but the incident is open. */
export function incidentState({ resolved_at, verdict, end }: Pick<Incident, "resolved_at" | "verdict" | "end">): State {
  if (resolved_at) return end?.reason ? "unknown" : "up";
  return verdict === "up" ? "degraded" : verdict;
}

/** Names the regions in the worst state: `Down in ap-south`. Null if no region is down or degraded. */
export function worstRegions(regions: { region: string; state: string }[]): string | null {
  const worst = (["down", "degraded"] as const).find((state) => regions.some((one) => one.state === state));
  if (!worst) return null;
  const names = regions.filter((one) => one.state === worst).map((one) => one.region);
  if (names.length === regions.length && names.length > 1) return `${STATE[worst]} everywhere`;
  return `${STATE[worst]} in ${names.length > NAMED ? `${names.length} of ${regions.length} regions` : names.join(" and ")}`;
}

export function incidentBadge(incident: Incident): string {
  if (incident.resolved_at) return END[incident.end?.kind ?? ""] ?? "Resolved";
  if (incident.cause === "certificate_days" && incident.verdict !== "down") return "Certificate expires soon";
  return SUBJECT[incident.subject.kind] ?? worstRegions(incident.regions) ?? STATE[incidentState(incident)];
}
