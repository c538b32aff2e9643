// Edits the interval, labels, regions or channels of the selected monitors.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { updateMonitors } from "../api/bulk";
import { hasRole } from "../api/me";
import { plural } from "../time";
import { Form, Tabs } from "../parts/form";
import { TextField } from "../parts/inputs";
import { Picker } from "../parts/picker";
import { ChannelPicker, LabelPicker, RegionPicker } from "../parts/resource-pickers";
import { formatLabels } from "../parts/picker-input";
import { did } from "../parts/undo";
import type { Selection } from "./bulk-selection";
import { confirmAndUpdate, updateInterval } from "./bulk-update";

const SETTING_TABS = [
  ["labels", "Labels"],
  ["interval", "Interval"],
  ["regions", "Regions"],
  ["notify", "Channels"],
] as const;

const getMonitorLabels = (id: string): Record<string, string> =>
  live.value?.items.get(id)?.labels ?? {};

/** Records the current values of the given labels, and returns a function that restores them. */
function snapshotLabels(ids: string[], names: string[]): () => Promise<void> {
  const idsByLabels = Map.groupBy(ids, (id) =>
    JSON.stringify(names.map((name) => [name, getMonitorLabels(id)[name] ?? null])),
  );
  return async () => {
    for (const [labels, monitorIds] of idsByLabels) {
      const change = { labels: Object.fromEntries(JSON.parse(labels)) };
      await updateMonitors({ ids: monitorIds, change });
    }
  };
}

interface BulkFormProps {
  selection: Selection;
  close: () => void;
}

export function BulkForm({ selection, close }: BulkFormProps): JSX.Element {
  const { ids } = selection;
  const [setting, setSetting] = useState<(typeof SETTING_TABS)[number][0]>("labels");
  const [addedLabels, setAddedLabels] = useState<Record<string, string>>({});
  const [removedLabels, setRemovedLabels] = useState<string[]>([]);
  const [interval, setCheckInterval] = useState("");
  const [regions, setRegions] = useState<string[]>([]);
  const [notify, setNotify] = useState<string[]>([]);

  const describeChange = (): string[] => {
    if (setting === "regions") {
      return [
        `Replaces their regions with ${regions.join(", ") || "all regions except private ones"}.`,
      ];
    }
    if (setting === "notify") {
      return notify.length > 0
        ? [`Replaces their channels with ${notify.join(", ")}.`]
        : ["Removes their channels, so that only routes or default channels notify anyone."];
    }
    const added = formatLabels(addedLabels).join(", ");
    return [
      added && `Sets ${added}, replacing any other value.`,
      removedLabels.length > 0 ? `Removes ${removedLabels.join(", ")}.` : "",
      "Routes, silences, SLOs and status pages that select by label will follow the new labels.",
    ];
  };

  const handleSubmit = async (): Promise<void> => {
    const labels = {
      ...Object.fromEntries(removedLabels.map((name) => [name, null])),
      ...addedLabels,
    };
    const values = { labels, regions: regions.length > 0 ? regions : ["*"], notify };
    const undo = setting === "labels" ? snapshotLabels(ids, Object.keys(labels)) : undefined;
    did(
      await (setting === "interval"
        ? updateInterval(selection, interval)
        : confirmAndUpdate(
            selection,
            { ids, change: { [setting]: values[setting] } },
            { verb: "Update", consequences: describeChange() },
          )),
      undo,
    );
    close();
  };

  const existingLabels = [...new Set(ids.flatMap((id) => Object.keys(getMonitorLabels(id))))]
    .filter((name) => name !== "team" || hasRole("editor"))
    .sort()
    .map((value) => ({ value }));

  return (
    <div class="sunken whole">
      <Tabs label="Setting to edit" value={setting} options={SETTING_TABS} choose={setSetting} />
      <Form
        key={setting}
        send={handleSubmit}
        submit={`Update ${plural(ids.length, "monitor")}`}
        cancel={close}
        shown={[]}
      >
        {() => (
          <div class="columns">
            {setting === "labels" && (
              <LabelPicker
                assignsLabels
                label="Add labels"
                name="labels"
                value={addedLabels}
                change={setAddedLabels}
              />
            )}
            {setting === "labels" && (
              <Picker
                label="Remove labels"
                name="labels"
                options={existingLabels}
                value={removedLabels}
                change={setRemovedLabels}
              />
            )}
            {setting === "interval" && (
              <TextField
                label="Check every"
                name="interval"
                hint="Heartbeat monitors are skipped. Timeouts longer than the interval are reduced to match."
                example="60s"
                value={interval}
                change={setCheckInterval}
              />
            )}
            {setting === "regions" && (
              <RegionPicker
                label="Check from"
                name="regions"
                hint="Replaces the current regions."
                placeholder="All regions except private ones"
                value={regions}
                change={setRegions}
              />
            )}
            {setting === "notify" && (
              <ChannelPicker
                label="Notify"
                name="notify"
                hint="Replaces the current channels."
                placeholder="Use routes or default channels"
                value={notify}
                change={setNotify}
              />
            )}
          </div>
        )}
      </Form>
    </div>
  );
}
