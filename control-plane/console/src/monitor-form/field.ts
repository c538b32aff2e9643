// A field of the monitor's form, as data. To add one, write a line in a table of `fields/`.
import type { Kind, MonitorSpec } from "../api/types";

/** A monitor while it is typed. */
export type Spec = Partial<MonitorSpec>;
/** A monitor, or a part of one such as a step. */
export type Scope = Record<string, unknown>;
export type Choice = readonly [value: unknown, label: string];

/** Controls with one text. `word` loses its outer spaces, and `escaped` writes a line end as \r\n. */
export type TextShape =
  | "text"
  | "word"
  | "number"
  | "share"
  | "list"
  | "escaped"
  | "secret"
  | "pem"
  | "key"
  | "code"
  | "json"
  | "expression";
export type RowShape = "rows" | "pairs" | "headers";
export type Shape =
  | TextShape
  | RowShape
  | "yes"
  | "choice"
  | "several"
  | "labels"
  | "channels"
  | "monitors"
  | "regions"
  | "steps";

export interface Option {
  /** The API's field, from the scope on. */
  at: string;
  label: string;
  /** By default `word`. */
  as?: Shape;
  /** By default all kinds. */
  kinds?: readonly Kind[];
  /** What the API takes if the field is empty. */
  usual?: unknown;
  /** Says in words what applies if the field is empty, where `usual` has no value for that. */
  empty?: string;
  example?: unknown;
  hint?: string;
  choices?: readonly Choice[];
  isWide?: boolean;
  /** The API needs the field, even if it is empty. */
  isRequired?: boolean;
  /** Whether other fields give it a meaning. */
  when?: (scope: Scope) => boolean;
  /** Other fields of the API that `get` and `set` stand for. */
  also?: string[];
  get?: (scope: Scope) => unknown;
  set?: (scope: Scope, value: unknown) => Scope;
  /** What the typed text means, shown when the field loses the focus. */
  complete?: (text: string) => string;
  /** What an empty field stands for, if that depends on others. */
  suggest?: (scope: Scope) => string;
  steps?: { sections: Section[]; most: number; fresh: (steps: unknown[]) => unknown };
}

export interface Section {
  title: string;
  /** Closed while all its fields have their defaults. */
  isFolded?: boolean;
  options: Option[];
}

/** The words of an enumeration of the API, with labels for those that need one. */
export const choicesOf = (
  words: readonly string[],
  labels: Record<string, string> = {},
): Choice[] => words.map((word) => [word, labels[word] ?? word]);

export const only = (kinds: readonly Kind[], options: Option[]): Option[] =>
  options.map((option) => ({ kinds, ...option }));

export const isSame = (one: unknown, other: unknown): boolean =>
  JSON.stringify(one ?? null) === JSON.stringify(other ?? null);

export const isScope = (value: unknown): value is Scope =>
  typeof value === "object" && value !== null;

export const valueAt = (scope: unknown, at: string): unknown =>
  at.split(".").reduce((inner, name) => (isScope(inner) ? inner[name] : undefined), scope) ??
  undefined;

/** A copy with another value there, or without the field. */
export function withValue(scope: Scope, at: string, value: unknown): Scope {
  if (value === undefined && valueAt(scope, at) === undefined) return scope;
  const [name = "", ...rest] = at.split(".");
  const { [name]: inner, ...others } = scope;
  const next =
    rest.length === 0 ? value : withValue(isScope(inner) ? inner : {}, rest.join("."), value);
  return next === undefined ? others : { ...scope, [name]: next };
}

export const getOption = (scope: Scope, option: Option): unknown =>
  option.get ? option.get(scope) : valueAt(scope, option.at);

export const setOption = (scope: Scope, option: Option, value: unknown): Scope =>
  option.set
    ? option.set(scope, value)
    : withValue(scope, option.at, value ?? (option.isRequired ? "" : undefined));

/** Whether the field has something else than its default. */
export function isUsed(scope: Scope, option: Option): boolean {
  const value = getOption(scope, option);
  const isEmpty = value === undefined || (isScope(value) && Object.keys(value).length === 0);
  return !isEmpty && !isSame(value, option.as === "yes" ? Boolean(option.usual) : option.usual);
}

export const isOf = (option: Option, kind: Kind): boolean => option.kinds?.includes(kind) ?? true;

/** A field with a value stays in sight, so that the API never refuses something hidden. */
export const shownOptions = (sections: Section[], kind: Kind, scope: Scope): Option[] =>
  sections
    .flatMap(({ options }) => options)
    .filter(
      (option) => isOf(option, kind) && ((option.when?.(scope) ?? true) || isUsed(scope, option)),
    );

export const fieldsOf = ({ at, also = [] }: Option): string[] => [at, ...also];
