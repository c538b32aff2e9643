// The import page. Nothing is saved until the user confirms the preview.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { defaultTeam, mayCreate, me } from "../api/me";
import { type ImportResult, importFormatValues } from "../api/types";
import { ImportOptions } from "../import/options";
import { ImportPreview } from "../import/preview";
import { AllowedWriteFields, MissingValueFields } from "../import/report";
import { buildImportRequest, DEFAULT_IMPORT_OPTIONS, type ImportDraft } from "../import/request";
import { Field, Form } from "../parts/form";
import { SelectField } from "../parts/inputs";
import { Card, Nothing, Page } from "../parts/page";
import { useUnsavedGuard } from "../parts/unsaved";
import { go } from "../routes";
import { SecretInput } from "../secrets/secret-input";

const FORMAT_LABELS: Record<ImportDraft["format"], string> = {
  auto: "Detect automatically",
  "uptime-kuma": "Uptime Kuma: kuma.db or a JSON backup",
  gatus: "Gatus: YAML configuration",
  openstatus: "openstatus: openstatus.yaml",
  blackbox: "Blackbox exporter: blackbox.yml and prometheus.yml",
  openapi: "OpenAPI: API specification",
  postman: "Postman: an exported collection",
  urls: "List of URLs, UptimeRobot or Checkmate: text, CSV or JSON",
};

const hasInput = (draft: ImportDraft): boolean =>
  draft.files.length > 0 ||
  Object.entries(DEFAULT_IMPORT_OPTIONS).some(
    ([name, value]) => JSON.stringify(draft[name as keyof ImportDraft]) !== JSON.stringify(value),
  );

function ImportForm(): JSX.Element {
  const [draft, setDraft] = useState<ImportDraft>({
    ...DEFAULT_IMPORT_OPTIONS,
    format: "auto",
    files: [],
    variables: {},
  });

  const [preview, setPreview] = useState<{ draft: ImportDraft; result: ImportResult }>();

  const change = (changes: Partial<ImportDraft>): void =>
    setDraft((previous) => ({ ...previous, ...changes }));

  const isImported = useRef(false);
  const fields = useUnsavedGuard<HTMLDivElement>(() => !isImported.current && hasInput(draft));
  const finish = (): void => {
    isImported.current = true;
    go("/");
  };

  const detectsFormat = draft.format === "auto" || draft.isDetected;

  const handleSubmit = async (): Promise<void> => {
    setPreview(undefined);
    const result = await answer(api.POST("/imports", { body: await buildImportRequest(draft) }));
    const previewed = { ...draft, format: result.format, isDetected: detectsFormat };
    const unsetVariables = Object.fromEntries(result.variables.map((name) => [name, ""]));
    const next =
      result.variables.length > 0
        ? { ...previewed, variables: { ...draft.variables, ...unsetVariables } }
        : previewed;

    setPreview({ draft: previewed, result });
    // Keep any edit made during the request. The preview then doesn't match, and stays hidden.
    setDraft((current) => (current === draft ? next : current));
  };

  const report =
    preview?.draft.files === draft.files && preview.draft.format === draft.format
      ? preview.result.report
      : [];
  const variables = Object.entries(draft.variables);

  return (
    <>
      <Card title="Import source">
        <Form send={handleSubmit} submit="Preview" isQuery shown={["files", "base_url", "prefix"]}>
          {(problems) => (
            <>
              <div ref={fields} class="columns">
                <SelectField
                  label="Format"
                  name="format"
                  options={["auto", ...importFormatValues]}
                  optionLabels={FORMAT_LABELS}
                  value={draft.format}
                  change={(format) =>
                    change({ ...DEFAULT_IMPORT_OPTIONS, format, isDetected: false, variables: {} })
                  }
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
                        ...(detectsFormat && { ...DEFAULT_IMPORT_OPTIONS, format: "auto" }),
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
          onImported={finish}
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
