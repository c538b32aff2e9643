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

async function describeReferences(ids: string[]): Promise<string[]> {
  if (ids.length > MAX_REFERENCE_LOOKUPS) {
    return [
      `Status pages, SLOs, reports and other monitors may refer to them. To list these, select at most ${MAX_REFERENCE_LOOKUPS} monitors.`,
    ];
  }

  const references = new Map<string, MonitorReference>();
  const lookups = ids.map((id) => answer(api.GET("/monitors/{id}/references", byId(id))));
  for (const reference of (await Promise.all(lookups)).flatMap(({ items }) => items)) {
    if (!ids.includes(reference.id)) references.set(reference.id, reference);
  }
  return [...Map.groupBy(references.values(), ({ kind }) => kind)].map(([kind, items]) => {
    const names = abbreviateNames(items.map(({ name }) => name));
    if (kind === "monitor") return `A monitor can't be deleted while these depend on it: ${names}.`;
    const noun = kind === "objective" ? "SLO" : kind.replaceAll("-", " ");
    return `Used by ${plural(items.length, noun)}: ${names}.`;
  });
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
  const { ids } = selection;
  const [references, { managed }] = await Promise.all([
    describeReferences(ids),
    previewUpdate({ ids, change: {} }),
  ]);
  await confirmBulkAction(selection, {
    verb: "Delete",
    danger: true,
    consequences: [
      "This cannot be undone. Open incidents are resolved, with a notification. Check results and past incidents are kept.",
      ...references,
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
  const [reason] = blocked.values();
  if (!reason) return summary;
  throw new Error(
    `${summary} Not deleted: ${listMonitors([...blocked.keys()])}. ${formatError(reason)}`,
  );
}
