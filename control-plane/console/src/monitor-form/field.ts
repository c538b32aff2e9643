// Declarative field definitions for the monitor form. To add a field, edit a list in `fields/`.
import type { Kind, MonitorSpec } from "../api/types";

/** A monitor that is being edited. Required fields may still be missing. */
export type MonitorDraft = Partial<MonitorSpec>;
/**
 * The values that a form field reads and writes. They belong to a monitor or to one of its steps.
 */
export type FormValues = Record<string, unknown>;
export type Choice = readonly [value: unknown, label: string];

/** Text controls. `trimmed` trims whitespace, and `escaped` accepts escapes such as `\r\n`. */
export type TextControlType =
  | "text"
  | "trimmed"
  | "number"
  | "percentage"
  | "list"
  | "escaped"
  | "secret"
  | "pem"
  | "key"
  | "code"
  | "json"
  | "expression";

export type RowControlType = "rows" | "pairs" | "headers";

export type ControlType =
  | TextControlType
  | RowControlType
  | "checkbox"
  | "select"
  | "multiselect"
  | "labels"
  | "channels"
  | "monitors"
  | "regions"
  | "steps";

export interface FieldDefinition {
  /** The dot-separated path of the API field, such as `http.method`. */
  path: string;
  label: string;
  /** Defaults to `trimmed`. */
  control?: ControlType;
  /** The check types that support this field. Defaults to all types. */
  kinds?: readonly Kind[];
  /** The value that the API uses if the field is left empty. */
  defaultValue?: unknown;
  /** Describes the default when it isn't a plain value, such as "No delay". */
  placeholder?: string;
  example?: unknown;
  hint?: string;
  choices?: readonly Choice[];
  isWide?: boolean;
  /** If true, an empty field is sent as an empty string instead of being omitted. */
  isRequired?: boolean;
  /** Shows the field conditionally, based on the values of other fields. */
  isVisible?: (values: FormValues) => boolean;
  /** Additional API fields that `get` and `set` read or write. */
  otherPaths?: string[];
  get?: (values: FormValues) => unknown;
  set?: (values: FormValues, value: unknown) => FormValues;
  /** Rewrites the input when the field loses focus, for example to add `https://`. */
  normalise?: (text: string) => string;
  /** Computes a suggested value from other fields, which is shown as the placeholder. */
  suggest?: (values: FormValues) => string;
  steps?: { sections: FormSection[]; maxSteps: number; createStep: (steps: unknown[]) => unknown };
}

export interface FormSection {
  title: string;
  /** If true, the section starts collapsed. It starts open if any field has a non-default value. */
  isCollapsible?: boolean;
  fields: FieldDefinition[];
}

/** Converts enum values into choices. A value without a label is displayed as is. */
export const toChoices = (
  values: readonly string[],
  labels: Record<string, string> = {},
): Choice[] => values.map((value) => [value, labels[value] ?? value]);

export const restrictToKinds = (
  kinds: readonly Kind[],
  fields: FieldDefinition[],
): FieldDefinition[] => fields.map((field) => ({ kinds, ...field }));

export const isJsonEqual = (a: unknown, b: unknown): boolean =>
  JSON.stringify(a ?? null) === JSON.stringify(b ?? null);

export const isObject = (value: unknown): value is FormValues =>
  typeof value === "object" && value !== null;

export const valueAt = (values: unknown, path: string): unknown =>
  path.split(".").reduce((child, name) => (isObject(child) ? child[name] : undefined), values) ??
  undefined;

/** Returns a copy with `value` set at `path`. An undefined value removes the field. */
export function withValue(values: FormValues, path: string, value: unknown): FormValues {
  if (value === undefined && valueAt(values, path) === undefined) return values;

  const [name = "", ...rest] = path.split(".");
  const { [name]: child, ...siblings } = values;
  const updatedChild =
    rest.length === 0 ? value : withValue(isObject(child) ? child : {}, rest.join("."), value);
  return updatedChild === undefined ? siblings : { ...values, [name]: updatedChild };
}

export const getFieldValue = (values: FormValues, field: FieldDefinition): unknown =>
  field.get ? field.get(values) : valueAt(values, field.path);

export const setFieldValue = (
  values: FormValues,
  field: FieldDefinition,
  value: unknown,
): FormValues =>
  field.set
    ? field.set(values, value)
    : withValue(values, field.path, value ?? (field.isRequired ? "" : undefined));

/** Whether the field is set to something other than its default. */
export function hasCustomValue(values: FormValues, field: FieldDefinition): boolean {
  const value = getFieldValue(values, field);
  const isEmpty = value === undefined || (isObject(value) && Object.keys(value).length === 0);

  return (
    !isEmpty &&
    !isJsonEqual(
      value,
      field.control === "checkbox" ? Boolean(field.defaultValue) : field.defaultValue,
    )
  );
}

export const appliesToKind = (field: FieldDefinition, kind: Kind): boolean =>
  field.kinds?.includes(kind) ?? true;

/**
 * Returns the fields to show. A field with a non-default value is always shown, because the user
 * may need to fix a validation error in it.
 */
export const visibleFields = (
  sections: FormSection[],
  kind: Kind,
  values: FormValues,
): FieldDefinition[] =>
  sections
    .flatMap(({ fields }) => fields)
    .filter(
      (field) =>
        appliesToKind(field, kind) &&
        ((field.isVisible?.(values) ?? true) || hasCustomValue(values, field)),
    );

export const fieldPaths = ({ path, otherPaths = [] }: FieldDefinition): string[] => [
  path,
  ...otherPaths,
];
