// The sections of the monitor form, in display order.
import { type Kind, kindValues } from "../../api/types";
import { KIND } from "../../words";
import {
  type FieldDefinition,
  type FormValues,
  type FormSection,
  toChoices,
  getFieldValue,
  appliesToKind,
  hasCustomValue,
  restrictToKinds,
  setFieldValue,
  withValue,
} from "../field";
import { suggestedName, normaliseTarget, withScheme } from "../normalise";
import { authFields } from "./auth";
import { NETWORK_FIELDS, TLS_FIELDS } from "./connection";
import {
  DEGRADED_THRESHOLD_FIELDS,
  CERTIFICATE_EXPIRY_FIELDS,
  MEASUREMENT_FIELDS,
  ADVANCED_ASSERTION_FIELDS,
  SUCCESS_CRITERIA_FIELDS,
} from "./expect";
import { PROBE_KINDS, EXAMPLES_BY_KIND, HTTP_KINDS } from "./kinds";
import { POLICY_SECTION, REGIONS_SECTION } from "./policy";
import {
  GRAPHQL_FIELDS,
  HEARTBEAT_FIELDS,
  ADVANCED_REQUEST_FIELDS,
  REQUEST_FIELDS,
} from "./request";
import { FLOW_STEPS_FIELD } from "./steps";

/**
 * Domain and heartbeat monitors default to an interval of one hour. Domain registries have rate
 * limits, and cron jobs run infrequently.
 */
export const defaultInterval = (kind: unknown): string =>
  kind === "domain" || kind === "heartbeat" ? "1h" : "30s";

/** Changes the check type, and drops any fields that the new type doesn't support. */
export function withKind(spec: FormValues, kind: Kind): FormValues {
  const fields = SECTIONS.flatMap((section) => section.fields).filter(
    (field) => field.path !== "kind" && appliesToKind(field, kind),
  );
  const convertedSpec = fields.reduce<FormValues>(
    (result, field) => {
      const value = getFieldValue(spec, field);
      const isSupported = [value]
        .flat()
        .every((item) => field.choices?.some(([choice]) => choice === item) ?? true);

      return hasCustomValue(spec, field) && isSupported
        ? setFieldValue(result, field, value)
        : result;
    },
    { kind },
  );
  if (spec.interval === defaultInterval(spec.kind)) convertedSpec.interval = defaultInterval(kind);

  return kind === "flow"
    ? withValue(convertedSpec, FLOW_STEPS_FIELD.path, [FLOW_STEPS_FIELD.steps?.createStep([])])
    : convertedSpec;
}

const GENERAL_FIELDS: FieldDefinition[] = [
  {
    path: "kind",
    label: "Check type",
    control: "select",
    choices: toChoices(kindValues, KIND),
    defaultValue: "http",
    set: (spec, kind) => (kind === spec.kind ? spec : withKind(spec, kind as Kind)),
  },
  ...kindValues.map(
    (kind): FieldDefinition => ({
      path: "target",
      label: "Target",
      kinds: [kind],
      example: EXAMPLES_BY_KIND[kind].target,
      isWide: true,
      isRequired: true,
      normalise: (text) => normaliseTarget(kind, text.trim()),
    }),
  ),
  { path: "title", label: "Title", example: "Shop (EU) – Home", isWide: true },
  {
    path: "name",
    label: "Name",
    example: "shop-eu-home",
    suggest: suggestedName,
    hint: "Used in the CLI and API.",
  },
  {
    path: "interval",
    label: "Interval",
    kinds: kindValues.filter((kind) => kind !== "domain"),
    defaultValue: "1m",
  },
  { path: "interval", label: "Interval", kinds: ["domain"], defaultValue: "1h" },
  { path: "timeout", label: "Timeout", kinds: PROBE_KINDS, defaultValue: "10s" },
  {
    path: "labels",
    label: "Labels",
    control: "labels",
    hint: "For example, team:payments. Used for filtering and alert routing.",
  },
];

const NOTIFICATION_FIELDS: FieldDefinition[] = [
  {
    path: "notify",
    label: "Channels",
    control: "channels",
    placeholder: "Use routes or default channels",
    hint: "Matching routes may notify additional channels.",
  },
];

const TRACING_FIELDS: FieldDefinition[] = [
  { path: "trace", label: "Send a traceparent header with each check", control: "checkbox" },
  {
    path: "trace_url",
    label: "Trace URL template",
    example: "https://jaeger.example.com/trace/{trace_id}",
    isWide: true,
    normalise: withScheme,
  },
];

const OPERATIONAL_FIELDS: FieldDefinition[] = [
  {
    path: "depends_on",
    label: "Depends on",
    control: "monitors",
    hint: "Alerts for this monitor are suppressed while a dependency is down.",
  },
  {
    path: "runbook",
    label: "Runbook URL",
    hint: "Linked from alerts and incidents.",
    example: "https://wiki.example.com/checkout",
    isWide: true,
    normalise: withScheme,
  },
  {
    path: "enabled",
    label: "Enabled (clear to pause the monitor)",
    control: "checkbox",
    defaultValue: true,
  },
];

export const SECTIONS: FormSection[] = [
  { title: "General", fields: GENERAL_FIELDS },
  { title: "Request", fields: REQUEST_FIELDS },
  {
    title: "Authentication",
    isCollapsible: true,
    fields: restrictToKinds(HTTP_KINDS, authFields("http.auth", "None")),
  },
  { title: "GraphQL", isCollapsible: true, fields: GRAPHQL_FIELDS },
  { title: "Heartbeat schedule", fields: HEARTBEAT_FIELDS },
  { title: "Success criteria", fields: SUCCESS_CRITERIA_FIELDS },
  { title: "Degraded thresholds", fields: DEGRADED_THRESHOLD_FIELDS },
  REGIONS_SECTION,
  { title: "Notifications", fields: NOTIFICATION_FIELDS },
  { title: "Advanced request options", isCollapsible: true, fields: ADVANCED_REQUEST_FIELDS },
  { title: "Advanced assertions", isCollapsible: true, fields: ADVANCED_ASSERTION_FIELDS },
  { title: "Custom measurements", isCollapsible: true, fields: MEASUREMENT_FIELDS },
  { title: "TLS and mTLS", isCollapsible: true, fields: TLS_FIELDS },
  { title: "Certificate expiry", isCollapsible: true, fields: CERTIFICATE_EXPIRY_FIELDS },
  { title: "Network", isCollapsible: true, fields: NETWORK_FIELDS },
  { title: "Tracing", isCollapsible: true, fields: restrictToKinds(HTTP_KINDS, TRACING_FIELDS) },
  POLICY_SECTION,
  { title: "Dependencies and runbook", isCollapsible: true, fields: OPERATIONAL_FIELDS },
];
