// What all controls of the form share.
import type { ComponentChildren, JSX } from "preact";
import { ruleSentence } from "../errors";
import { Hint, type Problems } from "../parts/form";
import { useReveal } from "../parts/scroll-to-error";
import type { Option, Scope } from "./field";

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
  example?: string;
  /** Names the field in its error, if it shows no label. */
  subject?: string;
  children?: ComponentChildren;
}

/** Like `Field`, for controls that have labels of their own. */
export function Group({
  label,
  rule,
  hint,
  example,
  subject = label ?? "",
  children,
}: GroupProps): JSX.Element {
  return (
    <div ref={useReveal<HTMLDivElement>(rule)} class={rule ? "field refused" : "field"}>
      {label && <span class="label">{label}</span>}
      {children}
      {rule ? (
        <span class="rule" role="alert">
          {ruleSentence(subject, rule)}
        </span>
      ) : (
        <Hint text={hint} example={example} />
      )}
    </div>
  );
}
