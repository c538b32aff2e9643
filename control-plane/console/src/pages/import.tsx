// Imports the files of another monitor. Nothing is stored before the preview is confirmed.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { may, me } from "../api/me";
import { type ImportFile, type ImportFormat, type ImportRequest, type ImportResult, importFormatValues } from "../api/types";
import { Field, Form, type Problems } from "../parts/form";
import { ImportPreview } from "../parts/import-preview";
import { SelectField, TextField } from "../parts/inputs";
import { Card, Nothing, Page } from "../parts/page";
import { Repeated } from "../parts/repeated";
import { SecretInput } from "../parts/secret-hint";

const MAX_MIB = 24;
const FORMATS: Record<ImportFormat, string> = {
  "uptime-kuma": "Uptime Kuma: kuma.db or a JSON backup",
  gatus: "Gatus: its YAML files",
  openstatus: "openstatus: openstatus.yaml",
  blackbox: "Blackbox exporter: blackbox.yml and prometheus.yml",
  openapi: "OpenAPI: the description of an API",
};

const encode = (file: File): Promise<ImportFile> => new Promise((resolve, reject) => {
  const reader = new FileReader();
  reader.onload = () => resolve({ name: file.name, content: String(reader.result).split(",")[1] ?? "" });
  reader.onerror = () => reject(new Error(`${file.name} could not be read. Choose it again.`));
  reader.readAsDataURL(file);
});

interface ImportDraft {
  format: ImportFormat;
  files: File[];
  variables: Record<string, string>;
  baseUrl: string;
  prefix: string;
  parameters: { name: string; value: string }[];
}

async function requestOf({ format, files, variables, baseUrl, prefix, parameters }: ImportDraft): Promise<ImportRequest> {
  if (files.length === 0) throw new Error("Choose a file.");
  if (files.reduce((sum, file) => sum + file.size, 0) >= MAX_MIB * 2 ** 20) throw new Error(`The console takes less than ${MAX_MIB} MiB. Use "hyperverge import" for more.`);
  const values = Object.fromEntries(parameters.map(({ name, value }) => [name.trim(), value]));
  const openapi = format === "openapi" && { base_url: baseUrl.trim() || null, prefix: prefix.trim() || null, values };
  return { format, files: await Promise.all(files.map(encode)), variables, ...openapi };
}

const OpenApiFields = ({ draft, change, problems }: { draft: ImportDraft; change: (part: Partial<ImportDraft>) => void; problems: Problems }): JSX.Element => (
  <>
    <div class="columns">
      <TextField label="Base URL" name="base_url" problems={problems} hint="Empty is the document's server." value={draft.baseUrl} change={(baseUrl) => change({ baseUrl })} />
      <TextField label="Prefix of the names" name="prefix" problems={problems} hint="Empty is the document's title." value={draft.prefix} change={(prefix) => change({ prefix })} />
    </div>
    <Repeated noun="Parameter" add="Add the value of a parameter" blank={{ name: "", value: "" }} value={draft.parameters} change={(parameters) => change({ parameters })}>
      {(parameter, set) => (
        <div class="columns">
          <TextField label="Name" name="values" value={parameter.name} change={(name) => set({ name })} />
          <TextField label="Value" name="values" value={parameter.value} change={(value) => set({ value })} />
        </div>
      )}
    </Repeated>
  </>
);

function Importer(): JSX.Element {
  const [draft, setDraft] = useState<ImportDraft>({ format: "uptime-kuma", files: [], variables: {}, baseUrl: "", prefix: "", parameters: [] });
  const [converted, setConverted] = useState<{ draft: ImportDraft; result: ImportResult }>();
  const change = (part: Partial<ImportDraft>): void => setDraft((before) => ({ ...before, ...part }));
  const send = async (): Promise<void> => {
    setConverted(undefined);
    const result = await answer(api.POST("/imports", { body: await requestOf(draft) }));
    if (result.variables.length === 0) setConverted({ draft, result });
    else change({ variables: { ...draft.variables, ...Object.fromEntries(result.variables.map((name) => [name, ""])) } });
  };
  const variables = Object.entries(draft.variables);
  return (
    <>
      <Card title="Files of another monitor">
        <Form send={send} submit="Preview" shown={["files", "base_url", "prefix"]}>
          {(problems) => (
            <>
              <div class="columns">
                <SelectField label="Format" name="format" options={importFormatValues} words={FORMATS} value={draft.format} change={(format) => change({ format, variables: {} })} />
                <Field label="Files" name="files" problems={problems} hint="Nothing is stored until you confirm the preview.">
                  <input type="file" multiple onChange={(event) => change({ files: [...(event.currentTarget.files ?? [])], variables: {} })} />
                </Field>
              </div>
              {draft.format === "openapi" && <OpenApiFields draft={draft} change={change} problems={problems} />}
              {variables.length > 0 && <p class="hint caution" role="status">The files use these variables. Enter their values, then click Preview.</p>}
              <div class="columns">
                {variables.map(([name, value]) => (
                  <Field key={name} label={name} name="variables"><SecretInput value={value} change={(text) => change({ variables: { ...draft.variables, [name]: text } })} /></Field>
                ))}
              </div>
            </>
          )}
        </Form>
      </Card>
      {converted?.draft === draft && <ImportPreview source={`import-${draft.format}`} result={converted.result} />}
    </>
  );
}

export const ImportPage = (): JSX.Element => (
  <Page title="Import" under={["Monitors", "/"]}>
    {may("editor") ? <Importer /> : <Nothing loaded={me.value !== undefined}>Importing needs the role editor.</Nothing>}
  </Page>
);
