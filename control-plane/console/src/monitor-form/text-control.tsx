// Controls with one text. What is typed stays as it is typed, until the field is left.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { Field } from "../parts/form";
import { lazy } from "../parts/lazy";
import { SecretInput } from "../secrets/secret-input";
import { type ControlProps, Group } from "./control";
import { isSame } from "./field";
import { exampleOf, read, write } from "./text";

export const CodeEditor = lazy(async () => (await import("./code-editor")).CodeEditor);

/** Stands for a stored secret. */
const MARKER = "__redacted__";

/** Typing replaces a stored secret, and does not add to its marker. */
export function selectMarker({ target }: Event): void {
  if (
    (target instanceof HTMLInputElement || target instanceof HTMLTextAreaElement) &&
    target.value === MARKER
  )
    target.select();
}

export function Typed({ option, scope, value, problems, change }: ControlProps): JSX.Element {
  const { at, also, as, label, complete } = option;
  const [typed, setTyped] = useState("");
  // If another value came from elsewhere, that one is shown.
  const text = isSame(read(typed, as) ?? "", value ?? "") ? typed : write(value, as);
  // An input would drop the line ends of a stored text.
  const hasLines = useRef(as === "pem" || as === "key");
  hasLines.current ||= text.includes("\n");
  const input = (next: string): void => {
    setTyped(next);
    change(read(next, as));
  };
  const leave = (): void => {
    if (complete && complete(text.trim()) !== text) input(complete(text.trim()));
  };
  const placeholder = option.suggest?.(scope) || write(option.usual, as) || option.empty;
  const example = option.usual === undefined ? exampleOf(option) : undefined;
  const hint = text === MARKER ? "A value is saved. Enter a new value to replace it." : option.hint;
  if (as === "code" || as === "json") {
    return (
      <Group label={label} rule={Object.values(problems)[0]} hint={hint} example={example}>
        <div class="code">
          <CodeEditor label={label} placeholder={placeholder} value={text} change={input} />
        </div>
      </Group>
    );
  }
  const shared = {
    "aria-label": label,
    spellcheck: false,
    autocomplete: "off",
    autocapitalize: "off",
    placeholder,
    value: text,
  } as const;
  const plain = hasLines.current ? (
    <textarea {...shared} rows={3} onInput={(event) => input(event.currentTarget.value)} />
  ) : (
    <input
      {...shared}
      inputMode={as === "number" ? "numeric" : undefined}
      onInput={(event) => input(event.currentTarget.value)}
    />
  );
  return (
    <div
      role="none"
      onFocusIn={selectMarker}
      onFocusOut={leave}
      onKeyDown={(event) => event.key === "Enter" && leave()}
    >
      <Field label={label} name={at} also={also} problems={problems} hint={hint} example={example}>
        {as === "secret" ? (
          <SecretInput value={text} change={input} placeholder={placeholder} />
        ) : (
          plain
        )}
      </Field>
    </div>
  );
}
