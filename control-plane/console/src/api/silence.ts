// "Not now": a silence of an hour, and its end.
import { answer, api, byId, now } from "./client";

const HOUR_MS = 3_600_000;

/** Silences these monitors for an hour. Answers how to end that. */
export async function silence(monitors: string[], comment: string): Promise<() => Promise<unknown>> {
  const ends_at = new Date(now() + HOUR_MS).toISOString();
  const body = await answer(api.POST("/silences", { body: { comment, ends_at, matchers: { monitors } } }));
  return () => api.DELETE("/silences/{id}", byId(body.id));
}
