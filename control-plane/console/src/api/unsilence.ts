// Ends every silence that suppresses an incident. An incident can have several silences, but the
// API reports only one of them at a time.
import { answer, api, byId } from "./client";
import { all } from "./load";
import { mayEditSuppression } from "./suppression-access";
import type { Hold, Incident, Silence } from "./types";

const MAX_SHARED_SILENCES = 50;

function coversOnlyIncident(
  { incident_id, matchers: { monitors = [], labels = {}, selector } }: Silence,
  incident: Incident,
): boolean {
  const isOwnMonitor =
    incident.subject.kind === "monitor" && monitors.join() === incident.subject.name;
  if (!incident_id) return isOwnMonitor;

  // The silence of a group's primary incident lists the monitors in the group.
  const listsOnlyMembers = incident.group ? !monitors.includes("*") : monitors.length === 0;
  const hasLabels = Boolean(selector) || Object.keys(labels).length > 0;
  return incident_id === incident.id && (isOwnMonitor || (listsOnlyMembers && !hasLabels));
}

/**
 * Ends the incident's silences. Some silences also cover other monitors or incidents. Such a
 * silence is ended only if `confirmShared` resolves to true.
 */
export async function unsilenceIncident(
  incident: Incident,
  confirmShared: (silence: Hold) => Promise<boolean>,
): Promise<void> {
  const silences = (await all("/silences", { active: true })).filter((silence) =>
    mayEditSuppression(silence, incident),
  );

  // When a team editor silences an incident group, the silence lists only the monitors of that
  // editor's teams. Load the names of those monitors in order to recognise such a silence.
  const { own_teams, subjects = [] } = await answer(
    api.GET("/incidents/{id}/follow-ups", byId(incident.id)),
  );

  const coversOnlyOwnTeamsMonitors = ({ matchers: { monitors = [] } }: Silence): boolean =>
    own_teams !== undefined &&
    monitors.length > 0 &&
    monitors.every((name) => subjects.includes(name));

  for (const silence of silences) {
    if (coversOnlyIncident(silence, incident) || coversOnlyOwnTeamsMonitors(silence)) {
      await api.DELETE("/silences/{id}", byId(silence.id));
    }
  }

  for (let count = 0; count < MAX_SHARED_SILENCES; count += 1) {
    const { suppression } = await answer(api.GET("/incidents/{id}/follow-ups", byId(incident.id)));
    if (
      suppression?.kind !== "silence" ||
      !silences.some(({ id }) => id === suppression.id) ||
      !(await confirmShared(suppression))
    ) {
      return;
    }

    await api.DELETE("/silences/{id}", byId(suppression.id));
  }
}
