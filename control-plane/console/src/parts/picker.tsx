// A multi-select combobox. Invalid text stays in the input and prevents the form from submitting.
import Combobox from "@github/combobox-nav";
import { X } from "lucide-preact";
import type { JSX } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type PickerOption, filterOptions, findOption } from "./picker-input";
import { formatFieldError } from "../errors";
import { type Problems, ruleOf } from "./form";
import { useScrollToError } from "./scroll-to-error";

const MAX_SUGGESTIONS = 50;

export interface FieldProps<T = string[]> {
  label: string;
  name: string;
  problems?: Problems;
  hint?: string;
  /** Describes the default that applies while the field is empty, such as "Never". */
  placeholder?: string;
  value: T;
  change: (value: T) => void;
}

interface PickerProps extends FieldProps {
  options: readonly PickerOption[];
  /** Accepts values that aren't in `options`. */
  allowCustom?: boolean;
  /** Lists the typed text above existing options, for pickers that create new values. */
  suggestNewFirst?: boolean;
  warning?: string;
  /** Converts the typed text into its canonical form. */
  normalise?: (text: string) => string;
  /** Splits typed text into values. By default, every comma does. */
  split?: (text: string) => string[];
  /** Returns an error message if the value can't be added to the selection. */
  validate?: (value: string, selected: string[]) => string | undefined;
}

/**
 * Adds the valid entries to the selection. Returns the new selection, the rejected entries and the
 * first error message.
 */
function addValues(
  { value, options, allowCustom, normalise = String, validate }: PickerProps,
  texts: string[],
): { selected: string[]; rejected: string[]; problem: string } {
  const result = { selected: [...value], rejected: [] as string[], problem: "" };
  for (const text of texts.map((entry) => entry.trim()).filter(Boolean)) {
    const knownOption = findOption(options, text) ?? findOption(options, normalise(text));
    const candidate = knownOption?.value ?? normalise(text);
    if (result.selected.includes(candidate)) continue;

    const problem =
      knownOption || allowCustom
        ? validate?.(candidate, result.selected)
        : `"${text}" is not in the list.`;
    if (problem) {
      result.rejected.push(text);
    } else {
      result.selected.push(candidate);
    }
    result.problem ||= problem ?? "";
  }

  return result;
}

function getSuggestions(
  { value, options, allowCustom, suggestNewFirst, normalise = String, validate }: PickerProps,
  text: string,
): PickerOption[] {
  const query = normalise(text.trim());

  // Hide options that are already selected, except for an exact match. Without that exception,
  // pressing Enter would add a different option from the one that the user typed.
  const matches = filterOptions(options, query).filter(
    (option) => option.value === query || !value.includes(option.value),
  );
  const isNew =
    allowCustom && query !== "" && !findOption(options, query) && !validate?.(query, []);
  if (!isNew) return matches;

  const note = query.endsWith("*") ? "any" : "no matches yet";

  // Enter takes the first suggestion, which must not be `env:prod` for `env!=prod`.
  if (/[!(]/.test(query)) return [{ value: query, note: "condition" }];
  // Nor may it be `env:prod-eu` for `env:prod`.
  return suggestNewFirst || /.:./.test(query)
    ? [{ value: query, note: suggestNewFirst ? "new" : note }, ...matches]
    : matches.toSpliced(MAX_SUGGESTIONS - 1, 0, { value: query, note });
}

export function Picker(props: PickerProps): JSX.Element {
  const { label, name, problems = {}, hint, placeholder, warning, value, change } = props;
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  const list = useRef<HTMLDivElement>(null);
  const [{ text, problem, isOpen }, setInputState] = useState({
    text: "",
    problem: "",
    isOpen: false,
  });

  const suggestions = isOpen ? getSuggestions(props, text) : [];
  const serverError = ruleOf(problems, [name]);
  const errorMessage = problem || (serverError && formatFieldError(label, serverError));

  useLayoutEffect(() => {
    if (!input.current || !list.current) return undefined;

    const combobox = new Combobox(input.current, list.current, {
      tabInsertsSuggestions: false,
      firstOptionSelectionMode: text.trim() ? "active" : "none",
    });
    if (suggestions.length > 0) combobox.start();
    return () => combobox.destroy();
  }, [text, suggestions.length]);

  useLayoutEffect(
    () => input.current?.setCustomValidity(text.trim() && (problem || "Choose from the list.")),
    [text, problem],
  );

  // Leaving the input adds a chip, which can move the page between the press and the release of a
  // click. Capturing the pointer delivers the click to the control that was pressed.
  const hasText = text.trim() !== "";
  useLayoutEffect(() => {
    if (!hasText) return undefined;

    const capture = ({ target, pointerId }: PointerEvent): void =>
      (target as Element).closest("button, a, summary, label")?.setPointerCapture(pointerId);
    document.addEventListener("pointerdown", capture);
    return () => document.removeEventListener("pointerdown", capture);
  }, [hasText]);

  const commitValues = (texts: string[], remainingText?: string): void => {
    const { selected, rejected, problem } = addValues(props, texts);
    if (selected.length > value.length) change(selected);

    setInputState({
      text: (remainingText === undefined ? rejected : [...rejected, remainingText])
        .join(",")
        .trimStart(),
      problem,
      isOpen: Boolean(remainingText?.trim()) && !problem,
    });
  };

  const { split = (text: string): string[] => text.split(",") } = props;
  const handleInput = (newText: string): void =>
    commitValues(split(newText).slice(0, -1), split(newText).at(-1));

  // This handler is attached to the input's parent, so that the combobox handles each key first.
  const handleKeyDown = (event: KeyboardEvent): void => {
    if (event.target !== input.current || event.defaultPrevented || event.isComposing) return;
    if (event.key === "Escape" || event.key === "ArrowDown") {
      setInputState({ text, problem, isOpen: event.key === "ArrowDown" });
    }
    if (event.key === "Backspace" && text === "" && !event.repeat) change(value.slice(0, -1));
    if (event.key !== "Enter" || text === "") return;

    event.preventDefault();
    commitValues(split(text));
  };

  return (
    <div
      ref={useScrollToError<HTMLDivElement>(serverError)}
      class={errorMessage ? "field picker refused" : "field picker"}
      data-field={name}
    >
      <label class="label" for={id}>
        {label}
      </label>
      <div class="picked" role="none" onKeyDown={handleKeyDown}>
        {value.map((item) => (
          <span key={item} class="pick">
            {item}
            <button
              type="button"
              title={`Remove ${item}`}
              onClick={() => {
                change(value.filter((other) => other !== item));
                input.current?.focus();
              }}
            >
              <X aria-hidden="true" />
            </button>
          </span>
        ))}
        <input
          ref={input}
          id={id}
          value={text}
          placeholder={value.length === 0 ? placeholder : undefined}
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          aria-invalid={Boolean(errorMessage)}
          aria-describedby={`${id}-note`}
          onInput={(event) => handleInput(event.currentTarget.value)}
          onClick={() => setInputState({ text, problem, isOpen: !isOpen })}
          onBlur={() => commitValues(split(text))}
        />
        <div
          ref={list}
          id={`${id}-list`}
          role="listbox"
          title="Suggestions"
          tabIndex={-1}
          hidden={suggestions.length === 0}
          onMouseDown={(event) => event.preventDefault()}
        >
          {suggestions.slice(0, MAX_SUGGESTIONS).map((option, index) => (
            <button
              key={option.value}
              id={`${id}-${index}`}
              type="button"
              role="option"
              tabIndex={-1}
              onClick={() => commitValues([option.value])}
            >
              {option.value} <small>{option.note}</small>
            </button>
          ))}
          {suggestions.length > MAX_SUGGESTIONS && (
            <small aria-hidden="true">
              {suggestions.length - MAX_SUGGESTIONS} more. Type to filter.
            </small>
          )}
        </div>
      </div>
      <span id={`${id}-note`}>
        {errorMessage ? (
          <span class="rule" role="alert">
            {errorMessage}
          </span>
        ) : (
          <span class={warning ? "hint caution" : "hint"}>
            {isOpen && suggestions.length === 0 ? "No options available." : warning || hint}
          </span>
        )}
      </span>
    </div>
  );
}
