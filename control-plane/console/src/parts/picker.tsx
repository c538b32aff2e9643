// Chooses values from a list that narrows while you type. Text that names nothing stays, and stops its form.
import Combobox from "@github/combobox-nav";
import { X } from "lucide-preact";
import type { JSX } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Option, matching, named } from "./picker-input";
import { ruleSentence } from "../errors";
import { type Problems, ruleOf } from "./form";
import { useReveal } from "./scroll-to-error";

const MAX_OFFERED = 50;

export interface PickerProps<T = string[]> {
  label: string;
  name: string;
  problems?: Problems;
  hint?: string;
  /** What applies while it is empty, such as "Never". */
  empty?: string;
  value: T;
  change: (value: T) => void;
}

interface ListProps extends PickerProps {
  options: readonly Option[];
  /** Also takes values that are not in the list. */
  free?: boolean;
  /** It makes new values, so the typed one comes first. Other pickers choose among those that exist. */
  creates?: boolean;
  warning?: string;
  /** Turns typed text into the form of a value. */
  normalise?: (text: string) => string;
  /** Why a value cannot join the chosen ones. */
  refuse?: (value: string, chosen: string[]) => string | undefined;
}

/** Adds each text that is a value. Answers the others too, and what is wrong with the first of them. */
function take(
  { value, options, free, normalise = String, refuse }: ListProps,
  texts: string[],
): { chosen: string[]; left: string[]; problem: string } {
  const taken = { chosen: [...value], left: [] as string[], problem: "" };
  for (const text of texts.map((one) => one.trim()).filter(Boolean)) {
    const known = named(options, text) ?? named(options, normalise(text));
    const next = known?.value ?? normalise(text);
    if (taken.chosen.includes(next)) continue;
    const problem = known || free ? refuse?.(next, taken.chosen) : `"${text}" is not in the list.`;
    if (problem) taken.left.push(text);
    else taken.chosen.push(next);
    taken.problem ||= problem ?? "";
  }
  return taken;
}

function offers(
  { value, options, free, creates, normalise = String, refuse }: ListProps,
  text: string,
): Option[] {
  const typed = normalise(text.trim());
  // Enter on a name that is chosen already must not add a longer one.
  const found = matching(options, typed).filter(
    (option) => option.value === typed || !value.includes(option.value),
  );
  const isNew = free && typed !== "" && !named(options, typed) && !refuse?.(typed, []);
  if (!isNew) return found;
  return creates
    ? [{ value: typed, note: "new" }, ...found]
    : found.toSpliced(MAX_OFFERED - 1, 0, {
        value: typed,
        note: typed.endsWith("*") ? "any" : "no matches yet",
      });
}

export function Picker(props: ListProps): JSX.Element {
  const { label, name, problems = {}, hint, empty, warning, value, change } = props;
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  const list = useRef<HTMLDivElement>(null);
  const [{ text, problem, isOpen }, setTyped] = useState({ text: "", problem: "", isOpen: false });
  const offered = isOpen ? offers(props, text) : [];
  const refusal = ruleOf(problems, [name]);
  const rule = problem || (refusal && ruleSentence(label, refusal));
  useLayoutEffect(() => {
    if (!input.current || !list.current) return undefined;
    const keys = new Combobox(input.current, list.current, {
      tabInsertsSuggestions: false,
      firstOptionSelectionMode: text.trim() ? "active" : "none",
    });
    if (offered.length > 0) keys.start();
    return () => keys.destroy();
  }, [text, offered.length]);
  useLayoutEffect(
    () => input.current?.setCustomValidity(text.trim() && (problem || "Choose from the list.")),
    [text, problem],
  );
  const add = (texts: string[], rest?: string): void => {
    const { chosen, left, problem } = take(props, texts);
    if (chosen.length > value.length) change(chosen);
    setTyped({
      text: (rest === undefined ? left : [...left, rest]).join(",").trimStart(),
      problem,
      isOpen: Boolean(rest?.trim()) && !problem,
    });
  };
  const type = (next: string): void => add(next.split(",").slice(0, -1), next.split(",").at(-1));
  // It listens around the input, so that the list sees each key first.
  const press = (event: KeyboardEvent): void => {
    if (event.target !== input.current || event.defaultPrevented || event.isComposing) return;
    if (event.key === "Escape" || event.key === "ArrowDown")
      setTyped({ text, problem, isOpen: event.key === "ArrowDown" });
    if (event.key === "Backspace" && text === "" && !event.repeat) change(value.slice(0, -1));
    if (event.key !== "Enter" || text === "") return;
    event.preventDefault();
    add(text.split(","));
  };
  return (
    <div
      ref={useReveal<HTMLDivElement>(refusal)}
      class={rule ? "field picker refused" : "field picker"}
      data-field={name}
    >
      <label class="label" for={id}>
        {label}
      </label>
      <div class="picked" role="none" onKeyDown={press}>
        {value.map((one) => (
          <span key={one} class="pick">
            {one}
            <button
              type="button"
              title={`Remove ${one}`}
              onClick={() => {
                change(value.filter((other) => other !== one));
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
          placeholder={value.length === 0 ? empty : undefined}
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          aria-invalid={Boolean(rule)}
          aria-describedby={`${id}-note`}
          onInput={(event) => type(event.currentTarget.value)}
          onClick={() => setTyped({ text, problem, isOpen: !isOpen })}
          onBlur={() => add(text.split(","))}
        />
        <div
          ref={list}
          id={`${id}-list`}
          role="listbox"
          title="Suggestions"
          tabIndex={-1}
          hidden={offered.length === 0}
          onMouseDown={(event) => event.preventDefault()}
        >
          {offered.slice(0, MAX_OFFERED).map((option, index) => (
            <button
              key={option.value}
              id={`${id}-${index}`}
              type="button"
              role="option"
              tabIndex={-1}
              onClick={() => add([option.value])}
            >
              {option.value} <small>{option.note}</small>
            </button>
          ))}
          {offered.length > MAX_OFFERED && (
            <small aria-hidden="true">{offered.length - MAX_OFFERED} more. Type to filter.</small>
          )}
        </div>
      </div>
      <span id={`${id}-note`}>
        {rule ? (
          <span class="rule" role="alert">
            {rule}
          </span>
        ) : (
          <span class={warning ? "hint caution" : "hint"}>
            {isOpen && offered.length === 0 ? "No options available." : warning || hint}
          </span>
        )}
      </span>
    </div>
  );
}
