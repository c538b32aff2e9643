// Edits the interval, labels, regions or channels of the selected monitors.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { hasRole } from "../api/me";
import { Form, Tabs } from "../parts/form";
import { TextField } from "../parts/inputs";
import { Picker } from "../parts/picker";
import { formatLabels } from "../parts/picker-input";
import { ChannelPicker, LabelPicker, RegionPicker } from "../parts/resource-pickers";
import { did } from "../parts/undo";
import { plural } from "../time";
import type { Selection } from "./bulk-selection";
import { prepareLabelUndo } from "./bulk-undo";
import { confirmAndUpdate, updateInterval } from "./bulk-update";

const SETTING_TABS = [
  ["labels", "Labels"],
  ["interval", "Interval"],
  ["regions", "Regions"],
  ["notify", "Channels"],
] as const;

const getMonitorLabels = (id: string): Record<string, string> =>
  live.value?.items.get(id)?.labels ?? {};

/** Shortens `env:prod` to `env`, unless that would also remove other values of the label. */
function toLabelName(ids: string[], text: string): string {
  const [, name = "", value] = /^(.+?)\s*[:=]\s*(.+)$/.exec(text) ?? [];
  const values = new Set(ids.flatMap((id) => getMonitorLabels(id)[name] ?? []));
  return value && values.size === 1 && values.has(value) ? name : text;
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
    let undo: (() => Promise<void>) | undefined;
    const prepareUndo = async (): Promise<void> => {
      if (setting === "labels") undo = await prepareLabelUndo(ids, labels);
    };

    const summary = await (setting === "interval"
      ? updateInterval(selection, interval)
      : confirmAndUpdate(
          selection,
          { ids, change: { [setting]: values[setting] } },
          { verb: "Update", consequences: describeChange() },
          prepareUndo,
        ));
    did(summary, undo);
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
                hint="Enter label names. Each label is removed whatever its value."
                options={existingLabels}
                normalise={(text) => toLabelName(ids, text)}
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
