// Creates or changes a route.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { defaultLabels } from "../api/me";
import {
  type EscalationStep,
  type NewRoute,
  type Route,
  type RouteHours,
  type RouteMatch,
  type Scope,
  type SubjectKind,
  dayValues,
  scopeValues,
  severityValues,
  subjectKindValues,
} from "../api/types";
import { Form, type Problems } from "../parts/form";
import { CheckGroup, LOCAL_ZONE, TextField, ZoneField } from "../parts/inputs";
import { ChannelPicker, LabelPicker, Matches } from "../parts/resource-pickers";
import { Repeated } from "../parts/field-list";
import { SourceNote } from "../settings/sources";

export const SCOPES: Record<Scope, string> = {
  local: "some regions (below quorum)",
  regional: "a quorum of regions",
  global: "all regions",
};
export const SUBJECTS: Partial<Record<SubjectKind, string>> = {
  objective: "SLO",
  database: "Installation",
};
export const DAYS = Object.fromEntries(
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

const Match = ({ value, change, problems }: SectionProps<RouteMatch>): JSX.Element => (
  <fieldset>
    <legend>Incidents</legend>
    <LabelPicker
      label="Labels"
      name="match.labels"
      problems={problems}
      empty="All monitors"
      hint="A monitor must have all of these labels. team:* matches any team."
      value={value.labels ?? {}}
      change={(labels) => change({ ...value, labels })}
    />
    {(!value.subject?.length || value.subject.includes("monitor")) && (
      <Matches labels={value.labels} />
    )}
    <div class="columns">
      <CheckGroup
        label="Severity"
        hint="Leave empty to match any severity."
        options={severityValues}
        value={value.severity ?? []}
        change={(severity) => change({ ...value, severity })}
      />
      <CheckGroup
        label="Scope"
        hint="Leave empty to match any incident that reaches quorum."
        options={scopeValues}
        words={SCOPES}
        value={value.scope ?? []}
        change={(scope) => change({ ...value, scope })}
      />
      <CheckGroup
        label="Incident type"
        hint="Leave empty to match monitor incidents only."
        options={subjectKindValues}
        words={SUBJECTS}
        value={value.subject ?? []}
        change={(subject) => change({ ...value, subject })}
      />
    </div>
  </fieldset>
);

const Escalation = ({ problems, ...list }: SectionProps<EscalationStep[]>): JSX.Element => (
  <fieldset data-field="escalate">
    <legend>
      Escalation <small>if the incident is not acknowledged</small>
    </legend>
    <Repeated<EscalationStep>
      {...list}
      noun="Step"
      add="Add a step"
      blank={{ after: "", channels: [] }}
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
    </Repeated>
  </fieldset>
);

const Hours = ({ problems, ...list }: SectionProps<RouteHours[]>): JSX.Element => (
  <fieldset data-field="hours">
    <legend>
      Active hours <small>always active by default</small>
    </legend>
    <Repeated {...list} noun="Period" add="Add a period" blank={OFFICE_HOURS}>
      {(hours, change, index) => (
        <>
          <CheckGroup
            label="Days"
            hint="Leave empty for every day."
            options={dayValues}
            words={DAYS}
            value={hours.on ?? []}
            change={(on) => change({ on })}
          />
          <div class="grid">
            <TextField
              label="From"
              name={`hours[${index}].from`}
              problems={problems}
              empty="00:00"
              example="09:00"
              value={hours.from ?? ""}
              change={(from) => change({ from: from || undefined })}
            />
            <TextField
              label="Until"
              name={`hours[${index}].until`}
              problems={problems}
              empty="00:00"
              example="17:00"
              value={hours.until ?? ""}
              change={(until) => change({ until: until || undefined })}
            />
            <ZoneField
              label="Time zone"
              name={`hours[${index}].time_zone`}
              problems={problems}
              value={hours.time_zone}
              change={(time_zone) => change({ time_zone })}
            />
          </div>
        </>
      )}
    </Repeated>
  </fieldset>
);

export function RouteForm({ route, close }: { route?: Route; close: () => void }): JSX.Element {
  // The draft keeps the revision that was opened, so the API refuses to overwrite a newer one.
  const [draft, setDraft] = useState<NewRoute>(
    route ?? { name: "", channels: [], match: { labels: defaultLabels() } },
  );
  const change = (part: Partial<NewRoute>): void => setDraft((before) => ({ ...before, ...part }));
  const { escalate = [], hours = [] } = draft;
  const send = async (): Promise<void> => {
    await (route
      ? api.PUT("/routes/{id}", { ...byId(route.id), body: draft })
      : api.POST("/routes", { body: draft }));
    close();
  };
  const shown = [
    "name",
    "channels",
    "match.labels",
    ...escalate.flatMap((_, index) =>
      ["after", "channels"].map((field) => `escalate[${index}].${field}`),
    ),
    ...hours.flatMap((_, index) =>
      ["from", "until", "time_zone"].map((field) => `hours[${index}].${field}`),
    ),
  ];
  return (
    <div class="sunken whole">
      <SourceNote source={route?.source} />
      <Form send={send} submit={route ? "Save" : "Create route"} cancel={close} shown={shown}>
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
            <Match
              problems={problems}
              value={draft.match ?? {}}
              change={(match) => change({ match })}
            />
            <Escalation
              problems={problems}
              value={escalate}
              change={(steps) => change({ escalate: steps })}
            />
            <Hours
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
