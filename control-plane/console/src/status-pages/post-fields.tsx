// The fields that the forms of posts share.
import type { JSX } from "preact";
import type { PostKind, StatusPage } from "../api/types";
import {
  COMPONENT_STATES,
  IMPACTS,
  type Impact,
  STATES,
  type ShownState,
  componentsOf,
  impactAfter,
  stateNames,
} from "./posts";
import type { Change } from "../parts/use-draft";
import { Field, type Problems } from "../parts/form";
import { CheckGroup, LOCAL_ZONE, SelectField, TextField, TimeField } from "../parts/inputs";

export interface Subject {
  title: string;
  parts: string[];
  from: string;
  to: string;
}

export interface News {
  state: ShownState;
  impact?: Impact | null;
  text: string;
}

interface FieldsProps<T> {
  kind: PostKind;
  value: T;
  change: Change<T>;
  problems: Problems;
}

export function SubjectFields({
  kind,
  page,
  value,
  change,
  problems,
}: FieldsProps<Subject> & { page?: StatusPage }): JSX.Element {
  const { parts } = value;
  const all = new Set([...componentsOf(page).map((part) => part.name), ...parts]);
  return (
    <>
      <div class="field-row">
        <TextField
          label="Title"
          name="title"
          problems={problems}
          example={kind === "incident" ? "Card payments failing" : "Database upgrade"}
          value={value.title}
          change={(title) => change({ title })}
        />
        <TimeField
          label="From"
          name="starts_at"
          problems={problems}
          hint={`Time zone: ${LOCAL_ZONE}.`}
          value={value.from}
          change={(from) => change({ from })}
        />
        {kind === "maintenance" && (
          <TimeField
            label="Until"
            name="ends_at"
            problems={problems}
            value={value.to}
            change={(to) => change({ to })}
          />
        )}
      </div>
      {all.size > 0 && (
        <CheckGroup
          label="Affected components"
          options={[...all]}
          value={parts}
          change={(parts) => change({ parts })}
        />
      )}
    </>
  );
}

/** `at` is what comes before the names of the fields in the API's errors. */
export const NewsFields = ({
  kind,
  at = "",
  value,
  change,
  problems,
}: FieldsProps<News> & { at?: string }): JSX.Element => (
  <div class="post-news">
    <SelectField
      label="Status"
      name={`${at}state`}
      problems={problems}
      options={STATES[kind]}
      words={stateNames(kind)}
      value={value.state}
      change={(state) => change({ state })}
    />
    {kind === "incident" && (
      <SelectField
        label="Impact"
        name={`${at}impact`}
        problems={problems}
        options={IMPACTS}
        words={COMPONENT_STATES}
        value={impactAfter([value])}
        change={(impact) => change({ impact })}
      />
    )}
    <Field
      label="Message"
      name={`${at}text`}
      problems={problems}
      hint="Supports Markdown, such as **bold**, *italic* and [a link](https://example.com)."
    >
      <textarea
        rows={3}
        value={value.text}
        onInput={(event) => change({ text: event.currentTarget.value })}
      />
    </Field>
  </div>
);
