// Fields for assertions and thresholds on the response.
import { type Aspect, type Kind, aspectValues } from "../../api/types";
import { type FieldDefinition, toChoices, restrictToKinds } from "../field";
import { showOnlyWithTls } from "./connection";
import { PROBE_KINDS, EXAMPLES_BY_KIND, TLS_KINDS } from "./kinds";

export const EXAMPLE_SCHEMA = { required: ["id"] };

const KINDS_BY_COMPARED_PROPERTY: Record<Aspect, Kind[]> = {
  answers: ["dns"],
  certificate: TLS_KINDS,
  body: ["http"],
  http_version: ["http"],
};

/** Returns one copy of the field for each check type. Each copy has its own example assertion. */
const assertionFields = (
  field: Pick<FieldDefinition, "path" | "label" | "hint">,
): FieldDefinition[] =>
  PROBE_KINDS.map((kind) => ({
    ...field,
    kinds: [kind],
    control: "rows",
    example: [EXAMPLES_BY_KIND[kind].assertion],
  }));

export const SUCCESS_CRITERIA_FIELDS: FieldDefinition[] = [
  {
    path: "expect.status",
    label: "Accepted status codes",
    kinds: ["http"],
    control: "list",
    defaultValue: ["200-299"],
  },
  { path: "expect.body", label: "Response contains keyword", kinds: ["http"], control: "text" },
  { path: "expect.latency", label: "Maximum response time", kinds: PROBE_KINDS, example: "2s" },
  {
    path: "expect.loss",
    label: "Maximum packet loss (%)",
    kinds: ["icmp"],
    control: "number",
    example: 50,
  },
  { path: "expect.jitter", label: "Maximum jitter", kinds: ["icmp"], example: "50ms" },
  ...restrictToKinds(
    ["dns"],
    [
      {
        path: "expect.rcode",
        label: "Response code",
        control: "list",
        defaultValue: ["NOERROR"],
        normalise: (text) => text.toUpperCase(),
      },
      {
        path: "expect.answers",
        label: "Expected answer",
        control: "rows",
        hint: "One record value per row, in zone file format.",
      },
      {
        path: "expect.answers_only",
        label: "Fail if other records are returned",
        control: "checkbox",
      },
    ],
  ),
  { path: "ntp.expect.offset", label: "Maximum clock offset", kinds: ["ntp"], example: "500ms" },
  {
    path: "ntp.expect.stratum",
    label: "Maximum stratum",
    kinds: ["ntp"],
    control: "number",
    example: 4,
  },
  {
    path: "ssh.host_keys",
    label: "Accepted host key",
    kinds: ["ssh"],
    control: "rows",
    hint: "The fingerprint from ssh-keygen -l. Leave empty to accept any key.",
  },
  { path: "websocket.expect", label: "Response contains", kinds: ["websocket"], control: "text" },
  { path: "udp.expect", label: "Response contains", kinds: ["udp"], control: "escaped" },
  {
    path: "udp.expect_hex",
    label: "Response contains bytes (hex)",
    kinds: ["udp"],
    example: "ffffffff49",
  },
  {
    path: "domain.expect_days",
    label: "Minimum days until expiry",
    kinds: ["domain"],
    control: "number",
    defaultValue: 7,
  },
  ...assertionFields({ path: "assert", label: "Assertion" }),
];

export const DEGRADED_THRESHOLD_FIELDS: FieldDefinition[] = [
  { path: "warn.latency", label: "Response time above", kinds: PROBE_KINDS, example: "500ms" },
  ...showOnlyWithTls([
    {
      path: "warn.certificate_share",
      label: "Certificate lifetime left below (%)",
      control: "percentage",
      example: "20%",
    },
  ]),
  {
    path: "warn.loss",
    label: "Packet loss above (%)",
    kinds: ["icmp"],
    control: "number",
    example: 10,
  },
  { path: "warn.jitter", label: "Jitter above", kinds: ["icmp"], example: "20ms" },
  { path: "warn.ttl", label: "TTL below", kinds: ["dns"], example: "5m" },
  { path: "ntp.warn.offset", label: "Clock offset above", kinds: ["ntp"], example: "100ms" },
  {
    path: "ntp.warn.stratum",
    label: "Stratum above",
    kinds: ["ntp"],
    control: "number",
    example: 3,
  },
  {
    path: "domain.warn_days",
    label: "Domain expires within (days)",
    kinds: ["domain"],
    control: "number",
    defaultValue: 30,
  },
  ...assertionFields({
    path: "warn.assert",
    label: "Warning assertion",
    hint: "The check is degraded if the expression is false.",
  }),
];

export const ADVANCED_ASSERTION_FIELDS: FieldDefinition[] = [
  ...restrictToKinds(
    ["http"],
    [
      {
        path: "expect.body_without",
        label: "Response does not contain",
        control: "text",
        example: "Fatal error",
      },
      {
        path: "expect.body_regex",
        label: "Response matches regex",
        control: "text",
        example: "in stock: [1-9]",
      },
      {
        path: "expect.headers",
        label: "Expected header",
        control: "pairs",
        example: { "Content-Type": "^application/json" },
        hint: "The value is a regular expression.",
      },
      {
        path: "warn.headers",
        label: "Expected header (degraded on mismatch)",
        control: "pairs",
        example: { "Cache-Control": "max-age" },
        hint: "The value is a regular expression.",
      },
      { path: "expect.first_byte", label: "Down if first body byte takes over", example: "2s" },
      {
        path: "warn.first_byte",
        label: "Degraded if first body byte takes over",
        example: "500ms",
      },
      {
        path: "expect.schema",
        label: "JSON Schema (down on mismatch)",
        control: "json",
        example: EXAMPLE_SCHEMA,
      },
      {
        path: "warn.schema",
        label: "JSON Schema (degraded on mismatch)",
        control: "json",
        example: EXAMPLE_SCHEMA,
      },
    ],
  ),
  ...restrictToKinds(
    ["dns"],
    [
      { path: "expect.ttl", label: "Minimum TTL", example: "1m" },
      {
        path: "expect.authoritative",
        label: "Authoritative answer",
        control: "select",
        choices: [
          [undefined, "any"],
          [true, "yes"],
          [false, "no"],
        ],
      },
      {
        path: "expect.authority",
        label: "Expected authority record",
        control: "rows",
        example: ["ns1.example.com"],
      },
    ],
  ),
  ...TLS_KINDS.map(
    (kind): FieldDefinition => ({
      path: "agree",
      label: "Degraded if these differ between regions",
      kinds: [kind],
      control: "multiselect",
      choices: toChoices(
        aspectValues.filter((aspect) => KINDS_BY_COMPARED_PROPERTY[aspect].includes(kind)),
        { http_version: "HTTP version" },
      ),
    }),
  ),
  {
    path: "invert",
    label: "Invert the result (up when the check fails, e.g. for a port that must stay closed)",
    kinds: PROBE_KINDS,
    control: "checkbox",
  },
];

export const CERTIFICATE_EXPIRY_FIELDS: FieldDefinition[] = showOnlyWithTls([
  {
    path: "expect.certificate_days",
    label: "Down threshold (days left)",
    control: "number",
    example: 3,
  },
  {
    path: "expect.certificate_share",
    label: "Down threshold (% of lifetime left)",
    control: "percentage",
    example: "10%",
  },
  {
    path: "warn.certificate_days",
    label: "Degraded threshold (days left)",
    control: "number",
    example: 7,
    hint: "Prefer a percentage, because certificate lifetimes vary.",
  },
  {
    path: "expect.chain_days",
    label: "CA chain down threshold (days left)",
    control: "number",
    example: 7,
  },
  {
    path: "expect.chain_share",
    label: "CA chain down threshold (% left)",
    control: "percentage",
    example: "10%",
  },
  {
    path: "warn.chain_share",
    label: "CA chain degraded threshold (% left)",
    control: "percentage",
    example: "20%",
  },
  {
    path: "warn.chain_days",
    label: "CA chain degraded threshold (days left)",
    control: "number",
    example: 30,
  },
]);

export const MEASUREMENT_FIELDS: FieldDefinition[] = [
  {
    path: "measure",
    label: "Measurement",
    kinds: ["http"],
    control: "pairs",
    example: { queue: "response.json().waiting" },
  },
  {
    path: "measure",
    label: "Measurement",
    kinds: ["flow"],
    control: "pairs",
    example: { waiting: "phases.processing" },
    hint: "Use values.NAME for a value extracted by a step.",
  },
];
