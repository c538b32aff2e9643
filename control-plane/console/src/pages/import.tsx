// The import page. Nothing is saved until the user confirms the preview.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { defaultTeam, mayCreate, me } from "../api/me";
import { type ImportFormat, type ImportResult, importFormatValues } from "../api/types";
import { type ImportDraft, DEFAULT_IMPORT_OPTIONS, buildImportRequest } from "../import/request";
import { Field, Form } from "../parts/form";
import { ImportOptions } from "../import/options";
import { ImportPreview } from "../import/preview";
import { AllowedWriteFields, MissingValueFields } from "../import/report";
import { SelectField } from "../parts/inputs";
import { Card, Nothing, Page } from "../parts/page";
import { SecretInput } from "../secrets/secret-input";

const FORMAT_LABELS: Record<ImportFormat, string> = {
  "uptime-kuma": "Uptime Kuma: kuma.db or a JSON backup",
  gatus: "Gatus: YAML configuration",
  openstatus: "openstatus: openstatus.yaml",
  blackbox: "Blackbox exporter: blackbox.yml and prometheus.yml",
  openapi: "OpenAPI: API specification",
  postman: "Postman: an exported collection",
  urls: "List of URLs, UptimeRobot or Checkmate: text, CSV or JSON",
};

function ImportForm(): JSX.Element {
  const [draft, setDraft] = useState<ImportDraft>({
    ...DEFAULT_IMPORT_OPTIONS,
    format: "uptime-kuma",
    files: [],
    variables: {},
  });

  const [preview, setPreview] = useState<{ draft: ImportDraft; result: ImportResult }>();

  const change = (changes: Partial<ImportDraft>): void =>
    setDraft((previous) => ({ ...previous, ...changes }));

  const handleSubmit = async (): Promise<void> => {
    setPreview(undefined);
    const result = await answer(api.POST("/imports", { body: await buildImportRequest(draft) }));
    setPreview({ draft, result });
    if (result.variables.length > 0) {
      change({
        variables: {
          ...draft.variables,
          ...Object.fromEntries(result.variables.map((name) => [name, ""])),
        },
      });
    }
  };

  const report =
    preview?.draft.files === draft.files && preview.draft.format === draft.format
      ? preview.result.report
      : [];
  const variables = Object.entries(draft.variables);

  return (
    <>
      <Card title="Import source">
        <Form send={handleSubmit} submit="Preview" shown={["files", "base_url", "prefix"]}>
          {(problems) => (
            <>
              <div class="columns">
                <SelectField
                  label="Format"
                  name="format"
                  options={importFormatValues}
                  optionLabels={FORMAT_LABELS}
                  value={draft.format}
                  change={(format) => change({ ...DEFAULT_IMPORT_OPTIONS, format, variables: {} })}
                />
                <Field
                  label="Files"
                  name="files"
                  problems={problems}
                  hint="Nothing is stored until you confirm the preview."
                >
                  <input
                    type="file"
                    multiple
                    disabled={draft.urls.trim() !== ""}
                    onChange={(event) =>
                      change({
                        files: [...(event.currentTarget.files ?? [])],
                        variables: {},
                        allowedWrites: [],
                        requestedValues: new Map(),
                      })
                    }
                  />
                </Field>
              </div>
              <ImportOptions draft={draft} change={change} problems={problems} />
              <AllowedWriteFields report={report} draft={draft} change={change} />
              <MissingValueFields report={report} draft={draft} change={change} />
              {variables.length > 0 && (
                <p class="hint caution" role="status">
                  The files use these variables. Enter their values, then click Preview.
                </p>
              )}
              <div class="columns">
                {variables.map(([name, value]) => (
                  <Field key={name} label={name} name="variables">
                    <SecretInput
                      value={value}
                      change={(text) => change({ variables: { ...draft.variables, [name]: text } })}
                    />
                  </Field>
                ))}
              </div>
            </>
          )}
        </Form>
      </Card>
      {preview?.draft === draft && (
        <ImportPreview
          source={["import", draft.format, defaultTeam()].filter(Boolean).join("-")}
          result={preview.result}
        />
      )}
    </>
  );
}

export const ImportPage = (): JSX.Element => (
  <Page title="Import" under={["Monitors", "/"]}>
    {mayCreate() ? (
      <ImportForm />
    ) : (
      <Nothing loaded={me.value !== undefined}>
        You need the editor role to import monitors.
      </Nothing>
    )}
  </Page>
);
