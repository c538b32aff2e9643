// Creates or changes a schedule that mails a report.
import type { JSX } from "preact";
import { api, byId } from "../api/client";
import { defaultLabels } from "../api/me";
import { type NewReportSchedule, type ReportSchedule, calendarUnitValues } from "../api/types";
import { mailAddresses } from "../parts/picker-input";
import { useDraft } from "../parts/use-draft";
import { Form } from "../parts/form";
import { LOCAL_ZONE, SelectField, TextField } from "../parts/inputs";
import { SourceNote } from "../settings/sources";
import { CONTENT_FIELDS, ContentFields, optionalTexts } from "./content-fields";

export function ScheduleForm({
  stored,
  close,
}: {
  stored?: ReportSchedule;
  close: () => void;
}): JSX.Element {
  const [{ revision, ...draft }, change] = useDraft(() => ({
    revision: stored?.revision,
    name: stored?.name ?? "",
    to: stored?.to.join(", ") ?? "",
    every: stored?.every ?? "month",
    time_zone: stored ? (stored.time_zone ?? "UTC") : LOCAL_ZONE,
    title: stored?.title ?? "",
    group_by: stored?.group_by ?? "",
    monitors: stored?.monitors ?? [],
    labels: stored?.labels ?? defaultLabels(),
    public: stored?.public ?? false,
  }));
  const send = async (): Promise<void> => {
    const body: NewReportSchedule = {
      ...draft,
      ...optionalTexts(draft),
      to: mailAddresses(draft.to),
    };
    await (stored
      ? api.PUT("/report-schedules/{id}", { ...byId(stored.id, revision), body })
      : api.POST("/report-schedules", { body }));
    close();
  };
  return (
    <div class="sunken whole">
      <SourceNote source={stored?.source} />
      <Form
        send={send}
        submit={stored ? "Save" : "Create schedule"}
        cancel={close}
        shown={[...CONTENT_FIELDS, "name", "to"]}
      >
        {(problems) => (
          <>
            <div class="field-row">
              <TextField
                label="Name"
                name="name"
                problems={problems}
                example="monthly"
                value={draft.name}
                change={(name) => change({ name })}
              />
              <TextField
                label="Recipients"
                name="to"
                problems={problems}
                hint="Email addresses, separated by commas."
                value={draft.to}
                change={(to) => change({ to })}
              />
              <SelectField
                label="Every"
                name="every"
                hint="The report is emailed an hour after the period ends."
                options={calendarUnitValues}
                value={draft.every}
                change={(every) => change({ every })}
              />
            </div>
            <ContentFields problems={problems} value={draft} change={change} />
          </>
        )}
      </Form>
    </div>
  );
}
