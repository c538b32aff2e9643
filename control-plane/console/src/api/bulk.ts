// Updates many monitors at once, in batches that fit the API's request limit.
import { timeoutExceedsInterval, excludeHeartbeats } from "../dashboard/bulk-interval";
import { plural } from "../time";
import { askNow, live } from "./board";
import { answer, api } from "./client";
import type { FieldProblem } from "./types";

const MAX_MONITORS_PER_REQUEST = 1000;
const MAX_ERRORS_SHOWN = 3;

interface BulkUpdateResult {
  changed: number;
  refused: { name: string; errors: FieldProblem[] }[];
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
  ids: string[],
  change: Record<string, unknown>,
): Promise<BulkUpdateResult> {
  const outcome: BulkUpdateResult = { changed: 0, refused: [] };
  for (let offset = 0; offset < ids.length; offset += MAX_MONITORS_PER_REQUEST) {
    const select = { ids: ids.slice(offset, offset + MAX_MONITORS_PER_REQUEST) };
    const result = await confirmBeforeLeaving(
      answer(api.PATCH("/monitors", { body: { select, change } })),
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
  const monitors = live.value?.items;
  const eligibleIds = excludeHeartbeats(ids, monitors);
  const idByName = new Map(eligibleIds.map((id) => [monitors?.get(id)?.name, id]));
  const firstAttempt = await patchInBatches(eligibleIds, { interval });
  const { slow: timeoutRejections = [], others: otherRejections = [] } = Object.groupBy(
    firstAttempt.refused,
    (rejection) =>
      timeoutExceedsInterval(rejection) && idByName.has(rejection.name) ? "slow" : "others",
  );
  const secondAttempt = await patchInBatches(
    timeoutRejections.flatMap(({ name }) => idByName.get(name) ?? []),
    { interval, timeout: interval },
  );
  const notes: string[] = [];
  if (secondAttempt.changed > 0) {
    notes.push(
      `Reduced the timeout of ${plural(secondAttempt.changed, "monitor")} to match the interval.`,
    );
  }
  if (eligibleIds.length < ids.length) {
    notes.push(
      `Skipped ${plural(ids.length - eligibleIds.length, "heartbeat monitor")}, because heartbeat schedules must be edited individually.`,
    );
  }

  return summariseOrThrow(
    {
      changed: firstAttempt.changed + secondAttempt.changed,
      refused: [...otherRejections, ...secondAttempt.refused],
    },
    notes,
  );
}
