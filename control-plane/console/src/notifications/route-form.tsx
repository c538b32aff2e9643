// The form for creating or editing an alert route.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api } from "../api/client";
import { defaultLabels } from "../api/me";
import { useSaveEdit } from "../api/save-edit";
import {
  dayValues,
  type EscalationStep,
  type NewRoute,
  type Route,
  type RouteHours,
  type RouteMatch,
  type Scope,
  type SubjectKind,
  scopeValues,
  severityValues,
  subjectKindValues,
} from "../api/types";
import { FieldList } from "../parts/field-list";
import { Form, type Problems } from "../parts/form";
import { CheckboxGroup, LOCAL_ZONE, TextField, TimeZoneField } from "../parts/inputs";
import { ChannelPicker, MatchingMonitors, SelectorPicker } from "../parts/resource-pickers";
import { ManagedAsCodeNotice } from "../settings/sources";
import { ROTATION_FIELDS, RotationFields } from "./rotation-fields";

export const SCOPE_LABELS: Record<Scope, string> = {
  local: "some regions (below quorum)",
  regional: "a quorum of regions",
  global: "all regions",
};

export const SUBJECT_LABELS: Partial<Record<SubjectKind, string>> = {
  objective: "SLO",
  database: "Installation",
};

export const DAY_LABELS = Object.fromEntries(
  dayValues.map((day) => [day, day.charAt(0).toUpperCase() + day.slice(1, 3)]),
);

const OFFICE_HOURS: RouteHours = {
  on: dayValues.slice(0, 5),
  from: "09:00",
  until: "17:00",
  time_zone: LOCAL_ZONE,
};

interface SectionProps<T> {
  value: T;
  change: (value: T) => void;
  problems: Problems;
}

const MatchFields = ({ value, change, problems }: SectionProps<RouteMatch>): JSX.Element => (
  <fieldset>
    <legend>Incidents</legend>
    <SelectorPicker
      label="Labels"
      name="match.labels"
      problems={problems}
      placeholder="All monitors"
      value={value}
      change={(fields) => change({ ...value, ...fields })}
    />
    {(!value.subject?.length || value.subject.includes("monitor")) && (
      <MatchingMonitors labels={value.labels} selector={value.selector} />
    )}
    <div class="columns">
      <CheckboxGroup
        label="Severity"
        hint="Leave empty to match any severity."
        options={severityValues}
        value={value.severity ?? []}
        change={(severity) => change({ ...value, severity })}
      />
      <CheckboxGroup
        label="Scope"
        hint="Leave empty to match any incident that reaches quorum, and any failure that lasts for 5 minutes."
        options={scopeValues}
        optionLabels={SCOPE_LABELS}
        value={value.scope ?? []}
        change={(scope) => change({ ...value, scope })}
      />
      <CheckboxGroup
        label="Incident type"
        hint="Leave empty to match monitor incidents only."
        options={subjectKindValues}
        optionLabels={SUBJECT_LABELS}
        value={value.subject ?? []}
        change={(subject) => change({ ...value, subject })}
      />
    </div>
  </fieldset>
);

const EscalationFields = ({
  problems,
  ...listProps
}: SectionProps<EscalationStep[]>): JSX.Element => (
  <fieldset data-field="escalate">
    <legend>
      Escalation <small>if the incident is not acknowledged</small>
    </legend>
    <FieldList<EscalationStep>
      {...listProps}
      itemLabel="Step"
      addLabel="Add a step"
      emptyItem={{ after: "", channels: [] }}
    >
      {(step, change, index) => (
        <div class="columns">
          <TextField
            label="After"
            name={`escalate[${index}].after`}
            problems={problems}
            example="15m"
            hint="Time since the first alert."
            value={step.after}
            change={(after) => change({ after })}
          />
          <ChannelPicker
            label="Also notify"
            name={`escalate[${index}].channels`}
            problems={problems}
            value={step.channels}
            change={(channels) => change({ channels })}
          />
        </div>
      )}
    </FieldList>
  </fieldset>
);

const ActiveHoursFields = ({ problems, ...listProps }: SectionProps<RouteHours[]>): JSX.Element => (
  <fieldset data-field="hours">
    <legend>
      Active hours <small>always active by default</small>
    </legend>
    <FieldList {...listProps} itemLabel="Period" addLabel="Add a period" emptyItem={OFFICE_HOURS}>
      {(hours, change, index) => (
        <>
          <CheckboxGroup
            label="Days"
            hint="Leave empty for every day."
            options={dayValues}
            optionLabels={DAY_LABELS}
            value={hours.on ?? []}
            change={(on) => change({ on })}
          />
          <div class="grid">
            <TextField
              label="From"
              name={`hours[${index}].from`}
              problems={problems}
              placeholder="00:00"
              example="09:00"
              value={hours.from ?? ""}
              change={(from) => change({ from: from || undefined })}
            />
            <TextField
              label="Until"
              name={`hours[${index}].until`}
              problems={problems}
              placeholder="00:00"
              example="17:00"
              value={hours.until ?? ""}
              change={(until) => change({ until: until || undefined })}
            />
            <TimeZoneField
              label="Time zone"
              name={`hours[${index}].time_zone`}
              problems={problems}
              value={hours.time_zone}
              change={(time_zone) => change({ time_zone })}
            />
          </div>
        </>
      )}
    </FieldList>
  </fieldset>
);

export function RouteForm({ route, close }: { route?: Route; close: () => void }): JSX.Element {
  const saveEdit = useSaveEdit("/routes/{id}", route, { isWholeResource: true });
  const [draft, setDraft] = useState<NewRoute>(
    route ?? { name: "", channels: [], match: { labels: defaultLabels() } },
  );

  const change = (changes: Partial<NewRoute>): void =>
    setDraft((previous) => ({ ...previous, ...changes }));

  const { escalate = [], hours = [] } = draft;

  const handleSubmit = async (): Promise<void> => {
    await (route
      ? saveEdit({ ...draft, hours }, (request) => api.PUT("/routes/{id}", request))
      : api.POST("/routes", { body: draft }));
    close();
  };

  const inlineErrorFields = [
    "name",
    "channels",
    "match.labels",
    "match.selector",
    ...ROTATION_FIELDS,
    ...escalate.flatMap((_, index) =>
      ["after", "channels"].map((field) => `escalate[${index}].${field}`),
    ),
    ...hours.flatMap((_, index) =>
      ["from", "until", "time_zone"].map((field) => `hours[${index}].${field}`),
    ),
  ];

  return (
    <div class="sunken whole">
      <ManagedAsCodeNotice source={route?.source} />
      <Form
        send={handleSubmit}
        submit={route ? "Save" : "Create route"}
        cancel={close}
        shown={inlineErrorFields}
      >
        {(problems) => (
          <>
            <div class="columns">
              <TextField
                label="Name"
                name="name"
                problems={problems}
                example="payments"
                value={draft.name}
                change={(name) => change({ name })}
              />
              <ChannelPicker
                label="Notify"
                name="channels"
                problems={problems}
                value={draft.channels}
                change={(channels) => change({ channels })}
              />
            </div>
            <MatchFields
              problems={problems}
              value={draft.match ?? {}}
              change={(match) => change({ match })}
            />
            <RotationFields
              problems={problems}
              value={draft.rotation}
              change={(rotation) => change({ rotation })}
            />
            <EscalationFields
              problems={problems}
              value={escalate}
              change={(steps) => change({ escalate: steps })}
            />
            <ActiveHoursFields
              problems={problems}
              value={hours}
              change={(periods) => change({ hours: periods })}
            />
          </>
        )}
      </Form>
    </div>
  );
}
