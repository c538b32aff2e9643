// Extracts the values from a response, and generates an assertion for each.
import type { AnswerHeader, Details, FlowStep } from "../api/types";
import { type FormValues, type MonitorDraft, isObject, valueAt, withValue } from "./field";

export interface ResponseValue {
  /** The value's display name, such as a JSON path or header name. */
  label: string;
  /** The value, formatted as JSON. */
  text: string;
  /** The CEL expression that reads the value. Undefined if part of the value's path is redacted. */
  expression?: string;
  /** A CEL assertion for the value. Undefined if the value is redacted, truncated or too long. */
  assertion?: string;
}

const REDACTION_MASK = "***";
const MAX_ASSERTION_BYTES = 1024;

const CEL_RESERVED_WORDS =
  "as break const continue else false for function if import in let loop namespace null package return true var void while".split(
    " ",
  );

/** Maps CEL expressions to paths in a check result's `details`. */
const DETAIL_PATH_BY_EXPRESSION = {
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

function createResponseValue(
  label: string,
  expression: string,
  text: string,
  assertion = `${expression} == ${text}`,
): ResponseValue {
  const canAssert =
    !assertion.includes(REDACTION_MASK) &&
    !text.includes("…") &&
    new Blob([assertion]).size <= MAX_ASSERTION_BYTES;
  return {
    label,
    text,
    expression: expression.includes(REDACTION_MASK) ? undefined : expression,
    assertion: canAssert ? assertion : undefined,
  };
}

const memberAccessor = (name: string): string =>
  /^[a-z_]\w*$/i.test(name) && !CEL_RESERVED_WORDS.includes(name)
    ? `.${name}`
    : `[${JSON.stringify(name)}]`;

function flattenJson(json: unknown, path: string): ResponseValue[] {
  const entries = isObject(json) ? Object.entries(json) : [];
  if (entries.length > 0) {
    return entries.flatMap(([name, child]) =>
      flattenJson(child, path + (Array.isArray(json) ? `[${name}]` : memberAccessor(name))),
    );
  }

  return [
    createResponseValue(
      path.replace(/^\./, "") || "body",
      `response.json()${path}`,
      typeof json === "bigint" ? String(json) : JSON.stringify(json),
    ),
  ];
}

/** Parses integers as `BigInt`, so that large IDs don't lose precision. */
const reviveBigInt = (_name: string, parsed: unknown, context?: { source?: string }): unknown =>
  /^-?\d+$/.test(context?.source ?? "") ? BigInt(context?.source ?? 0) : parsed;

/** Returns every leaf value of a JSON body, or null if the body is not JSON. */
export function extractBodyValues(body: string): ResponseValue[] | null {
  try {
    return flattenJson(JSON.parse(body, reviveBigInt), "");
  } catch {
    return null;
  }
}

export const extractHeaderValues = (headers: AnswerHeader[]): ResponseValue[] =>
  [...Map.groupBy(headers, ({ name }) => name)].map(([name, occurrences]) =>
    createResponseValue(
      name,
      `response.headers[${JSON.stringify(name)}]`,
      JSON.stringify(occurrences.map((header) => header.value).join(", ")),
    ),
  );

/**
 * Uses only the first line of the selection. A textarea normalises line endings, so several lines
 * might not match the real response body.
 */
export function extractSelectedTextValues(selectedText: string): ResponseValue[] {
  const text = JSON.stringify(selectedText.trim().split("\n")[0]);
  return [
    {
      ...createResponseValue("contains", "response.body", text, `response.body.contains(${text})`),
      expression: undefined,
    },
  ];
}

/** Returns the values from a non-HTTP check, such as DNS answers or the TLS version. */
export function extractDetailValues(details: Details | null | undefined): ResponseValue[] {
  const answers = (details?.dns?.answers ?? []).map((data, index) =>
    createResponseValue(
      `answer ${index + 1}`,
      "dns.answers",
      data,
      `${JSON.stringify(data)} in dns.answers`,
    ),
  );

  const availableDetails = Object.entries(DETAIL_PATH_BY_EXPRESSION).filter(
    ([, path]) => valueAt(details, path) !== undefined,
  );

  return [
    ...answers,
    ...availableDetails.map(([name, path]) =>
      createResponseValue(name, name, JSON.stringify(valueAt(details, path))),
    ),
  ];
}

/** Returns the flow step named `step`. Returns the monitor itself if `step` is unset. */
export const getStepOrMonitor = (
  spec: MonitorDraft,
  step?: string | null,
): MonitorDraft | FlowStep | undefined =>
  step ? spec.flow?.steps?.find(({ name }) => name === step) : spec;

export function withStepOrMonitorValue(
  spec: MonitorDraft,
  step: string | null | undefined,
  path: string,
  value: unknown,
): FormValues {
  if (!step) return withValue(spec, path, value);

  return withValue(
    spec,
    "flow.steps",
    spec.flow?.steps?.map((candidate) =>
      candidate.name === step ? withValue(candidate, path, value) : candidate,
    ),
  );
}

/**
 * Derives a variable name from `label`. The name differs from all built-in and existing variables.
 */
export function uniqueVariableName(spec: MonitorDraft, label: string): string {
  const usedNames = [
    "uuid",
    "now",
    ...(spec.flow?.steps ?? []).flatMap(({ take }) => Object.keys(take ?? {})),
  ];
  const baseName =
    label
      .replaceAll("-", "_")
      .match(/[a-z_]\w*/gi)
      ?.at(-1) ?? "value";
  let name = baseName;
  for (let suffix = 2; usedNames.includes(name); suffix += 1) name = `${baseName}_${suffix}`;
  return name;
}
