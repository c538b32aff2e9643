// Updates many monitors at once, in batches that fit the API's request limit.
import { plural } from "../time";
import { askNow } from "./board";
import { answer, api } from "./client";
import type { RefusedMonitor } from "./types";

/** The default monitor limit. Many more IDs wouldn't fit into one request. */
const MAX_MONITORS_PER_REQUEST = 10_000;
const MAX_ERRORS_SHOWN = 3;

type Change = Record<string, unknown>;

export interface BulkUpdate {
  ids: string[];
  change: Change;
  /** The monitors that get a different change. */
  exception?: { ids: Set<string>; change: Change };
}

interface BulkUpdateResult {
  changed: number;
  refused: RefusedMonitor[];
  /** The number of selected monitors that each source manages. */
  managed: Record<string, number>;
}

/** The API finishes a request even if the page closes, but it never receives any later requests. */
async function confirmBeforeLeaving<T>(update: Promise<T>): Promise<T> {
  const confirm = (event: Event): void => event.preventDefault();
  window.addEventListener("beforeunload", confirm);
  try {
    return await update;
  } finally {
    window.removeEventListener("beforeunload", confirm);
  }
}

async function patchInBatches(
  { ids, change, exception }: BulkUpdate,
  dry_run: boolean,
): Promise<BulkUpdateResult> {
  const outcome: BulkUpdateResult = { changed: 0, refused: [], managed: Object.create(null) };
  for (let offset = 0; offset < ids.length; offset += MAX_MONITORS_PER_REQUEST) {
    const batch = ids.slice(offset, offset + MAX_MONITORS_PER_REQUEST);
    const { same = [], different = [] } = Object.groupBy(batch, (id) =>
      exception?.ids.has(id) ? "different" : "same",
    );
    // The selection can't be empty, and an exception takes precedence over it.
    const select = { ids: same.length > 0 ? same : batch.slice(0, 1) };
    const exceptions = exception && [{ ids: different, change: exception.change }];
    const result = await answer(
      api.PATCH("/monitors", { body: { select, change, exceptions, dry_run } }),
    );
    outcome.changed += result.changed;
    outcome.refused.push(...result.refused);
    for (const [source, count] of Object.entries(result.managed ?? {})) {
      outcome.managed[source] = (outcome.managed[source] ?? 0) + count;
    }
  }

  return outcome;
}

export function describeRefusals(refused: RefusedMonitor[]): string {
  const reasons = refused
    .slice(0, MAX_ERRORS_SHOWN)
    .map(
      ({ name, errors }) =>
        `${name}: ${errors.map(({ field, rule }) => `${field} ${rule}`.trim()).join(", ")}`,
    );
  return `${plural(refused.length, "monitor")} cannot be updated. ${reasons.join("; ")}`;
}

/** Returns what `updateMonitors` would do, without changing anything. */
export const previewUpdate = (update: BulkUpdate): Promise<BulkUpdateResult> =>
  patchInBatches(update, true);

/**
 * Returns a summary message. If the API rejects some monitors, this function updates the others and
 * then throws.
 */
export async function updateMonitors(update: BulkUpdate): Promise<string> {
  const { changed, refused } = await confirmBeforeLeaving(patchInBatches(update, false));
  askNow();

  const summary = `${plural(changed, "monitor")} updated.`;
  if (refused.length > 0) throw new Error(`${summary} ${describeRefusals(refused)}`);
  return summary;
}
