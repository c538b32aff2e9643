// The form for creating or editing an SLO.
import type { JSX } from "preact";
import { api } from "../api/client";
import { defaultLabels } from "../api/me";
import { useSaveEdit } from "../api/save-edit";
import { asTypedNumber } from "../api/typed-number";
import type { NewObjective, Objective } from "../api/types";
import { useDraft } from "../parts/use-draft";
import { Form } from "../parts/form";
import { CheckboxField, LOCAL_ZONE, SelectField, TextField, TimeZoneField } from "../parts/inputs";
import { ChannelPicker } from "../parts/resource-pickers";
import { ManagedAsCodeNotice } from "../settings/sources";
import { SelectionFields } from "../parts/monitor-selection";

const INLINE_ERROR_FIELDS = [
  "name",
  "title",
  "monitors",
  "labels",
  "selector",
  "target",
  "latency",
  "window",
  "time_zone",
  "notify",
];

const WINDOW_LABELS = { rolling: "Rolling", month: "Calendar month" };

interface ObjectiveFormProps {
  existing?: Objective;
  close: () => void;
}

export function ObjectiveForm({ existing, close }: ObjectiveFormProps): JSX.Element {
  const saveEdit = useSaveEdit("/objectives/{id}", existing);
  const [{ isCalendarMonth, ...draft }, change] = useDraft(() => ({
    isCalendarMonth: existing?.window === "month",
    name: existing?.name ?? "",
    title: existing?.title ?? "",
    monitors: existing?.monitors ?? [],
    labels: existing?.labels ?? defaultLabels(),
    selector: (existing?.selector ?? "") as string | null,
    target: String(existing?.target ?? 99.9),
    latency: existing?.latency ?? "",
    window: existing && existing.window !== "month" ? existing.window : "30d",
    time_zone: existing?.window === "month" ? (existing.time_zone ?? "UTC") : LOCAL_ZONE,
    count_maintenance: existing?.count_maintenance ?? false,
    alerts: existing?.alerts ?? true,
    notify: existing?.notify ?? [],
  }));

  const handleSubmit = async (): Promise<void> => {
    const body: NewObjective = {
      ...draft,
      title: draft.title.trim() || undefined,
      target: asTypedNumber(draft.target),
      latency: draft.latency.trim() || undefined,
      window: isCalendarMonth ? "month" : draft.window,
      time_zone: (isCalendarMonth && draft.time_zone.trim()) || undefined,
    };
    await (existing
      ? saveEdit(body, (request) => api.PUT("/objectives/{id}", request))
      : api.POST("/objectives", { body }));
    close();
  };

  return (
    <div class="sunken whole">
      <ManagedAsCodeNotice source={existing?.source} />
      <Form
        send={handleSubmit}
        submit={existing ? "Save" : "Create SLO"}
        cancel={close}
        shown={INLINE_ERROR_FIELDS}
      >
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
                placeholder={draft.name}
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
                placeholder="None (availability only)"
                example="500ms"
                value={draft.latency}
                change={(latency) => change({ latency })}
              />
              <SelectField
                label="Window"
                name="period"
                options={["rolling", "month"]}
                optionLabels={WINDOW_LABELS}
                value={isCalendarMonth ? "month" : "rolling"}
                change={(windowType) => change({ isCalendarMonth: windowType === "month" })}
              />
              {isCalendarMonth ? (
                <TimeZoneField
                  label="Time zone"
                  name="time_zone"
                  problems={problems}
                  placeholder="UTC"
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
              placeholder="Use routes or default channels"
              value={draft.notify}
              change={(notify) => change({ notify })}
            />
            <CheckboxField
              label="Alert when the error budget burns too fast"
              value={draft.alerts}
              change={(alerts) => change({ alerts })}
            />
            <CheckboxField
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
