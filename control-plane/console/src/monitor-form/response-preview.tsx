// Shows the responses from a test run. Clicking a value adds an assertion for it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Check, PreviewAnswer } from "../api/types";
import { type MonitorDraft, isJsonEqual, valueAt } from "./field";
import {
  type ResponseValue,
  extractBodyValues,
  extractDetailValues,
  extractHeaderValues,
  getStepOrMonitor,
  uniqueVariableName,
  extractSelectedTextValues,
  withStepOrMonitorValue,
} from "./response-values";

const MAX_VALUES_SHOWN = 50;

interface MonitorDraftProps {
  spec: MonitorDraft;
  change: (spec: MonitorDraft) => void;
}

export function ResponsePreview({
  check: { preview, items },
  ...draftProps
}: MonitorDraftProps & { check: Check }): JSX.Element | null {
  const [firstResult] = items;
  const details = draftProps.spec.kind === "flow" ? [] : extractDetailValues(firstResult?.details);
  if (!preview && details.length === 0) return null;

  return (
    <div class="answers">
      <h3>Response in {preview?.region ?? firstResult?.region}</h3>
      <p class="hint">
        Click a value to add an assertion. Secrets and extracted values are shown as ***.
      </p>
      {preview ? (
        preview.answers.map((response) => (
          <HttpResponse key={response.step} response={response} {...draftProps} />
        ))
      ) : (
        <ValueList values={details} {...draftProps} />
      )}
    </div>
  );
}

function HttpResponse({
  response: { step, status, headers, body, truncated },
  ...draftProps
}: MonitorDraftProps & { response: PreviewAnswer }): JSX.Element | null {
  const { spec, change } = draftProps;
  const stepSpec = getStepOrMonitor(spec, step);
  if (!stepSpec) return null;

  const statusPath = step ? "status" : "expect.status";
  const isExpected = isJsonEqual(valueAt(stepSpec, statusPath), [String(status)]);
  const values = extractBodyValues(body ?? "");

  return (
    <fieldset class="answer" aria-label={step ? `Response to ${step}` : "Response"}>
      <p>
        <b>{step ?? "Status"}</b>{" "}
        <button
          type="button"
          class="value"
          title="Expect this status"
          aria-pressed={isExpected}
          onClick={() =>
            change(
              withStepOrMonitorValue(
                spec,
                step,
                statusPath,
                isExpected ? undefined : [String(status)],
              ),
            )
          }
        >
          {status}
        </button>
      </p>
      {typeof body !== "string" && (
        <p class="hint">
          Only admins can view the response body, because this check uses a saved secret.
        </p>
      )}
      {values ? (
        <ValueList values={values} step={step} {...draftProps} />
      ) : (
        body && <TextBody body={body} step={step} {...draftProps} />
      )}
      {body && truncated && <p class="hint">The response body was truncated.</p>}
      <details>
        <summary>Headers</summary>
        <ValueList values={extractHeaderValues(headers)} step={step} {...draftProps} />
      </details>
    </fieldset>
  );
}

function TextBody({
  body,
  ...draftProps
}: MonitorDraftProps & { body: string; step?: string | null }): JSX.Element {
  const [selectedText, setSelected] = useState("");
  return (
    <>
      <textarea
        readOnly
        rows={10}
        aria-label="Response body"
        value={body}
        onSelect={({ currentTarget: { value, selectionStart, selectionEnd } }) =>
          setSelected(value.slice(selectionStart, selectionEnd))
        }
      />
      {selectedText.trim() ? (
        <ValueList values={extractSelectedTextValues(selectedText)} {...draftProps} />
      ) : (
        <p class="hint">Select text to add an assertion.</p>
      )}
    </>
  );
}

function ValueList({
  values,
  step,
  spec,
  change,
}: MonitorDraftProps & { values: ResponseValue[]; step?: string | null }): JSX.Element {
  const [filter, setFilter] = useState("");
  const stepSpec = getStepOrMonitor(spec, step);
  const assertions = [stepSpec?.assert ?? []].flat();
  const variables = Object.entries(valueAt(stepSpec, "take") ?? {});

  const toggleAssertion = (assertion: string): void =>
    change(
      withStepOrMonitorValue(
        spec,
        step,
        "assert",
        assertions.includes(assertion)
          ? assertions.filter((existing) => existing !== assertion)
          : [...assertions, assertion],
      ),
    );

  const matchingValues = values.filter(({ label, text }) =>
    `${label} ${text}`.toLowerCase().includes(filter.trim().toLowerCase()),
  );

  return (
    <>
      {(filter || values.length > MAX_VALUES_SHOWN) && (
        <input
          type="search"
          aria-label="Find a value"
          placeholder="Find a value"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
      )}
      <ul class="values">
        {matchingValues.slice(0, MAX_VALUES_SHOWN).map(({ label, text, expression, assertion }) => {
          const [name] = variables.find(([, source]) => source === expression) ?? [];
          return (
            <li key={label}>
              <code>{label}</code>
              {assertion ? (
                <button
                  type="button"
                  class="value"
                  title={assertion}
                  aria-pressed={assertions.includes(assertion)}
                  onClick={() => toggleAssertion(assertion)}
                >
                  {text}
                </button>
              ) : (
                <span class="value">{text}</span>
              )}
              {step &&
                expression &&
                (name ? (
                  <code>{`{{${name}}}`}</code>
                ) : (
                  <button
                    type="button"
                    class="button small"
                    aria-label={`Extract ${label}`}
                    onClick={() =>
                      change(
                        withStepOrMonitorValue(
                          spec,
                          step,
                          `take.${uniqueVariableName(spec, label)}`,
                          expression,
                        ),
                      )
                    }
                  >
                    Extract
                  </button>
                ))}
            </li>
          );
        })}
      </ul>
      {matchingValues.length > MAX_VALUES_SHOWN && (
        <p class="hint">
          {matchingValues.length - MAX_VALUES_SHOWN} more not shown. Search to find a value.
        </p>
      )}
    </>
  );
}
