// Creates or changes an objective.
import type { JSX } from "preact";
import { api, byId } from "../api/client";
import { defaultLabels } from "../api/me";
import type { NewObjective, Objective } from "../api/types";
import { useDraft } from "../parts/use-draft";
import { Form } from "../parts/form";
import { CheckField, LOCAL_ZONE, SelectField, TextField, ZoneField } from "../parts/inputs";
import { ChannelPicker } from "../parts/resource-pickers";
import { SourceNote } from "../settings/sources";
import { targetOf } from "./budget";
import { SelectionFields } from "../parts/monitor-selection";

const SHOWN = [
  "name",
  "title",
  "monitors",
  "labels",
  "target",
  "latency",
  "window",
  "time_zone",
  "notify",
];
const WINDOWS = { rolling: "Rolling", month: "Calendar month" };

export function ObjectiveForm({
  stored,
  close,
}: {
  stored?: Objective;
  close: () => void;
}): JSX.Element {
  const [{ revision, isMonth, ...draft }, change] = useDraft(() => ({
    revision: stored?.revision,
    isMonth: stored?.window === "month",
    name: stored?.name ?? "",
    title: stored?.title ?? "",
    monitors: stored?.monitors ?? [],
    labels: stored?.labels ?? defaultLabels(),
    target: String(stored?.target ?? 99.9),
    latency: stored?.latency ?? "",
    window: stored && stored.window !== "month" ? stored.window : "30d",
    time_zone: stored?.window === "month" ? (stored.time_zone ?? "UTC") : LOCAL_ZONE,
    count_maintenance: stored?.count_maintenance ?? false,
    alerts: stored?.alerts ?? true,
    notify: stored?.notify ?? [],
  }));
  const send = async (): Promise<void> => {
    const body: NewObjective = {
      ...draft,
      title: draft.title.trim() || undefined,
      // The API refuses 0 with the rule for targets.
      target: targetOf(draft.target) || 0,
      latency: draft.latency.trim() || undefined,
      window: isMonth ? "month" : draft.window,
      time_zone: (isMonth && draft.time_zone.trim()) || undefined,
    };
    await (stored
      ? api.PUT("/objectives/{id}", { ...byId(stored.id, revision), body })
      : api.POST("/objectives", { body }));
    close();
  };
  return (
    <div class="sunken whole">
      <SourceNote source={stored?.source} />
      <Form send={send} submit={stored ? "Save" : "Create SLO"} cancel={close} shown={SHOWN}>
        {(problems) => (
          <>
            <div class="field-row">
              <TextField
                label="Name"
                name="name"
                problems={problems}
                example="checkout"
                value={draft.name}
                change={(name) => change({ name })}
              />
              <TextField
                label="Title"
                name="title"
                problems={problems}
                empty={draft.name}
                hint="Shown in customer reports."
                value={draft.title}
                change={(title) => change({ title })}
              />
            </div>
            <SelectionFields required problems={problems} value={draft} change={change} />
            <div class="field-row">
              <TextField
                label="Target (%)"
                name="target"
                problems={problems}
                hint="The percentage of time that the monitors must be healthy."
                value={draft.target}
                change={(target) => change({ target })}
              />
              <TextField
                label="Response time threshold"
                name="latency"
                problems={problems}
                empty="None (availability only)"
                example="500ms"
                value={draft.latency}
                change={(latency) => change({ latency })}
              />
              <SelectField
                label="Window"
                name="period"
                options={["rolling", "month"]}
                words={WINDOWS}
                value={isMonth ? "month" : "rolling"}
                change={(word) => change({ isMonth: word === "month" })}
              />
              {isMonth ? (
                <ZoneField
                  label="Time zone"
                  name="time_zone"
                  problems={problems}
                  empty="UTC"
                  value={draft.time_zone}
                  change={(time_zone) => change({ time_zone })}
                />
              ) : (
                <TextField
                  label="Window length"
                  name="window"
                  problems={problems}
                  example="30d"
                  value={draft.window}
                  change={(window) => change({ window })}
                />
              )}
            </div>
            <ChannelPicker
              label="Notify"
              name="notify"
              problems={problems}
              empty="Use routes or default channels"
              value={draft.notify}
              change={(notify) => change({ notify })}
            />
            <CheckField
              label="Alert when the error budget burns too fast"
              value={draft.alerts}
              change={(alerts) => change({ alerts })}
            />
            <CheckField
              label="Include maintenance windows in the SLO"
              value={draft.count_maintenance}
              change={(count_maintenance) => change({ count_maintenance })}
            />
          </>
        )}
      </Form>
    </div>
  );
}
