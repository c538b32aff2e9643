// Builds monitors that set every field of the monitor form, using the form's own examples.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";

const { MODULES } = process.env;
const { runnerImport } = await import(createRequire(join(MODULES, "x.js")).resolve("vite"));
const importFormModule = async (file) =>
  (await runnerImport(join(MODULES, "src/monitor-form", file), { root: MODULES })).module;
export const { SECTIONS } = await importFormModule("fields/index.ts");
const { getFieldValue, appliesToKind, setFieldValue } = await importFormModule("field.ts");
const { formatExample, parseInput, formatInput } = await importFormModule("text.ts");

const keyAndCertificatePem = execFileSync(
  "openssl",
  "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout -".split(
    " ",
  ),
  { encoding: "utf8", stdio: "pipe" },
);
const [key, certificate] = keyAndCertificatePem.split(/(?=-----BEGIN)/);

/**
 * These values are used instead of the form's examples. Some of the fields have no example. Others
 * control which fields the form shows.
 */
const VALUE_OVERRIDES = {
  labels: { "a:b": "c, d" },
  notify: ["hook"],
  depends_on: ["parent"],
  regions: ["eu", "us"],
  "http.method": "POST",
  "http.version": "1.1",
  "network.family": "ipv4",
  "policy.failure_rate": true,
  "expect.body": " two\nlines ",
  "expect.answers": ["v=spf1 a, mx -all"],
  "ssh.host_keys": [`SHA256:${"A".repeat(43)}`],
  "tls.pins": ["a".repeat(64)],
  "tls.ca": certificate,
  "tls.certificate": certificate,
  "tls.key": key,
};
/**
 * Fields in the first list conflict with fields in the second list. Each test monitor therefore
 * omits the fields in one of the lists.
 */
const EXCLUSIVE_FIELDS = [
  [
    "http.proxy",
    "http.graphql.query",
    "http.graphql.variables",
    "http.graphql.operation_name",
    "udp.send_hex",
    "udp.expect_hex",
    "tcp.tls",
  ],
  [
    "network.addresses",
    "network.each_address",
    "http.body",
    "udp.send",
    "udp.expect",
    "tls.starttls",
  ],
];
/**
 * The number of variants to generate. Five are enough to cover every authentication scheme. They
 * also cover every type of TCP step that takes a value.
 */
const MONITOR_VARIANT_COUNT = 5;

const fieldsForKind = (sections, kind) =>
  sections
    .flatMap(({ fields }) => fields)
    .filter((field) => appliesToKind(field, kind) && field.path !== "kind");

function chooseSampleValue(field, kind, variant, unfilledFields) {
  const { path, control, choices, steps } = field;
  if (path in VALUE_OVERRIDES) return VALUE_OVERRIDES[path];
  if (steps)
    return Array.from(
      { length: MONITOR_VARIANT_COUNT },
      (_, stepVariant) =>
        fillAllFields(
          { step: steps.createStep([]) },
          steps.sections,
          kind,
          stepVariant,
          unfilledFields,
        ).step,
    );
  if (control === "checkbox") return !field.defaultValue;
  if (control === "multiselect") return choices.map(([value]) => value);
  if (choices)
    return choices.at(path === "step" ? variant : path.endsWith("auth") ? variant + 1 : -1)[0];
  if (["rows", "pairs", "headers"].includes(control)) return field.example;
  const value = parseInput(
    formatInput(field.defaultValue, control) || formatExample(field) || "some-text",
    control,
  );
  return path === "name" || path === "step.name" ? `${value}-${kind}-${variant}` : value;
}

function fillAllFields(initialValues, sections, kind, variant, unfilledFields) {
  return fieldsForKind(sections, kind).reduce((values, field) => {
    if (EXCLUSIVE_FIELDS[variant % 2].includes(field.path) || field.isVisible?.(values) === false)
      return values;
    unfilledFields.delete(field);
    return setFieldValue(values, field, chooseSampleValue(field, kind, variant, unfilledFields));
  }, initialValues);
}

/** Returns several monitors of this kind. Together, they set every form field at least once. */
export function monitorsWithAllFields(kind) {
  const unfilledFields = new Set(
    fieldsForKind(SECTIONS, kind).flatMap((field) => [
      field,
      ...fieldsForKind(field.steps?.sections ?? [], kind),
    ]),
  );
  const monitors = [];
  while (unfilledFields.size > 0) {
    assert.ok(
      monitors.length < MONITOR_VARIANT_COUNT,
      `${kind} never shows ${[...unfilledFields].map(({ path }) => path)}`,
    );
    monitors.push(fillAllFields({ kind }, SECTIONS, kind, monitors.length, unfilledFields));
  }
  return monitors;
}

const ALTERNATIVE_VALUES = { UTC: "Europe/Berlin", NOERROR: "NXDOMAIN" };

function toDifferentValue(value) {
  if (Array.isArray(value)) return value.map(toDifferentValue);
  return typeof value === "number"
    ? value - 1
    : (ALTERNATIVE_VALUES[value] ?? value.replace(/\d+/, (number) => Number(number) + 1));
}

/**
 * Gives each field a non-default value. If the form drops a field, the API resets that field to its
 * default. The test can only notice the reset if the original value was different.
 */
export function withNonDefaultValues(values, kind = values.kind, sections = SECTIONS) {
  return fieldsForKind(sections, kind).reduce((updatedValues, field) => {
    const { control = "trimmed", defaultValue, steps } = field;
    const value = getFieldValue(updatedValues, field);
    if (steps)
      return setFieldValue(
        updatedValues,
        field,
        value.map((step) => withNonDefaultValues({ step }, kind, steps.sections).step),
      );
    return defaultValue && value && ["trimmed", "number", "percentage", "list"].includes(control)
      ? setFieldValue(updatedValues, field, toDifferentValue(value))
      : updatedValues;
  }, values);
}
