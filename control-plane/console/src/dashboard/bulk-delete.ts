// Deletes the selected monitors, after listing what else that affects.
import { askNow } from "../api/board";
import { previewUpdate } from "../api/bulk";
import { answer, api, byId, Refused } from "../api/client";
import type { MonitorReference } from "../api/types";
import { formatError } from "../errors";
import { plural } from "../time";
import { abbreviateNames } from "../words";
import { confirmBulkAction, listMonitors, type Selection } from "./bulk-selection";
import { describeSources } from "./bulk-update";

/** Each lookup is one request. */
const MAX_REFERENCE_LOOKUPS = 100;

interface References {
  /** The selected monitors that can't be deleted, because a remaining monitor depends on them. */
  requiredIds: string[];
  descriptions: string[];
}

async function loadReferences(ids: string[]): Promise<References> {
  if (ids.length > MAX_REFERENCE_LOOKUPS) {
    const description = `Status pages, SLOs, reports and other monitors may refer to them. To list these, select at most ${MAX_REFERENCE_LOOKUPS} monitors.`;
    return { requiredIds: [], descriptions: [description] };
  }

  const lookups = await Promise.all(
    ids.map(async (id) => {
      const { items } = await answer(api.GET("/monitors/{id}/references", byId(id)));
      return { id, items };
    }),
  );

  // A selected monitor that has to remain also keeps the monitors that it depends on.
  const deletable = new Set(ids);
  const isDependent = ({ kind, id }: MonitorReference): boolean =>
    kind === "monitor" && !deletable.has(id);
  for (let previousSize = -1; previousSize !== deletable.size;) {
    previousSize = deletable.size;
    for (const { id, items } of lookups) if (items.some(isDependent)) deletable.delete(id);
  }

  const references = lookups.flatMap(({ id, items }) =>
    items.filter((item) => (deletable.has(id) ? item.kind !== "monitor" : isDependent(item))),
  );
  const requiredIds = ids.filter((id) => !deletable.has(id));
  const unique = new Map(references.map((reference) => [reference.id, reference]));
  const descriptions = [...Map.groupBy(unique.values(), ({ kind }) => kind)].map(
    ([kind, items]) => {
      const names = abbreviateNames(items.map(({ name }) => name));
      if (kind === "monitor") {
        return `${listMonitors(requiredIds)} can't be deleted while these depend on ${requiredIds.length === 1 ? "it" : "them"}: ${names}.`;
      }
      const noun = kind === "objective" ? "SLO" : kind.replaceAll("-", " ");
      return `Used by ${plural(items.length, noun)}: ${names}.`;
    },
  );
  return { requiredIds, descriptions };
}

/** Returns the monitors that other monitors depend on, with the API's explanation. */
async function deleteEach(ids: string[]): Promise<Map<string, Refused>> {
  const blocked = new Map<string, Refused>();
  for (const id of ids) {
    try {
      await api.DELETE("/monitors/{id}", byId(id));
    } catch (error) {
      if (error instanceof Refused && error.status === 409) blocked.set(id, error);
      else if (!(error instanceof Refused && error.status === 404)) {
        throw new Error(`Stopped deleting at ${listMonitors([id])}. ${formatError(error)}`);
      }
    }
  }
  return blocked;
}

/** Returns a summary, or throws if a monitor remains. */
export async function confirmAndDelete(selection: Selection): Promise<string> {
  const { requiredIds, descriptions } = await loadReferences(selection.ids);
  const ids = selection.ids.filter((id) => !requiredIds.includes(id));
  if (ids.length === 0) throw new Error(descriptions.join(" "));

  const { managed } = await previewUpdate({ ids, change: {} });
  await confirmBulkAction(selection, {
    verb: "Delete",
    count: ids.length,
    danger: true,
    consequences: [
      "This cannot be undone. Open incidents are resolved, with a notification. Check results and past incidents are kept.",
      ...descriptions,
      ...describeSources(managed, "create them again"),
    ],
  });

  // A monitor can be deleted once the selected monitors that depend on it are gone.
  let remaining = ids;
  let blocked = await deleteEach(remaining);
  while (blocked.size > 0 && blocked.size < remaining.length) {
    remaining = [...blocked.keys()];
    blocked = await deleteEach(remaining);
  }
  askNow();

  const summary = `${plural(ids.length - blocked.size, "monitor")} deleted.`;
  const keptIds = [...requiredIds, ...blocked.keys()];
  if (keptIds.length === 0) return summary;

  const [refusal] = blocked.values();
  const reason = refusal ? formatError(refusal) : "Remove the dependencies first.";
  throw new Error(`${summary} Not deleted: ${listMonitors(keptIds)}. ${reason}`);
}
