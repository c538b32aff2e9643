// "Not now": silences that begin at once.
import { answer, api, byId, now } from "./client";

const HOUR_MS = 3_600_000;

const after = (hours: number): string => new Date(now() + hours * HOUR_MS).toISOString();

/** Silences these monitors for some hours. Answers how to end that. */
export async function silence(monitors: string[], comment: string, hours = 1): Promise<() => Promise<unknown>> {
  const body = await answer(api.POST("/silences", { body: { comment, ends_at: after(hours), matchers: { monitors } } }));
  return () => api.DELETE("/silences/{id}", byId(body.id));
}

/** Silences an incident of any subject, and the group that it leads. */
export const silenceIncident = (id: string, comment: string, hours: number): Promise<unknown> =>
  api.POST("/silences", { body: { comment, ends_at: after(hours), incident_id: id } });
