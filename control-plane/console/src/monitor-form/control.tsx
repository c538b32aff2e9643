// The props and layout shared by the monitor form's controls.
import type { ComponentChildren, JSX } from "preact";
import { formatFieldError } from "../errors";
import { Hint, type Problems } from "../parts/form";
import { useScrollToError } from "../parts/scroll-to-error";
import type { FieldDefinition, FormValues } from "./field";

export interface ControlProps {
  field: FieldDefinition;
  values: FormValues;
  value: unknown;
  /** Validation errors for this field only. */
  problems: Problems;
  change: (value: unknown) => void;
}

interface ControlGroupProps {
  label?: string;
  error?: string;
  hint?: string;
  example?: string;
  /** The field name to use in error messages. Defaults to `label`. */
  errorLabel?: string;
  children?: ComponentChildren;
}

/**
 * Wraps inputs that have their own `<label>`. Like `Field`, it adds a heading and shows a hint or
 * an error.
 */
export function ControlGroup({
  label,
  error,
  hint,
  example,
  errorLabel = label ?? "",
  children,
}: ControlGroupProps): JSX.Element {
  return (
    <div ref={useScrollToError<HTMLDivElement>(error)} class={error ? "field refused" : "field"}>
      {label && <span class="label">{label}</span>}
      {children}
      {error ? (
        <span class="rule" role="alert">
          {formatFieldError(errorLabel, error)}
        </span>
      ) : (
        <Hint text={hint} example={example} />
      )}
    </div>
  );
}
