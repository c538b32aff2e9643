// Fields, buttons and what a form says when it is refused.
import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Refused } from "../api/client";
import { hasRole, mayEdit } from "../api/me";
import type { Role } from "../api/types";
import { formatProblem, formatFieldError, formatError } from "../errors";
import type { Team } from "../auth/teams";
import { Cancelled, confirmAction } from "./confirm-dialog";
import { scrollToFirstError, useScrollToError } from "./scroll-to-error";
import { serialiseControls, useUnsavedGuard } from "./unsaved";

/** Rules that were broken, by field. */
export type Problems = Record<string, string>;

export function problemsOf(error: unknown): Problems {
  if (!(error instanceof Refused) || error.fields.length === 0) return { "": formatError(error) };
  return Object.fromEntries(error.fields.map(({ field, rule }) => [field, rule]));
}

const isWithin = (field: string, own: string): boolean => field === own || field.startsWith(`${own}.`) || field.startsWith(`${own}[`);

/** The first broken rule of these fields, or of their parts. */
export const ruleOf = (problems: Problems, names: string[]): string | undefined =>
  Object.entries(problems).find(([field]) => names.some((own) => isWithin(field, own)))?.[1];

interface FieldProps {
  label: string;
  name: string;
  problems?: Problems;
  /** Other fields of the API whose rules are shown here. */
  also?: string[];
  hint?: string;
  /** It stands below the field. Grey text inside a field always says what applies if it stays empty. */
  example?: string;
  unit?: string;
  children: ComponentChildren;
}

export const Hint = ({ text, example }: { text?: string; example?: string }): JSX.Element | null =>
  text || example ? <span class="hint">{text}{example && <> Example: <code>{example}</code></>}</span> : null;

export function Field({ label, name, problems = {}, also = [], hint, example, unit, children }: FieldProps): JSX.Element {
  const broken = ruleOf(problems, [name, ...also]);
  return (
    <label ref={useScrollToError<HTMLLabelElement>(broken)} class={broken ? "field refused" : "field"} data-field={name} data-example={example || undefined}>
      <span class="label">{label}</span>
      <span class="control">
        {children}
        {unit && <span class="unit">{unit}</span>}
      </span>
      {broken !== undefined && <span class="rule" role="alert">{formatFieldError(label, broken)}</span>}
      {broken === undefined && <Hint text={hint} example={example} />}
    </label>
  );
}

/** What no field shows. */
export function Rest({ problems, shown }: { problems: Problems; shown: string[] }): JSX.Element | null {
  const rest = Object.entries(problems).filter(([field]) => !shown.some((own) => own !== "" && isWithin(field, own)));
  const text = rest.map(([field, rule]) => formatProblem({ field, rule })).join(" ");
  const element = useScrollToError<HTMLParagraphElement>(text);
  return text ? <p ref={element} class="refusal" role="alert">{text}</p> : null;
}

interface FormProps {
  send: () => Promise<unknown>;
  submit: string;
  cancel?: () => void;
  /** The fields that show their own errors. */
  shown: string[];
  /** Moves the API's errors to the fields of this form. */
  explain?: (problems: Problems) => Problems;
  /** The form saves nothing, so leaving it needs no confirmation. */
  isQuery?: boolean;
  children: (problems: Problems) => ComponentChildren;
}

/** Sends on Enter, and keeps what was typed when the API refuses it. Asks before unsaved input is discarded. */
export function Form({ send, submit, cancel, shown, explain = (problems) => problems, isQuery, children }: FormProps): JSX.Element {
  const [problems, setProblems] = useState<Problems>({});
  // The controls are recorded when the user first reaches for them, because some values load later than the form.
  const untouched = useRef<string | null>(null);
  const form = useUnsavedGuard<HTMLFormElement>((): boolean => !isQuery && untouched.current !== null && untouched.current !== serialiseControls(form.current));
  const record = (event: Event): void => {
    // If `input` comes first, as with autofill, the earlier value is already gone.
    untouched.current ??= event.type === "input" ? "" : serialiseControls(form.current);
  };
  const attempt = async (): Promise<void> => {
    const before = untouched.current;
    // `send` may navigate once it has saved.
    untouched.current = null;
    try {
      await send();
      untouched.current = null;
      setProblems({});
    } catch (refused) {
      untouched.current = before;
      setProblems(refused instanceof Cancelled ? {} : explain(problemsOf(refused)));
    }
  };
  return (
    <form ref={form} onSubmit={(event) => event.preventDefault()} onFocusInCapture={record} onPointerDownCapture={record} onKeyDownCapture={record} onInputCapture={record}>
      {children(problems)}
      <Rest problems={problems} shown={shown} />
      <div class="inline form-buttons">
        <Action type="submit" class="button main" act={attempt}>{submit}</Action>
        {cancel && <button type="button" class="button" onClick={cancel}>Cancel</button>}
      </div>
    </form>
  );
}

interface ActionProps {
  act: () => Promise<unknown>;
  children: ComponentChildren;
  class?: string;
  /** Asked before it is done. The button that agrees has the text of this one. */
  sure?: string;
  /** The question is not about a loss, so its button is not red. */
  harmless?: boolean;
  disabled?: boolean;
  /** The key that presses it. */
  by?: string;
  /** With "submit", Enter in a field of the enclosing form presses it. */
  type?: "button" | "submit";
  /** People below this role do not see it. */
  needs?: Role;
  /** The members of this team see it whatever their role. */
  team?: Team;
}

/** A button that shows that it works, and why it did not. */
export function Action({ act, children, class: kind, sure, harmless, disabled, by, type = "button", needs, team }: ActionProps): JSX.Element | null {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    if (error) button.current?.nextElementSibling?.scrollIntoView({ block: "nearest" });
  }, [error]);
  const press = async (): Promise<void> => {
    if (type === "submit" && button.current?.form?.checkValidity() === false) return scrollToFirstError(button.current);
    if (sure && !(await confirmAction(sure, { confirmLabel: button.current?.textContent?.trim() || "Continue", danger: !harmless }))) return;
    setBusy(true);
    setError("");
    try {
      await act();
    } catch (refused) {
      if (!(refused instanceof Cancelled)) setError(formatError(refused));
    } finally {
      setBusy(false);
      // Also when the same error comes a second time.
      if (type === "submit") requestAnimationFrame(() => scrollToFirstError(button.current));
    }
  };
  if (needs && !hasRole(needs) && !(team && mayEdit(team))) return null;
  return (
    <span class="action">
      <button ref={button} type={type} class={kind ?? "button"} disabled={busy || disabled} aria-busy={busy} data-key={by} onClick={press}>
        {children}
      </button>
      {error && <span class="rule" role="alert">{error}</span>}
    </span>
  );
}

interface TabsProps<T extends string> {
  value: T;
  options: readonly (readonly [T, ComponentChildren])[];
  choose: (value: T) => void;
  label: string;
}

export const Tabs = <T extends string>({ value, options, choose, label }: TabsProps<T>): JSX.Element => (
  <div class="tabs" role="group" aria-label={label}>
    {options.map(([word, text]) => (
      <button key={word} type="button" aria-pressed={word === value} onClick={() => choose(word)}>
        {text}
      </button>
    ))}
  </div>
);
