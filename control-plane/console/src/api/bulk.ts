// Updates many monitors at once, in batches that fit the API's request limit.
import { timeoutExceedsInterval, excludeHeartbeats } from "../dashboard/bulk-interval";
import { plural } from "../time";
import { askNow, live } from "./board";
import { answer, api } from "./client";
import type { FieldProblem } from "./types";

/** The default monitor limit. Many more IDs wouldn't fit into one request. */
const MAX_MONITORS_PER_REQUEST = 10_000;
const MAX_ERRORS_SHOWN = 3;

interface BulkUpdateResult {
  changed: number;
  refused: { id: string; name: string; errors: FieldProblem[] }[];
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

type Change = Record<string, unknown>;

interface BulkUpdateOptions {
  /** The monitors that get a different change. */
  exception?: { ids: Set<string>; change: Change };
  dry_run?: boolean;
}

async function patchInBatches(
  ids: string[],
  change: Change,
  { exception, dry_run }: BulkUpdateOptions = {},
): Promise<BulkUpdateResult> {
  const outcome: BulkUpdateResult = { changed: 0, refused: [] };
  for (let offset = 0; offset < ids.length; offset += MAX_MONITORS_PER_REQUEST) {
    const batch = ids.slice(offset, offset + MAX_MONITORS_PER_REQUEST);
    const { same = [], different = [] } = Object.groupBy(batch, (id) =>
      exception?.ids.has(id) ? "different" : "same",
    );
    // The selection can't be empty, and an exception takes precedence over it.
    const select = { ids: same.length > 0 ? same : batch.slice(0, 1) };
    const exceptions = exception && [{ ids: different, change: exception.change }];
    const result = await confirmBeforeLeaving(
      answer(api.PATCH("/monitors", { body: { select, change, exceptions, dry_run } })),
    );
    outcome.changed += result.changed;
    outcome.refused.push(...result.refused);
  }

  return outcome;
}

function summariseOrThrow({ changed, refused }: BulkUpdateResult, notes: string[] = []): string {
  askNow();
  const summary = [`${plural(changed, "monitor")} updated.`, ...notes].join(" ");
  const errorMessages = refused.map(
    ({ name, errors }) =>
      `${name}: ${errors.map(({ field, rule }) => `${field} ${rule}`.trim()).join(", ")}`,
  );
  if (errorMessages.length > 0) {
    throw new Error(
      `${summary} ${errorMessages.length} could not be updated. ${errorMessages.slice(0, MAX_ERRORS_SHOWN).join("; ")}`,
    );
  }
  return summary;
}

/**
 * Returns a summary message. If the API rejects some monitors, this function updates the others and
 * then throws.
 */
export const updateMonitors = async (
  ids: string[],
  change: Record<string, unknown>,
): Promise<string> => summariseOrThrow(await patchInBatches(ids, change));

/**
 * Sets the check interval. If a monitor's timeout exceeds the new interval, the timeout is lowered
 * too. Heartbeat monitors are skipped.
 */
export async function updateInterval(ids: string[], interval: string): Promise<string> {
  const eligibleIds = excludeHeartbeats(ids, live.value?.items);
  const preview = await patchInBatches(eligibleIds, { interval }, { dry_run: true });
  const slowIds = new Set(preview.refused.filter(timeoutExceedsInterval).map(({ id }) => id));
  const exception = { ids: slowIds, change: { interval, timeout: interval } };
  const result = await patchInBatches(eligibleIds, { interval }, { exception });

  const notes: string[] = [];
  const reducedCount = slowIds.size - result.refused.filter(({ id }) => slowIds.has(id)).length;
  if (reducedCount > 0) {
    notes.push(`Reduced the timeout of ${plural(reducedCount, "monitor")} to match the interval.`);
  }
  if (eligibleIds.length < ids.length) {
    notes.push(
      `Skipped ${plural(ids.length - eligibleIds.length, "heartbeat monitor")}, because heartbeat schedules must be edited individually.`,
    );
  }

  return summariseOrThrow(result, notes);
}
