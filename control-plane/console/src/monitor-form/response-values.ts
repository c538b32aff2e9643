// The values of an answer, and what a click on one adds to the monitor.
import type { AnswerHeader, Details, FlowStep } from "../api/types";
import { type Scope, type Spec, isScope, valueAt, withValue } from "./field";

export interface Value {
  /** Where it is, for people. */
  label: string;
  /** As in JSON. */
  text: string;
  /** Reads it. Absent if its name is hidden. */
  expression?: string;
  /** Absent if the value is hidden, cut or too long. */
  assertion?: string;
}

const MASK = "***";
const MAX_ASSERTION_BYTES = 1024;
const RESERVED =
  "as break const continue else false for function if import in let loop namespace null package return true var void while".split(
    " ",
  );
/** Expressions, each with its place in the details of a result. */
const FACTS = {
  "dns.rcode": "dns.rcode",
  "certificate.subject": "tls.subject",
  "certificate.issuer": "tls.issuer",
  "tls.version": "tls.version",
  "ssh.version": "ssh.version",
  "ssh.host_key": "ssh.host_key",
  "postgres.version": "postgres.version",
  "mysql.version": "mysql.version",
  "ntp.stratum": "ntp.stratum",
  "ntp.reference": "ntp.reference",
  "icmp.received": "icmp.received",
};

function value(
  label: string,
  expression: string,
  text: string,
  assertion = `${expression} == ${text}`,
): Value {
  const isWhole =
    !assertion.includes(MASK) &&
    !text.includes("…") &&
    new Blob([assertion]).size <= MAX_ASSERTION_BYTES;
  return {
    label,
    text,
    expression: expression.includes(MASK) ? undefined : expression,
    assertion: isWhole ? assertion : undefined,
  };
}

const member = (name: string): string =>
  /^[a-z_]\w*$/i.test(name) && !RESERVED.includes(name) ? `.${name}` : `[${JSON.stringify(name)}]`;

function leaves(json: unknown, path: string): Value[] {
  const entries = isScope(json) ? Object.entries(json) : [];
  if (entries.length > 0)
    return entries.flatMap(([name, inner]) =>
      leaves(inner, path + (Array.isArray(json) ? `[${name}]` : member(name))),
    );
  return [
    value(
      path.replace(/^\./, "") || "body",
      `response.json()${path}`,
      typeof json === "bigint" ? String(json) : JSON.stringify(json),
    ),
  ];
}

/** A long id would be rounded as a number. */
const exactly = (_name: string, parsed: unknown, context?: { source?: string }): unknown =>
  /^-?\d+$/.test(context?.source ?? "") ? BigInt(context?.source ?? 0) : parsed;

/** Null if the body is not JSON. */
export function bodyValues(body: string): Value[] | null {
  try {
    return leaves(JSON.parse(body, exactly), "");
  } catch {
    return null;
  }
}

export const headerValues = (headers: AnswerHeader[]): Value[] =>
  [...Map.groupBy(headers, ({ name }) => name)].map(([name, all]) =>
    value(
      name,
      `response.headers[${JSON.stringify(name)}]`,
      JSON.stringify(all.map((one) => one.value).join(", ")),
    ),
  );

/** The first line of a selection, because a text area changes line ends. */
export function textValues(selected: string): Value[] {
  const text = JSON.stringify(selected.trim().split("\n")[0]);
  return [
    {
      ...value("contains", "response.body", text, `response.body.contains(${text})`),
      expression: undefined,
    },
  ];
}

/** What a check without an HTTP answer has found. */
export function factValues(details: Details | null | undefined): Value[] {
  const answers = (details?.dns?.answers ?? []).map((data, place) =>
    value(`answer ${place + 1}`, "dns.answers", data, `${JSON.stringify(data)} in dns.answers`),
  );
  const known = Object.entries(FACTS).filter(([, at]) => valueAt(details, at) !== undefined);
  return [
    ...answers,
    ...known.map(([name, at]) => value(name, name, JSON.stringify(valueAt(details, at)))),
  ];
}

/** The step with this name, or the monitor itself without a name. */
export const ownerOf = (spec: Spec, step?: string | null): Spec | FlowStep | undefined =>
  step ? spec.flow?.steps?.find(({ name }) => name === step) : spec;

export function withOwner(
  spec: Spec,
  step: string | null | undefined,
  at: string,
  next: unknown,
): Scope {
  if (!step) return withValue(spec, at, next);
  return withValue(
    spec,
    "flow.steps",
    spec.flow?.steps?.map((one) => (one.name === step ? withValue(one, at, next) : one)),
  );
}

/** A name for a taken value that no step and no built-in value has. */
export function takenName(spec: Spec, label: string): string {
  const used = [
    "uuid",
    "now",
    ...(spec.flow?.steps ?? []).flatMap(({ take }) => Object.keys(take ?? {})),
  ];
  const word =
    label
      .replaceAll("-", "_")
      .match(/[a-z_]\w*/gi)
      ?.at(-1) ?? "value";
  let name = word;
  for (let number = 2; used.includes(name); number += 1) name = `${word}_${number}`;
  return name;
}
