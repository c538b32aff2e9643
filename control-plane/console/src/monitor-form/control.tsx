// What all controls of the form share.
import type { ComponentChildren, JSX } from "preact";
import type { Problems } from "../parts/form";
import { useReveal } from "../parts/reveal";
import type { Option, Scope } from "./option";

export interface ControlProps {
  option: Option;
  scope: Scope;
  value: unknown;
  /** Only those of this field. */
  problems: Problems;
  change: (value: unknown) => void;
}

interface GroupProps {
  label?: string;
  rule?: string;
  hint?: string;
  children?: ComponentChildren;
}

/** Like `Field`, for controls that have labels of their own. */
export function Group({ label, rule, hint, children }: GroupProps): JSX.Element {
  return (
    <div ref={useReveal<HTMLDivElement>(rule)} class={rule ? "field refused" : "field"}>
      {label && <span class="label">{label}</span>}
      {children}
      {rule ? <span class="rule" role="alert">{rule}</span> : hint && <span class="hint">{hint}</span>}
    </div>
  );
}
