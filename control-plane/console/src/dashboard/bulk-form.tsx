// Sets the interval, labels, regions or channels of the chosen monitors.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { changeInterval, changeMonitors } from "../api/bulk";
import { may } from "../api/me";
import { plural } from "../time";
import { Form, Tabs } from "../parts/form";
import { TextField } from "../parts/inputs";
import { Picker } from "../parts/picker";
import { ChannelPicker, LabelPicker, RegionPicker } from "../parts/resource-pickers";
import { did } from "../parts/undo";

const PARTS = [
  ["labels", "Labels"],
  ["interval", "Interval"],
  ["regions", "Regions"],
  ["notify", "Channels"],
] as const;

const labelsOf = (id: string): Record<string, string> => live.value?.items.get(id)?.labels ?? {};

/** Remembers these labels, and answers how to restore them. */
function remember(ids: string[], names: string[]): () => Promise<void> {
  const before = Map.groupBy(ids, (id) =>
    JSON.stringify(names.map((name) => [name, labelsOf(id)[name] ?? null])),
  );
  return async () => {
    for (const [labels, these] of before)
      await changeMonitors(these, { labels: Object.fromEntries(JSON.parse(labels)) });
  };
}

export function BulkForm({ ids, close }: { ids: string[]; close: () => void }): JSX.Element {
  const [part, setPart] = useState<(typeof PARTS)[number][0]>("labels");
  const [added, setAdded] = useState<Record<string, string>>({});
  const [removed, setRemoved] = useState<string[]>([]);
  const [interval, setEvery] = useState("");
  const [regions, setRegions] = useState<string[]>([]);
  const [notify, setNotify] = useState<string[]>([]);
  const send = async (): Promise<void> => {
    const labels = { ...Object.fromEntries(removed.map((name) => [name, null])), ...added };
    const values = { labels, regions: regions.length > 0 ? regions : ["*"], notify };
    const undo = part === "labels" ? remember(ids, Object.keys(labels)) : undefined;
    did(
      await (part === "interval"
        ? changeInterval(ids, interval)
        : changeMonitors(ids, { [part]: values[part] })),
      undo,
    );
    close();
  };
  const present = [...new Set(ids.flatMap((id) => Object.keys(labelsOf(id))))]
    .filter((name) => name !== "team" || may("editor"))
    .sort()
    .map((value) => ({ value }));
  return (
    <div class="sunken whole">
      <Tabs label="Setting to edit" value={part} options={PARTS} choose={setPart} />
      <Form
        key={part}
        send={send}
        submit={`Update ${plural(ids.length, "monitor")}`}
        cancel={close}
        shown={[]}
      >
        {() => (
          <div class="columns">
            {part === "labels" && (
              <LabelPicker sets label="Add labels" name="labels" value={added} change={setAdded} />
            )}
            {part === "labels" && (
              <Picker
                label="Remove labels"
                name="labels"
                options={present}
                value={removed}
                change={setRemoved}
              />
            )}
            {part === "interval" && (
              <TextField
                label="Check every"
                name="interval"
                hint="Heartbeat monitors are skipped. Timeouts longer than the interval are reduced to match."
                example="60s"
                value={interval}
                change={setEvery}
              />
            )}
            {part === "regions" && (
              <RegionPicker
                label="Check from"
                name="regions"
                hint="Replaces the current regions."
                empty="All regions except private ones"
                value={regions}
                change={setRegions}
              />
            )}
            {part === "notify" && (
              <ChannelPicker
                label="Notify"
                name="notify"
                hint="Replaces the current channels."
                empty="Use routes or default channels"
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
