// What an answer must be like.
import { type Aspect, type Kind, aspectValues } from "../../api/types";
import { type Option, choicesOf, only } from "../field";
import { withTls } from "./connection";
import { CHECKED, EXAMPLES, OVER_TLS } from "./kinds";

export const SCHEMA = { required: ["id"] };
const SEEN_BY: Record<Aspect, Kind[]> = {
  answers: ["dns"],
  certificate: OVER_TLS,
  body: ["http"],
  http_version: ["http"],
};

export const UP: Option[] = [
  {
    at: "expect.status",
    label: "Accepted status codes",
    kinds: ["http"],
    as: "list",
    usual: ["200-299"],
  },
  { at: "expect.body", label: "Response contains keyword", kinds: ["http"], as: "text" },
  { at: "expect.latency", label: "Maximum response time", kinds: CHECKED, example: "2s" },
  {
    at: "expect.loss",
    label: "Maximum packet loss (%)",
    kinds: ["icmp"],
    as: "number",
    example: 50,
  },
  { at: "expect.jitter", label: "Maximum jitter", kinds: ["icmp"], example: "50ms" },
  ...only(
    ["dns"],
    [
      {
        at: "expect.rcode",
        label: "Response code",
        as: "list",
        usual: ["NOERROR"],
        complete: (text) => text.toUpperCase(),
      },
      {
        at: "expect.answers",
        label: "Expected answer",
        as: "rows",
        hint: "One record value per row, in zone file format.",
      },
      { at: "expect.answers_only", label: "Fail if other records are returned", as: "yes" },
    ],
  ),
  { at: "ntp.expect.offset", label: "Maximum clock offset", kinds: ["ntp"], example: "500ms" },
  { at: "ntp.expect.stratum", label: "Maximum stratum", kinds: ["ntp"], as: "number", example: 4 },
  {
    at: "ssh.host_keys",
    label: "Accepted host key",
    kinds: ["ssh"],
    as: "rows",
    hint: "The fingerprint from ssh-keygen -l. Leave empty to accept any key.",
  },
  { at: "websocket.expect", label: "Response contains", kinds: ["websocket"], as: "text" },
  { at: "udp.expect", label: "Response contains", kinds: ["udp"], as: "escaped" },
  {
    at: "udp.expect_hex",
    label: "Response contains bytes (hex)",
    kinds: ["udp"],
    example: "ffffffff49",
  },
  {
    at: "domain.expect_days",
    label: "Minimum days until expiry",
    kinds: ["domain"],
    as: "number",
    usual: 7,
  },
  ...CHECKED.map(
    (kind): Option => ({
      at: "assert",
      label: "Assertion",
      kinds: [kind],
      as: "rows",
      example: [EXAMPLES[kind].assertion],
    }),
  ),
];

export const DEGRADED: Option[] = [
  { at: "warn.latency", label: "Response time above", kinds: CHECKED, example: "500ms" },
  ...withTls([
    {
      at: "warn.certificate_share",
      label: "Certificate lifetime left below (%)",
      as: "share",
      example: "20%",
    },
  ]),
  { at: "warn.loss", label: "Packet loss above (%)", kinds: ["icmp"], as: "number", example: 10 },
  { at: "warn.jitter", label: "Jitter above", kinds: ["icmp"], example: "20ms" },
  { at: "warn.ttl", label: "TTL below", kinds: ["dns"], example: "5m" },
  { at: "ntp.warn.offset", label: "Clock offset above", kinds: ["ntp"], example: "100ms" },
  { at: "ntp.warn.stratum", label: "Stratum above", kinds: ["ntp"], as: "number", example: 3 },
  {
    at: "domain.warn_days",
    label: "Domain expires within (days)",
    kinds: ["domain"],
    as: "number",
    usual: 30,
  },
];

export const MORE_EXPECTED: Option[] = [
  ...only(
    ["http"],
    [
      {
        at: "expect.body_without",
        label: "Response does not contain",
        as: "text",
        example: "Fatal error",
      },
      {
        at: "expect.body_regex",
        label: "Response matches regex",
        as: "text",
        example: "in stock: [1-9]",
      },
      {
        at: "expect.headers",
        label: "Expected header",
        as: "pairs",
        example: { "Content-Type": "^application/json" },
        hint: "The value is a regular expression.",
      },
      {
        at: "warn.headers",
        label: "Expected header (degraded on mismatch)",
        as: "pairs",
        example: { "Cache-Control": "max-age" },
        hint: "The value is a regular expression.",
      },
      { at: "expect.first_byte", label: "Down if first body byte takes over", example: "2s" },
      { at: "warn.first_byte", label: "Degraded if first body byte takes over", example: "500ms" },
      { at: "expect.schema", label: "JSON Schema (down on mismatch)", as: "json", example: SCHEMA },
      {
        at: "warn.schema",
        label: "JSON Schema (degraded on mismatch)",
        as: "json",
        example: SCHEMA,
      },
    ],
  ),
  ...only(
    ["dns"],
    [
      { at: "expect.ttl", label: "Minimum TTL", example: "1m" },
      {
        at: "expect.authoritative",
        label: "Authoritative answer",
        as: "choice",
        choices: [
          [undefined, "any"],
          [true, "yes"],
          [false, "no"],
        ],
      },
      {
        at: "expect.authority",
        label: "Expected authority record",
        as: "rows",
        example: ["ns1.example.com"],
      },
    ],
  ),
  ...OVER_TLS.map(
    (kind): Option => ({
      at: "agree",
      label: "Degraded if these differ between regions",
      kinds: [kind],
      as: "several",
      choices: choicesOf(
        aspectValues.filter((aspect) => SEEN_BY[aspect].includes(kind)),
        { http_version: "HTTP version" },
      ),
    }),
  ),
  {
    at: "invert",
    label: "Invert the result (up when the check fails, e.g. for a port that must stay closed)",
    kinds: CHECKED,
    as: "yes",
  },
];

export const EXPIRY: Option[] = withTls([
  { at: "expect.certificate_days", label: "Down threshold (days left)", as: "number", example: 3 },
  {
    at: "expect.certificate_share",
    label: "Down threshold (% of lifetime left)",
    as: "share",
    example: "10%",
  },
  {
    at: "warn.certificate_days",
    label: "Degraded threshold (days left)",
    as: "number",
    example: 7,
    hint: "Prefer a percentage, because certificate lifetimes vary.",
  },
  {
    at: "expect.chain_days",
    label: "CA chain down threshold (days left)",
    as: "number",
    example: 7,
  },
  {
    at: "expect.chain_share",
    label: "CA chain down threshold (% left)",
    as: "share",
    example: "10%",
  },
  {
    at: "warn.chain_share",
    label: "CA chain degraded threshold (% left)",
    as: "share",
    example: "20%",
  },
  {
    at: "warn.chain_days",
    label: "CA chain degraded threshold (days left)",
    as: "number",
    example: 30,
  },
]);

export const MEASURED: Option[] = [
  {
    at: "measure",
    label: "Measurement",
    kinds: ["http"],
    as: "pairs",
    example: { queue: "response.json().waiting" },
  },
  {
    at: "measure",
    label: "Measurement",
    kinds: ["flow"],
    as: "pairs",
    example: { waiting: "phases.processing" },
    hint: "Use values.NAME for a value extracted by a step.",
  },
];
