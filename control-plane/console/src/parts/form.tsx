// Fields, buttons and what a form says when it is refused.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { Refused } from "../api/client";
import { may } from "../api/me";
import type { Role } from "../api/types";

/** Rules that were broken, by field. */
export type Problems = Record<string, string>;

export function problemsOf(error: unknown): Problems {
  if (!(error instanceof Refused) || error.fields.length === 0) return { "": (error as Error).message };
  return Object.fromEntries(error.fields.map(({ field, rule }) => [field, rule]));
}

interface FieldProps {
  label: string;
  name: string;
  problems?: Problems;
  /** Other fields of the API whose rules are shown here. */
  also?: string[];
  hint?: string;
  unit?: string;
  children: ComponentChildren;
}

export function Field({ label, name, problems = {}, also = [], hint, unit, children }: FieldProps): JSX.Element {
  const broken = Object.keys(problems).find((field) => [name, ...also].some((own) => field === own || field.startsWith(`${own}.`) || field.startsWith(`${own}[`)));
  return (
    <label class={broken ? "field refused" : "field"}>
      <span class="label">{label}</span>
      <span class="control">
        {children}
        {unit && <span class="unit">{unit}</span>}
      </span>
      {broken !== undefined && <span class="rule" role="alert">{problems[broken]}</span>}
      {hint && broken === undefined && <span class="hint">{hint}</span>}
    </label>
  );
}

/** What no field shows. */
export function Rest({ problems, shown }: { problems: Problems; shown: string[] }): JSX.Element | null {
  const rest = Object.entries(problems).filter(([field]) => !shown.some((own) => own !== "" && field.startsWith(own)));
  if (rest.length === 0) return null;
  return <p class="refusal" role="alert">{rest.map(([field, rule]) => `${field} ${rule}`.trim()).join("; ")}</p>;
}

interface ActionProps {
  act: () => Promise<unknown>;
  children: ComponentChildren;
  class?: string;
  /** Asked before it is done. */
  sure?: string;
  disabled?: boolean;
  /** The key that presses it. */
  by?: string;
  /** With "submit", Enter in a field of the enclosing form presses it. */
  type?: "button" | "submit";
  /** People below this role do not see it. */
  needs?: Role;
}

/** A button that shows that it works, and why it did not. */
export function Action({ act, children, class: kind, sure, disabled, by, type = "button", needs }: ActionProps): JSX.Element | null {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  const press = async (): Promise<void> => {
    if (sure && !window.confirm(sure)) return;
    setBusy(true);
    setError("");
    try {
      await act();
    } catch (refused) {
      setError(Object.entries(problemsOf(refused)).map((pair) => pair.join(" ").trim()).join("; "));
    } finally {
      setBusy(false);
    }
  };
  if (needs && !may(needs)) return null;
  return (
    <span class="action">
      <button type={type} class={kind ?? "button"} disabled={busy || disabled} aria-busy={busy} data-key={by} onClick={press}>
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
