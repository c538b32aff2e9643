// The monitor form's text control. Input is only normalised when the field loses focus.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { Field } from "../parts/form";
import { lazy } from "../parts/lazy";
import { SecretInput } from "../secrets/secret-input";
import { ControlGroup, type ControlProps } from "./control";
import { isJsonEqual } from "./field";
import { formatExample, formatInput, parseInput } from "./text";

export const CodeEditor = lazy(async () => (await import("./code-editor")).CodeEditor);

/** The placeholder that the API returns instead of a stored secret. */
const REDACTED = "__redacted__";
/** Its replacement in an old revision, if the monitor's secrets have changed since. */
const OUTDATED = "__redacted__outdated__";
const SECRET_HINTS = new Map([
  [REDACTED, "A value is saved. Enter a new value to replace it."],
  [OUTDATED, "This revision's value isn't stored. Enter it again."],
]);

/** If the input contains `__redacted__`, selects that text so that typing replaces it. */
export function selectIfRedacted({ target }: Event): void {
  if (
    (target instanceof HTMLInputElement || target instanceof HTMLTextAreaElement) &&
    SECRET_HINTS.has(target.value)
  ) {
    target.select();
  }
}

export function TextControl({ field, values, value, problems, change }: ControlProps): JSX.Element {
  const { path, otherPaths, control, label, normalise } = field;
  const [draftText, setDraftText] = useState("");

  // Show the text exactly as the user typed it. If other code has changed the value, show the new
  // value instead.
  const text = isJsonEqual(parseInput(draftText, control) ?? "", value ?? "")
    ? draftText
    : formatInput(value, control);

  // Multi-line values need a textarea, because an `<input>` strips line breaks.
  const isMultiline = useRef(control === "pem" || control === "key");
  isMultiline.current ||= text.includes("\n");

  const handleInput = (newText: string): void => {
    setDraftText(newText);
    change(parseInput(newText, control));
  };

  const normaliseInput = (): void => {
    if (normalise && normalise(text.trim()) !== text) handleInput(normalise(text.trim()));
  };

  const placeholder =
    field.suggest?.(values) || formatInput(field.defaultValue, control) || field.placeholder;
  const example = field.defaultValue === undefined ? formatExample(field) : undefined;
  const hint = SECRET_HINTS.get(text) ?? field.hint;
  if (control === "code" || control === "json") {
    return (
      <ControlGroup label={label} error={Object.values(problems)[0]} hint={hint} example={example}>
        <div class="code">
          <CodeEditor label={label} placeholder={placeholder} value={text} change={handleInput} />
        </div>
      </ControlGroup>
    );
  }

  const inputProps = {
    "aria-label": label,
    spellcheck: false,
    autocomplete: "off",
    autocapitalize: "off",
    placeholder,
    value: text,
  } as const;

  const textInput = isMultiline.current ? (
    <textarea
      {...inputProps}
      rows={3}
      onInput={(event) => handleInput(event.currentTarget.value)}
    />
  ) : (
    <input
      {...inputProps}
      inputMode={control === "number" ? "numeric" : undefined}
      onInput={(event) => handleInput(event.currentTarget.value)}
    />
  );

  return (
    <div
      role="none"
      onFocusIn={selectIfRedacted}
      onFocusOut={normaliseInput}
      onKeyDown={(event) => event.key === "Enter" && normaliseInput()}
    >
      <Field
        label={label}
        name={path}
        also={otherPaths}
        problems={problems}
        hint={hint}
        example={example}
      >
        {control === "secret" ? (
          <SecretInput value={text} change={handleInput} placeholder={placeholder} />
        ) : (
          textInput
        )}
      </Field>
    </div>
  );
}
