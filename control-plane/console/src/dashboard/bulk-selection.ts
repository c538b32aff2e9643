// Describes the selected monitors in the confirmation of a bulk action.
import { live } from "../api/board";
import { Cancelled, confirmAction } from "../parts/confirm-dialog";
import { plural } from "../time";
import { abbreviateNames } from "../words";

const MAX_NAMES_SHOWN = 10;

export interface Selection {
  ids: string[];
  /** The selected monitors that the dashboard's current filter doesn't show. */
  hiddenIds: string[];
}

export const monitorNames = (ids: string[]): string[] =>
  ids.flatMap((id) => live.value?.items.get(id)?.name ?? []);

export const listMonitors = (ids: string[]): string =>
  abbreviateNames(monitorNames(ids), ids.length, MAX_NAMES_SHOWN);

interface BulkQuestion {
  /** The confirm button's label, which also starts the title. */
  verb: string;
  /** The number of monitors that the action changes. Defaults to the whole selection. */
  count?: number;
  consequences: string[];
  danger?: boolean;
}

/** Throws `Cancelled` unless the user confirms. */
export async function confirmBulkAction(
  { ids, hiddenIds }: Selection,
  { verb, count = ids.length, consequences, danger }: BulkQuestion,
): Promise<void> {
  const paragraphs = [
    hiddenIds.length > 0 &&
      `The current filter hides ${plural(hiddenIds.length, "selected monitor")}: ${listMonitors(hiddenIds)}.`,
    hiddenIds.length < ids.length && `Selected: ${listMonitors(ids)}.`,
    ...consequences,
  ];
  const question = `${verb} ${plural(count, "monitor")}? ${paragraphs.filter(Boolean).join("\n\n")}`;
  if (!(await confirmAction(question, { confirmLabel: verb, danger }))) throw new Cancelled();
}
