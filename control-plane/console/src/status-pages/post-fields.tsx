// Fields shared by the status page post forms.
import type { JSX } from "preact";
import type { PostKind, StatusPage } from "../api/types";
import {
  COMPONENT_STATES,
  IMPACTS,
  type Impact,
  STATES_BY_KIND,
  type StatusPostState,
  pageComponents,
  impactAfter,
  stateNames,
} from "./posts";
import type { UpdateDraft } from "../parts/use-draft";
import { Field, type Problems } from "../parts/form";
import { CheckboxGroup, LOCAL_ZONE, SelectField, TextField, TimeField } from "../parts/inputs";

export interface PostDetails {
  title: string;
  parts: string[];
  from: string;
  to: string;
}

export interface PostUpdateContent {
  state: StatusPostState;
  impact?: Impact | null;
  text: string;
}

interface FieldsProps<T> {
  kind: PostKind;
  value: T;
  change: UpdateDraft<T>;
  problems: Problems;
}

export function PostDetailsFields({
  kind,
  page,
  value,
  change,
  problems,
}: FieldsProps<PostDetails> & { page?: StatusPage }): JSX.Element {
  const { parts } = value;
  const componentNames = new Set([
    ...pageComponents(page).map((component) => component.name),
    ...parts,
  ]);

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
      {componentNames.size > 0 && (
        <CheckboxGroup
          label="Affected components"
          options={[...componentNames]}
          value={parts}
          change={(parts) => change({ parts })}
        />
      )}
    </>
  );
}

/**
 * `pathPrefix` is the path of these fields in the API request, such as `updates[0].`. It is used to
 * match validation errors to fields.
 */
export const PostUpdateFields = ({
  kind,
  pathPrefix = "",
  value,
  change,
  problems,
}: FieldsProps<PostUpdateContent> & { pathPrefix?: string }): JSX.Element => (
  <div class="post-news">
    <SelectField
      label="Status"
      name={`${pathPrefix}state`}
      problems={problems}
      options={STATES_BY_KIND[kind]}
      optionLabels={stateNames(kind)}
      value={value.state}
      change={(state) => change({ state })}
    />
    {kind === "incident" && (
      <SelectField
        label="Impact"
        name={`${pathPrefix}impact`}
        problems={problems}
        options={IMPACTS}
        optionLabels={COMPONENT_STATES}
        value={impactAfter([value])}
        change={(impact) => change({ impact })}
      />
    )}
    <Field
      label="Message"
      name={`${pathPrefix}text`}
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
