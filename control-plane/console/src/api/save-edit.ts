// Saves an edit form without overwriting what someone else has saved since the form was opened.
import { useState } from "preact/hooks";
import { askAboutConflicts } from "../parts/conflict-dialog";
import { type ApiPaths, answer, api, byId, Refused } from "./client";
import { type Conflict, merge, type Versions } from "./merge";

const MAX_MERGE_ATTEMPTS = 5;
const READ_ONLY_FIELDS = [
  ...["id", "revision", "created_at", "updated_at", "source", "warnings"],
  ...["state", "on_call", "matched_monitors"],
];

const REDACTED = "__redacted__";
/** Stands for a secret in the other user's version that may differ from the one that the form opened. */
const CHANGED_SECRET = "__redacted__changed__";

interface Stored {
  id: string;
  revision: number;
}

/** Sends `request`, which carries the revision of `stored`. */
type Write<R, B, T> = (request: ReturnType<typeof byId> & { body: B }, stored: R) => Promise<T>;

interface EditOptions {
  /**
   * The body is a whole monitor or route, so a missing field means that the user removed it. By
   * default, only the fields in the body are compared.
   */
  isWholeResource?: boolean;
}

export const writableFields = (resource: object): Record<string, unknown> =>
  Object.fromEntries(Object.entries(resource).filter(([key]) => !READ_ONLY_FIELDS.includes(key)));

const replaceInStrings = (value: unknown, from: string, to: string): unknown =>
  JSON.parse(JSON.stringify(value).replaceAll(from, to));

/** Secrets are redacted in every version, so comparing the versions can't reveal a new secret. */
async function haveSecretsChanged(path: string, stored: Stored, latest: Stored): Promise<boolean> {
  // Other resources have no history. A new revision that looks the same must have a new secret.
  if (path !== "/monitors/{id}") {
    return JSON.stringify(writableFields(stored)) === JSON.stringify(writableFields(latest));
  }

  const { items } = await answer(api.GET("/monitors/{id}/revisions", byId(stored.id)));
  const opened = items.find(({ revision }) => revision === stored.revision);
  return !opened || JSON.stringify(opened.spec).includes("__redacted__outdated__");
}

async function mergeOrAsk(versions: Versions): Promise<unknown> {
  const conflicts: Conflict[] = [];
  const merged = merge(versions, (conflict) => {
    conflicts.push(conflict);
    return "mine";
  });
  if (conflicts.length === 0) return merged;

  const choices = await askAboutConflicts(conflicts);
  return merge(versions, ({ path }) => choices.get(path) ?? "mine");
}

/**
 * Returns a function that saves an edit of `resource`. After HTTP 412, it merges the edit with the
 * latest revision and tries again. It throws `Cancelled` if the user declines to resolve a conflict.
 */
export function useSaveEdit<R extends Stored>(
  path: Extract<keyof ApiPaths, `${string}/{id}`>,
  resource: R | undefined,
  { isWholeResource }: EditOptions = {},
): <B extends object, T>(body: B, write: Write<R, B, T>) => Promise<T> {
  // Lists refresh while a form is open, but the edit is relative to what the form first showed.
  const [opened] = useState(resource);

  return async (edit, write) => {
    if (!opened) throw new Error("Only a saved resource can be edited.");
    const comparable = (version: object): object =>
      isWholeResource
        ? writableFields(version)
        : Object.fromEntries(Object.entries(version).filter(([key]) => key in edit));

    let stored = opened;
    let body = edit;
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await write({ ...byId(stored.id, stored.revision), body }, stored);
      } catch (error) {
        const isConflict = error instanceof Refused && error.status === 412;
        if (!isConflict || attempt === MAX_MERGE_ATTEMPTS) throw error;
      }

      const latest = (await answer(api.GET(path as never, byId(stored.id) as never))) as R;
      const marker = (await haveSecretsChanged(path, stored, latest)) ? CHANGED_SECRET : REDACTED;
      const merged = await mergeOrAsk({
        base: comparable(stored),
        mine: comparable(body),
        theirs: replaceInStrings(comparable(latest), REDACTED, marker),
      });
      body = replaceInStrings(merged, CHANGED_SECRET, REDACTED) as typeof edit;
      stored = latest;
    }
  };
}
