// The toolbar that acts on the monitors selected on the dashboard.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow, live } from "../api/board";
import { updateMonitors } from "../api/bulk";
import { answer, api, byId } from "../api/client";
import { silence } from "../api/silence";
import type { BoardItem } from "../api/types";
import { chooseNone, chosen } from "../parts/bulk";
import { Action } from "../parts/form";
import { toState } from "../parts/glyph";
import { did } from "../parts/undo";
import { plural } from "../time";
import { STATE } from "../words";
import { confirmAndDelete } from "./bulk-delete";
import { BulkForm } from "./bulk-form";
import { confirmBulkAction, monitorNames, type Selection } from "./bulk-selection";
import { confirmAndUpdate } from "./bulk-update";

const MAX_MONITORS_TO_CHECK = 20;

async function setEnabled(selection: Selection, enabled: boolean): Promise<void> {
  const { ids } = selection;
  const changedIds = ids.filter((id) => live.value?.items.get(id)?.enabled === !enabled);
  const question = enabled
    ? { verb: "Resume", consequences: ["Their checks and alerts start again."] }
    : { verb: "Pause", consequences: ["Their checks and alerts stop until you resume them."] };

  const summary = await confirmAndUpdate(selection, { ids, change: { enabled } }, question);
  const undo = (): Promise<string> =>
    updateMonitors({ ids: changedIds, change: { enabled: !enabled } });
  did(summary, changedIds.length > 0 ? undo : undefined);
}

async function silenceForAnHour(selection: Selection): Promise<void> {
  const consequences = ["They send no alerts for 1 hour. Their checks continue."];
  await confirmBulkAction(selection, { verb: "Silence", consequences });

  const summary = `${plural(selection.ids.length, "monitor")} silenced for 1h.`;
  did(summary, await silence(monitorNames(selection.ids), summary));
}

async function checkNow(selection: Selection): Promise<void> {
  if (selection.hiddenIds.length > 0) {
    const consequences = ["The results are saved and can trigger alerts."];
    await confirmBulkAction(selection, { verb: "Check", consequences });
  }

  const checks = await Promise.all(
    selection.ids.map((id) => answer(api.POST("/monitors/{id}/check", byId(id)))),
  );
  const counts = [...Map.groupBy(checks, ({ verdict }) => toState(verdict))].map(
    ([state, group]) => `${group.length} ${STATE[state].toLowerCase()}`,
  );
  did(`Check results: ${counts.join(", ")}.`);
  askNow();
}

async function deleteSelection(selection: Selection): Promise<void> {
  did(await confirmAndDelete(selection));
  chooseNone();
}

/** `shown` contains the monitors that match the dashboard's filter. */
export function BulkBar({ shown }: { shown: BoardItem[] }): JSX.Element {
  const [isEditing, setEditing] = useState(false);
  const shownIds = new Set(shown.map(({ id }) => id));
  const ids = [...chosen.value].filter((id) => live.value?.items.has(id));
  const selection = { ids, hiddenIds: ids.filter((id) => !shownIds.has(id)) };
  const hiddenCount = selection.hiddenIds.length;

  const deselectHidden = (): void => {
    chosen.value = new Set(ids.filter((id) => shownIds.has(id)));
  };

  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset can't contain the edit form.
    <div class="bulk" role="group" aria-label="Selected monitors">
      <b>
        {plural(ids.length, "monitor")} selected
        {hiddenCount > 0 && `, ${hiddenCount.toLocaleString()} hidden by the filter`}
      </b>
      {hiddenCount > 0 && (
        <button type="button" class="button" onClick={deselectHidden}>
          Deselect hidden
        </button>
      )}
      <Action act={() => setEnabled(selection, false)}>Pause</Action>
      <Action act={() => setEnabled(selection, true)}>Resume</Action>
      <Action act={() => silenceForAnHour(selection)}>Silence for 1h</Action>
      {ids.length <= MAX_MONITORS_TO_CHECK && (
        <Action act={() => checkNow(selection)}>Check now</Action>
      )}
      <button
        type="button"
        class="button"
        aria-expanded={isEditing}
        onClick={() => setEditing(!isEditing)}
      >
        Edit…
      </button>
      <Action act={() => deleteSelection(selection)}>Delete</Action>
      <button type="button" class="button" onClick={chooseNone}>
        Clear selection
      </button>
      {isEditing && <BulkForm selection={selection} close={() => setEditing(false)} />}
    </div>
  );
}
