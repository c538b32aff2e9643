// The fields that the forms of posts share.
import type { JSX } from "preact";
import type { PostKind, StatusPage } from "../api/types";
import { STATES, STATE_NAMES, type ShownState, componentsOf } from "../posts";
import type { Change } from "./draft";
import { Field, type Problems } from "./form";
import { CheckGroup, LOCAL_ZONE, SelectField, TextField, TimeField } from "./inputs";

export interface Subject {
  title: string;
  parts: string[];
  from: string;
  to: string;
}

export interface News {
  state: ShownState;
  text: string;
}

interface FieldsProps<T> {
  kind: PostKind;
  value: T;
  change: Change<T>;
  problems: Problems;
}

export function SubjectFields({ kind, page, value, change, problems }: FieldsProps<Subject> & { page?: StatusPage }): JSX.Element {
  const { parts } = value;
  const all = new Set([...componentsOf(page).map((part) => part.name), ...parts]);
  return (
    <>
      <div class="field-row">
        <TextField label="Title" name="title" problems={problems} example={kind === "incident" ? "Card payments fail" : "Database upgrade"} value={value.title} change={(title) => change({ title })} />
        <TimeField label="From" name="starts_at" problems={problems} hint={`In ${LOCAL_ZONE}.`} value={value.from} change={(from) => change({ from })} />
        {kind === "maintenance" && (
          <TimeField label="Until" name="ends_at" problems={problems} value={value.to} change={(to) => change({ to })} />
        )}
      </div>
      {all.size > 0 && <CheckGroup label="Affects" options={[...all]} value={parts} change={(parts) => change({ parts })} />}
    </>
  );
}

/** `at` is what comes before the names of the fields in the API's errors. */
export const NewsFields = ({ kind, label, at = "", value, change, problems }: FieldsProps<News> & { label: string; at?: string }): JSX.Element => (
  <div class="post-news">
    <SelectField label="State" name={`${at}state`} problems={problems} options={STATES[kind]} words={STATE_NAMES} value={value.state} change={(state) => change({ state })} />
    <Field label={label} name={`${at}text`} problems={problems} hint="Markdown works, such as **bold**, *italic* and [a link](https://example.com).">
      <textarea rows={3} value={value.text} onInput={(event) => change({ text: event.currentTarget.value })} />
    </Field>
  </div>
);
