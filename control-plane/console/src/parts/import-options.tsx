// The fields of the import page that belong to one format.
import type { JSX } from "preact";
import type { ImportDraft } from "../import-request";
import { Field, type Problems } from "./form";
import { CheckField, LinesField, TextField } from "./inputs";
import { Repeated } from "./repeated";

interface OptionsProps {
  draft: ImportDraft;
  change: (part: Partial<ImportDraft>) => void;
  problems: Problems;
}

export function ImportOptions(props: OptionsProps): JSX.Element | null {
  switch (props.draft.format) {
    case "openapi": return <OpenApi {...props} />;
    case "postman": return <Postman {...props} />;
    case "urls": return <Urls {...props} />;
    default: return null;
  }
}

const Values = ({ noun, draft, change }: OptionsProps & { noun: string }): JSX.Element => (
  <div class="more">
    <Repeated noun={noun} add={`Add the value of a ${noun.toLowerCase()}`} blank={{ name: "", value: "" }} value={draft.values} change={(values) => change({ values })}>
      {(pair, set) => (
        <div class="columns">
          <TextField label="Name" name="values" value={pair.name} change={(name) => set({ name })} />
          <TextField label="Value" name="values" value={pair.value} change={(value) => set({ value })} />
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
        <TextField label="Base URL" name="base_url" problems={problems} hint="Empty is the document's server." value={draft.baseUrl} change={(baseUrl) => change({ baseUrl })} />
        <TextField label="Prefix of the names" name="prefix" problems={problems} hint="Empty is the document's title." value={draft.prefix} change={(prefix) => change({ prefix })} />
        <TextField label="Credentials" name="credentials" hint="The name of a security scheme, or none. Empty prefers a token." value={draft.credentials} change={(credentials) => change({ credentials })} />
      </div>
      <Values noun="Parameter" {...props} />
      <details class="more">
        <summary>Choose operations</summary>
        <p class="hint">Write one entry in each line. Without tags, paths and operations, all GET operations are imported.</p>
        <LinesField label="Tags" name="tags" value={draft.tags} change={(tags) => change({ tags })} />
        <LinesField label="Paths" name="paths" hint="Each includes the paths below it, so / takes all." value={draft.paths} change={(paths) => change({ paths })} />
        <LinesField label="Operations" name="operations" hint="Ids to import, even if they are deprecated or seem to change something." value={draft.operations} change={(operations) => change({ operations })} />
        <LinesField label="Exclude" name="exclude" hint="Tags, paths and ids." value={draft.exclude} change={(exclude) => change({ exclude })} />
      </details>
      <fieldset class="check-group">
        <legend>Degraded when an answer has</legend>
        <CheckField label="a wrong format, such as of a date" value={draft.checksFormats} change={(checksFormats) => change({ checksFormats })} />
        <CheckField label="a wrong content type" value={draft.checksContentType} change={(checksContentType) => change({ checksContentType })} />
        <p class="hint">Both need agents of version 0.4.0 or newer.</p>
      </fieldset>
    </>
  );
}

function Postman(props: OptionsProps): JSX.Element {
  const { draft, change, problems } = props;
  return (
    <>
      <div class="columns">
        <Field label="Environments" name="environments" hint="Exported environments or globals, if the collection needs them.">
          <input type="file" multiple onChange={(event) => change({ environments: [...(event.currentTarget.files ?? [])], variables: {} })} />
        </Field>
        <TextField label="Prefix of the names" name="prefix" problems={problems} hint="Empty is the collection's name." value={draft.prefix} change={(prefix) => change({ prefix })} />
      </div>
      <Values noun="Variable" {...props} />
      <LinesField label="Exclude" name="exclude" hint="The name of a folder or request in each line." value={draft.exclude} change={(exclude) => change({ exclude })} />
      <CheckField label="All methods: do not pause requests such as POST. Each check repeats them" value={draft.hasAllMethods} change={(hasAllMethods) => change({ hasAllMethods })} />
    </>
  );
}

const Urls = ({ draft, change }: OptionsProps): JSX.Element => (
  <LinesField label="Or paste URLs" name="urls" rows={8} hint="One in each line, optionally with a name, or the cells of a spreadsheet. They replace the file."
    value={draft.urls} change={(urls) => change({ urls })} />
);
