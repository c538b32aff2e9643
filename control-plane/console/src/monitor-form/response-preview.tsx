// The answers that "Try now" got. A click on a value makes an assertion.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Check, PreviewAnswer } from "../api/types";
import { type Spec, isSame, valueAt } from "./field";
import {
  type Value,
  bodyValues,
  factValues,
  headerValues,
  ownerOf,
  takenName,
  textValues,
  withOwner,
} from "./response-values";

const MAX_VALUES = 50;

interface MonitorProps {
  spec: Spec;
  change: (spec: Spec) => void;
}

export function Answers({
  check: { preview, items },
  ...monitor
}: MonitorProps & { check: Check }): JSX.Element | null {
  const [first] = items;
  const facts = monitor.spec.kind === "flow" ? [] : factValues(first?.details);
  if (!preview && facts.length === 0) return null;
  return (
    <div class="answers">
      <h3>Response in {preview?.region ?? first?.region}</h3>
      <p class="hint">
        Click a value to add an assertion. Secrets and extracted values are shown as ***.
      </p>
      {preview ? (
        preview.answers.map((answer) => <Answer key={answer.step} answer={answer} {...monitor} />)
      ) : (
        <Values values={facts} {...monitor} />
      )}
    </div>
  );
}

function Answer({
  answer: { step, status, headers, body, truncated },
  ...monitor
}: MonitorProps & { answer: PreviewAnswer }): JSX.Element | null {
  const { spec, change } = monitor;
  const owner = ownerOf(spec, step);
  if (!owner) return null;
  const at = step ? "status" : "expect.status";
  const isExpected = isSame(valueAt(owner, at), [String(status)]);
  const values = bodyValues(body ?? "");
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
            change(withOwner(spec, step, at, isExpected ? undefined : [String(status)]))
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
        <Values values={values} step={step} {...monitor} />
      ) : (
        body && <Text body={body} step={step} {...monitor} />
      )}
      {body && truncated && <p class="hint">The response body was truncated.</p>}
      <details>
        <summary>Headers</summary>
        <Values values={headerValues(headers)} step={step} {...monitor} />
      </details>
    </fieldset>
  );
}

function Text({
  body,
  ...owner
}: MonitorProps & { body: string; step?: string | null }): JSX.Element {
  const [selected, setSelected] = useState("");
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
      {selected.trim() ? (
        <Values values={textValues(selected)} {...owner} />
      ) : (
        <p class="hint">Select text to add an assertion.</p>
      )}
    </>
  );
}

function Values({
  values,
  step,
  spec,
  change,
}: MonitorProps & { values: Value[]; step?: string | null }): JSX.Element {
  const [filter, setFilter] = useState("");
  const owner = ownerOf(spec, step);
  const asserted = [owner?.assert ?? []].flat();
  const taken = Object.entries(valueAt(owner, "take") ?? {});
  const toggle = (assertion: string): void =>
    change(
      withOwner(
        spec,
        step,
        "assert",
        asserted.includes(assertion)
          ? asserted.filter((one) => one !== assertion)
          : [...asserted, assertion],
      ),
    );
  const found = values.filter(({ label, text }) =>
    `${label} ${text}`.toLowerCase().includes(filter.trim().toLowerCase()),
  );
  return (
    <>
      {(filter || values.length > MAX_VALUES) && (
        <input
          type="search"
          aria-label="Find a value"
          placeholder="Find a value"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
      )}
      <ul class="values">
        {found.slice(0, MAX_VALUES).map(({ label, text, expression, assertion }) => {
          const [name] = taken.find(([, source]) => source === expression) ?? [];
          return (
            <li key={label}>
              <code>{label}</code>
              {assertion ? (
                <button
                  type="button"
                  class="value"
                  title={assertion}
                  aria-pressed={asserted.includes(assertion)}
                  onClick={() => toggle(assertion)}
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
                      change(withOwner(spec, step, `take.${takenName(spec, label)}`, expression))
                    }
                  >
                    Extract
                  </button>
                ))}
            </li>
          );
        })}
      </ul>
      {found.length > MAX_VALUES && (
        <p class="hint">{found.length - MAX_VALUES} more not shown. Search to find a value.</p>
      )}
    </>
  );
}
