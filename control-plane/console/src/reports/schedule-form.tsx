// The form for creating or editing a scheduled email report.
import type { JSX } from "preact";
import { api } from "../api/client";
import { defaultLabels } from "../api/me";
import { useSaveEdit } from "../api/save-edit";
import { type NewReportSchedule, type ReportSchedule, calendarUnitValues } from "../api/types";
import { parseEmailAddresses } from "../parts/picker-input";
import { useDraft } from "../parts/use-draft";
import { Form } from "../parts/form";
import { LOCAL_ZONE, SelectField, TextField } from "../parts/inputs";
import { ManagedAsCodeNotice } from "../settings/sources";
import { REPORT_CONTENT_FIELD_NAMES, ReportContentFields, omitBlankFields } from "./content-fields";

interface ScheduleFormProps {
  existing?: ReportSchedule;
  close: () => void;
}

export function ScheduleForm({ existing, close }: ScheduleFormProps): JSX.Element {
  const saveEdit = useSaveEdit("/report-schedules/{id}", existing);
  const [draft, change] = useDraft(() => ({
    name: existing?.name ?? "",
    to: existing?.to.join(", ") ?? "",
    every: existing?.every ?? "month",
    time_zone: existing ? (existing.time_zone ?? "UTC") : LOCAL_ZONE,
    title: existing?.title ?? "",
    group_by: existing?.group_by ?? "",
    monitors: existing?.monitors ?? [],
    labels: existing?.labels ?? defaultLabels(),
    selector: (existing?.selector ?? "") as string | null,
    public: existing?.public ?? false,
  }));

  const handleSubmit = async (): Promise<void> => {
    const body: NewReportSchedule = {
      ...draft,
      ...omitBlankFields(draft),
      to: parseEmailAddresses(draft.to),
    };
    await (existing
      ? saveEdit(body, (request) => api.PUT("/report-schedules/{id}", request))
      : api.POST("/report-schedules", { body }));
    close();
  };

  return (
    <div class="sunken whole">
      <ManagedAsCodeNotice source={existing?.source} />
      <Form
        send={handleSubmit}
        submit={existing ? "Save" : "Create schedule"}
        cancel={close}
        shown={[...REPORT_CONTENT_FIELD_NAMES, "name", "to"]}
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
            <ReportContentFields problems={problems} value={draft} change={change} />
          </>
        )}
      </Form>
    </div>
  );
}
