// Updates the selected monitors, after showing the API's dry run of the same request.
import { live } from "../api/board";
import { type BulkUpdate, describeRefusals, previewUpdate, updateMonitors } from "../api/bulk";
import { plural } from "../time";
import { excludeHeartbeats, timeoutExceedsInterval } from "./bulk-interval";
import { confirmBulkAction, type Selection } from "./bulk-selection";

/** `effect` completes the sentence "The next apply will …". */
export const describeSources = (managed: Record<string, number>, effect: string): string[] =>
  Object.entries(managed).map(
    ([source, count]) =>
      `Managed as code (${source}): ${plural(count, "monitor")}. The next apply will ${effect}.`,
  );

/** Returns a summary of the result. Throws `Cancelled` unless the user confirms. */
export async function confirmAndUpdate(
  selection: Selection,
  update: BulkUpdate,
  { verb, consequences }: { verb: string; consequences: string[] },
  beforeUpdate?: () => Promise<void>,
): Promise<string> {
  const { changed, refused, managed } = await previewUpdate(update);
  const unchanged = update.ids.length - changed - refused.length;
  if (changed === 0 && refused.length > 0) {
    throw new Error(`Nothing was changed. ${describeRefusals(refused)}`);
  }
  if (changed === 0) return "Nothing to change: the selected monitors already have this setting.";

  await confirmBulkAction(selection, {
    verb,
    count: changed,
    consequences: [
      ...consequences,
      unchanged > 0 ? `Already up to date: ${plural(unchanged, "monitor")}.` : "",
      refused.length > 0 ? describeRefusals(refused) : "",
      ...describeSources(managed, "restore the settings in their files"),
    ],
  });
  await beforeUpdate?.();
  return updateMonitors(update);
}

/** Also lowers any timeout that exceeds the new interval. Heartbeat monitors are skipped. */
export async function updateInterval(selection: Selection, interval: string): Promise<string> {
  const ids = excludeHeartbeats(selection.ids, live.value?.items);
  if (ids.length === 0)
    throw new Error("Edit the schedule of each heartbeat monitor individually.");

  const { refused } = await previewUpdate({ ids, change: { interval } });
  const slowIds = new Set(refused.filter(timeoutExceedsInterval).map(({ id }) => id));
  const exception = { ids: slowIds, change: { interval, timeout: interval } };

  const skipped = selection.ids.length - ids.length;
  const consequences = [
    `The interval becomes ${interval}.`,
    slowIds.size > 0
      ? `The timeout of ${plural(slowIds.size, "monitor")} is reduced to match.`
      : "",
    skipped > 0
      ? `Skips ${plural(skipped, "heartbeat monitor")}, because heartbeat schedules must be edited individually.`
      : "",
  ];
  const update = { ids, change: { interval }, exception };
  return confirmAndUpdate(selection, update, { verb: "Update", consequences });
}
