// Undoes a bulk change of labels, except where a label has been edited again since.
import { updateMonitors } from "../api/bulk";
import { answer, api } from "../api/client";
import { all } from "../api/load";
import { warn } from "../api/warnings";
import { listMonitors } from "./bulk-selection";

/** Maps label names to values. Null stands for a missing label. */
type LabelChange = Record<string, string | null>;

const labelsById = (
  monitors: { id: string; labels?: Record<string, string> }[],
): Map<string, Map<string, string>> =>
  new Map(monitors.map(({ id, labels = {} }) => [id, new Map(Object.entries(labels))]));

/** Call this just before applying `change`. Returns a function that restores the current labels. */
export async function prepareLabelUndo(
  ids: string[],
  change: LabelChange,
): Promise<() => Promise<void>> {
  const before = labelsById((await answer(api.GET("/board"))).items);

  return async () => {
    // The board comes from a cache, so it could miss an edit that was made a moment ago.
    const current = labelsById(await all("/monitors"));
    const editedIds = new Set<string>();
    const idsByPatch = Map.groupBy(
      ids.filter((id) => before.has(id) && current.has(id)),
      (id) => {
        const patch: [string, string | null][] = [];
        for (const [name, assigned] of Object.entries(change)) {
          const original = before.get(id)?.get(name) ?? null;
          const value = current.get(id)?.get(name) ?? null;
          if (value === original) continue;

          if (value === assigned) patch.push([name, original]);
          else editedIds.add(id);
        }
        return JSON.stringify(Object.fromEntries(patch));
      },
    );
    idsByPatch.delete("{}");

    for (const [patch, monitorIds] of idsByPatch) {
      await updateMonitors({ ids: monitorIds, change: { labels: JSON.parse(patch) } });
    }
    if (editedIds.size > 0) {
      const text = `Labels that were edited again keep their newer values: ${listMonitors([...editedIds])}.`;
      warn({ subject: "Undo", text });
    }
  };
}
