// The form for creating or editing a maintenance window or silence.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { api, now } from "../api/client";
import { defaultLabels } from "../api/me";
import { useSaveEdit } from "../api/save-edit";
import type { MaintenanceWindow, Matchers, Silence } from "../api/types";
import { fromDateTimeLocal, toDateTimeLocal } from "../datetime-local";
import { Form, type Problems, Tabs } from "../parts/form";
import { TextField, TimeField, TimeZoneField } from "../parts/inputs";
import { MatchingMonitors, MonitorPicker, SelectorPicker } from "../parts/resource-pickers";
import { type UpdateDraft, useDraft } from "../parts/use-draft";
import { fromRecurrenceDraft, RecurrenceFields, toRecurrenceDraft } from "./recurrence";

const KIND_OPTIONS = [
  ["maintenance", "Maintenance"],
  ["silence", "Silence"],
] as const;

const INLINE_ERROR_FIELDS = ["name", "comment", "matchers", "starts_at", "ends_at", "repeats"];
const HOUR_MS = 3_600_000;

export type Suppression = MaintenanceWindow | Silence;

export const isMaintenanceWindow = (suppression: Suppression): suppression is MaintenanceWindow =>
  "name" in suppression;

export const suppressionReason = (suppression: Suppression): string =>
  isMaintenanceWindow(suppression) ? suppression.name : suppression.comment;

interface SuppressionFormProps {
  existing?: Suppression;
  onDone: () => void;
}

export function SuppressionForm({ existing, onDone }: SuppressionFormProps): JSX.Element {
  const storedRepeats = existing && isMaintenanceWindow(existing) ? existing.repeats : undefined;
  const [kind, setKind] = useState<(typeof KIND_OPTIONS)[number][0]>(
    existing && !isMaintenanceWindow(existing) ? "silence" : "maintenance",
  );
  const [schedule, changeSchedule] = useDraft(() => toRecurrenceDraft(storedRepeats));
  const [matchers, changeMatchers] = useDraft<Matchers>(
    () => existing?.matchers ?? { labels: defaultLabels() },
  );
  const [{ text, from, to }, change] = useDraft(() => ({
    text: existing ? suppressionReason(existing) : "",
    from: toDateTimeLocal(existing?.starts_at ?? now(), schedule.zone),
    to: toDateTimeLocal(existing?.ends_at ?? now() + HOUR_MS, schedule.zone),
  }));

  const saveEdit = useSaveEdit(
    kind === "silence" ? "/silences/{id}" : "/maintenance-windows/{id}",
    existing,
  );

  const handleSubmit = async (): Promise<void> => {
    const commonFields = {
      matchers,
      starts_at: fromDateTimeLocal(from, existing?.starts_at, schedule.zone),
      ends_at: fromDateTimeLocal(to, existing?.ends_at, schedule.zone),
    };
    if (kind === "silence") {
      await (existing
        ? saveEdit({ comment: text, ends_at: commonFields.ends_at }, (request) =>
            api.PATCH("/silences/{id}", request),
          )
        : api.POST("/silences", { body: { ...commonFields, comment: text } }));
    } else {
      const body = {
        ...commonFields,
        name: text,
        repeats: fromRecurrenceDraft(schedule, storedRepeats),
      };
      await (existing
        ? saveEdit(body, (request) => api.POST("/maintenance-windows/{id}/replace", request))
        : api.POST("/maintenance-windows", { body }));
    }
    onDone();
  };

  // The input is empty while a date is being typed, so remember the last complete start.
  const lastStart = useRef(from);
  const moveStart = (start: string): void => {
    const end =
      Date.parse(`${to}Z`) + Date.parse(`${start}Z`) - Date.parse(`${lastStart.current}Z`);
    if (start) lastStart.current = start;
    // Slicing an ISO string keeps the leading zeros of a year that is partly typed.
    const movedEnd = Number.isNaN(end) ? to : new Date(end).toISOString().slice(0, to.length);
    change({ from: start, to: movedEnd });
  };

  const isExistingSilence = existing !== undefined && kind === "silence";
  const isRecurring = kind === "maintenance" && schedule.period !== "never";

  return (
    <Form
      send={handleSubmit}
      submit={existing ? "Save" : "Create"}
      cancel={existing && onDone}
      shown={INLINE_ERROR_FIELDS}
    >
      {(problems) => (
        <>
          {!existing && <Tabs label="Type" value={kind} options={KIND_OPTIONS} choose={setKind} />}
          <TextField
            label="Reason"
            name={kind === "silence" ? "comment" : "name"}
            problems={problems}
            example="Database upgrade"
            value={text}
            change={(text) => change({ text })}
          />
          {!isExistingSilence && (
            <MatcherFields value={matchers} change={changeMatchers} problems={problems} />
          )}
          <div class="field-row">
            {!isExistingSilence && (
              <TimeField
                label="From"
                name="starts_at"
                problems={problems}
                hint={isRecurring ? "Repeats at this time of day, starting on this date." : ""}
                value={from}
                change={moveStart}
              />
            )}
            <TimeField
              label="Until"
              name="ends_at"
              problems={problems}
              hint={isRecurring ? "Sets the duration of each occurrence." : ""}
              value={to}
              change={(to) => change({ to })}
            />
            <TimeZoneField
              label="Time zone"
              name="repeats.time_zone"
              value={schedule.zone}
              change={(zone) => changeSchedule({ zone: zone.trim() })}
              problems={problems}
            />
          </div>
          {kind === "maintenance" && (
            <RecurrenceFields value={schedule} change={changeSchedule} problems={problems} />
          )}
          <p class="hint">
            Checks keep running. You will be alerted afterwards if a monitor is still failing.
            {kind === "maintenance" && " Maintenance does not count as downtime."}
            {existing?.source &&
              ` Managed as code (${existing.source}). The next apply will overwrite edits made here.`}
          </p>
        </>
      )}
    </Form>
  );
}

interface MatcherFieldsProps {
  value: Matchers;
  change: UpdateDraft<Matchers>;
  problems: Problems;
}

function MatcherFields({
  value: { monitors = [], labels = {}, selector },
  change,
  problems,
}: MatcherFieldsProps): JSX.Element {
  const matchesAllMonitors = monitors.includes("*");
  const isEmpty = !selector && monitors.length + Object.keys(labels).length === 0;

  return (
    <>
      <div class="field-row">
        <MonitorPicker
          allowCustom
          ownTeamsOnly
          label="Monitors"
          name="matchers.monitors"
          hint="Enter * for all monitors."
          value={monitors}
          change={(monitors) => change({ monitors })}
          problems={
            problems.matchers && isEmpty ? { "matchers.monitors": problems.matchers } : problems
          }
        />
        <SelectorPicker
          label="Labels"
          name="matchers.labels"
          problems={problems}
          value={{ labels, selector }}
          change={change}
        />
      </div>
      {/* Always render a hint. Otherwise, the submit button could move during a click. */}
      {isEmpty ? (
        <p class="hint matches">Choose monitors, labels or both.</p>
      ) : (
        <MatchingMonitors
          monitors={matchesAllMonitors ? [] : monitors}
          labels={labels}
          selector={selector}
        />
      )}
    </>
  );
}
