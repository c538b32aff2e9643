// Format-specific fields on the import page.
import type { JSX } from "preact";
import type { ImportDraft } from "./request";
import { Field, type Problems } from "../parts/form";
import { CheckboxField, TextAreaField, TextField } from "../parts/inputs";
import { FieldList } from "../parts/field-list";

interface OptionsProps {
  draft: ImportDraft;
  change: (changes: Partial<ImportDraft>) => void;
  problems: Problems;
}

export function ImportOptions(props: OptionsProps): JSX.Element | null {
  switch (props.draft.format) {
    case "openapi":
      return <OpenApiOptions {...props} />;
    case "postman":
      return <PostmanOptions {...props} />;
    case "urls":
      return <UrlListOptions {...props} />;
    default:
      return null;
  }
}

const NameValueFields = ({
  itemLabel,
  draft,
  change,
}: OptionsProps & { itemLabel: string }): JSX.Element => (
  <div class="more">
    <FieldList
      itemLabel={itemLabel}
      addLabel={`Add a ${itemLabel.toLowerCase()}`}
      emptyItem={{ name: "", value: "" }}
      value={draft.values}
      change={(values) => change({ values })}
    >
      {(pair, updatePair) => (
        <div class="columns">
          <TextField
            label="Name"
            name="values"
            value={pair.name}
            change={(name) => updatePair({ name })}
          />
          <TextField
            label="Value"
            name="values"
            value={pair.value}
            change={(value) => updatePair({ value })}
          />
        </div>
      )}
    </FieldList>
  </div>
);

function OpenApiOptions(props: OptionsProps): JSX.Element {
  const { draft, change, problems } = props;
  return (
    <>
      <div class="columns">
        <TextField
          label="Base URL"
          name="base_url"
          problems={problems}
          hint="Defaults to the server URL in the specification."
          value={draft.baseUrl}
          change={(baseUrl) => change({ baseUrl })}
        />
        <TextField
          label="Monitor name prefix"
          name="prefix"
          problems={problems}
          hint="Defaults to the API title."
          value={draft.prefix}
          change={(prefix) => change({ prefix })}
        />
        <TextField
          label="Credentials"
          name="credentials"
          hint="The security scheme to use, or “none”. Token-based schemes are preferred by default."
          value={draft.credentials}
          change={(credentials) => change({ credentials })}
        />
      </div>
      <NameValueFields itemLabel="Parameter" {...props} />
      <details class="more">
        <summary>Choose operations</summary>
        <p class="hint">
          Enter one item per line. Leave these fields empty to import all GET operations.
        </p>
        <TextAreaField
          label="Tags"
          name="tags"
          value={draft.tags}
          change={(tags) => change({ tags })}
        />
        <TextAreaField
          label="Paths"
          name="paths"
          hint="Includes subpaths, so / matches every path."
          value={draft.paths}
          change={(paths) => change({ paths })}
        />
        <TextAreaField
          label="Operations"
          name="operations"
          hint="Operation IDs to import, even if they are deprecated or may have side effects."
          value={draft.operations}
          change={(operations) => change({ operations })}
        />
        <TextAreaField
          label="Exclude"
          name="exclude"
          hint="Tags, paths or operation IDs to skip."
          value={draft.exclude}
          change={(exclude) => change({ exclude })}
        />
      </details>
      <fieldset class="check-group">
        <legend>Mark as degraded on</legend>
        <CheckboxField
          label="Invalid field format, such as a malformed date"
          value={draft.checksFormats}
          change={(checksFormats) => change({ checksFormats })}
        />
        <CheckboxField
          label="Unexpected content type"
          value={draft.checksContentType}
          change={(checksContentType) => change({ checksContentType })}
        />
      </fieldset>
    </>
  );
}

function PostmanOptions(props: OptionsProps): JSX.Element {
  const { draft, change, problems } = props;
  return (
    <>
      <div class="columns">
        <Field
          label="Environments"
          name="environments"
          hint="Exported environments or globals, if the collection needs them."
        >
          <input
            type="file"
            multiple
            onChange={(event) =>
              change({ environments: [...(event.currentTarget.files ?? [])], variables: {} })
            }
          />
        </Field>
        <TextField
          label="Monitor name prefix"
          name="prefix"
          problems={problems}
          hint="Defaults to the collection name."
          value={draft.prefix}
          change={(prefix) => change({ prefix })}
        />
      </div>
      <NameValueFields itemLabel="Variable" {...props} />
      <TextAreaField
        label="Exclude"
        name="exclude"
        hint="One folder or request name per line."
        value={draft.exclude}
        change={(exclude) => change({ exclude })}
      />
      <CheckboxField
        label="Allow all writes, including payments and deletions (they will run on every check)"
        value={draft.hasAllMethods}
        change={(hasAllMethods) => change({ hasAllMethods })}
      />
    </>
  );
}

const UrlListOptions = ({ draft, change }: OptionsProps): JSX.Element => (
  <TextAreaField
    label="Or paste URLs"
    name="urls"
    rows={8}
    hint="One URL per line with an optional name, or cells from a spreadsheet. Used instead of a file."
    value={draft.urls}
    change={(urls) => change({ urls })}
  />
);
