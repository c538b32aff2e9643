// The fields of the import page that belong to one format.
import type { JSX } from "preact";
import type { ImportDraft } from "./request";
import { Field, type Problems } from "../parts/form";
import { CheckField, LinesField, TextField } from "../parts/inputs";
import { Repeated } from "../parts/field-list";

interface OptionsProps {
  draft: ImportDraft;
  change: (part: Partial<ImportDraft>) => void;
  problems: Problems;
}

export function ImportOptions(props: OptionsProps): JSX.Element | null {
  switch (props.draft.format) {
    case "openapi":
      return <OpenApi {...props} />;
    case "postman":
      return <Postman {...props} />;
    case "urls":
      return <Urls {...props} />;
    default:
      return null;
  }
}

const Values = ({ noun, draft, change }: OptionsProps & { noun: string }): JSX.Element => (
  <div class="more">
    <Repeated
      noun={noun}
      add={`Add a ${noun.toLowerCase()}`}
      blank={{ name: "", value: "" }}
      value={draft.values}
      change={(values) => change({ values })}
    >
      {(pair, set) => (
        <div class="columns">
          <TextField
            label="Name"
            name="values"
            value={pair.name}
            change={(name) => set({ name })}
          />
          <TextField
            label="Value"
            name="values"
            value={pair.value}
            change={(value) => set({ value })}
          />
        </div>
      )}
    </Repeated>
  </div>
);

function OpenApi(props: OptionsProps): JSX.Element {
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
      <Values noun="Parameter" {...props} />
      <details class="more">
        <summary>Choose operations</summary>
        <p class="hint">
          Enter one item per line. Leave these fields empty to import all GET operations.
        </p>
        <LinesField
          label="Tags"
          name="tags"
          value={draft.tags}
          change={(tags) => change({ tags })}
        />
        <LinesField
          label="Paths"
          name="paths"
          hint="Includes subpaths, so / matches every path."
          value={draft.paths}
          change={(paths) => change({ paths })}
        />
        <LinesField
          label="Operations"
          name="operations"
          hint="Operation IDs to import, even if they are deprecated or may have side effects."
          value={draft.operations}
          change={(operations) => change({ operations })}
        />
        <LinesField
          label="Exclude"
          name="exclude"
          hint="Tags, paths or operation IDs to skip."
          value={draft.exclude}
          change={(exclude) => change({ exclude })}
        />
      </details>
      <fieldset class="check-group">
        <legend>Mark as degraded on</legend>
        <CheckField
          label="Invalid field format, such as a malformed date"
          value={draft.checksFormats}
          change={(checksFormats) => change({ checksFormats })}
        />
        <CheckField
          label="Unexpected content type"
          value={draft.checksContentType}
          change={(checksContentType) => change({ checksContentType })}
        />
        <p class="hint">These options require agent version 0.4.0 or later.</p>
      </fieldset>
    </>
  );
}

function Postman(props: OptionsProps): JSX.Element {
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
      <Values noun="Variable" {...props} />
      <LinesField
        label="Exclude"
        name="exclude"
        hint="One folder or request name per line."
        value={draft.exclude}
        change={(exclude) => change({ exclude })}
      />
      <CheckField
        label="Allow all writes, including payments and deletions (they will run on every check)"
        value={draft.hasAllMethods}
        change={(hasAllMethods) => change({ hasAllMethods })}
      />
    </>
  );
}

const Urls = ({ draft, change }: OptionsProps): JSX.Element => (
  <LinesField
    label="Or paste URLs"
    name="urls"
    rows={8}
    hint="One URL per line with an optional name, or cells from a spreadsheet. Used instead of a file."
    value={draft.urls}
    change={(urls) => change({ urls })}
  />
);
