// What an answer must be like.
import { type Aspect, type Kind, aspectValues } from "../../api/types";
import { type Option, choicesOf, only } from "../option";
import { withTls } from "./connection";
import { CHECKED, EXAMPLES, OVER_TLS } from "./kinds";

export const SCHEMA = { required: ["id"] };
const SEEN_BY: Record<Aspect, Kind[]> = { answers: ["dns"], certificate: OVER_TLS, body: ["http"], http_version: ["http"] };

export const UP: Option[] = [
  { at: "expect.status", label: "Status", kinds: ["http"], as: "list", usual: ["200-299"] },
  { at: "expect.body", label: "The body contains", kinds: ["http"], as: "text" },
  { at: "expect.latency", label: "Answers within", kinds: CHECKED, example: "2s" },
  { at: "expect.loss", label: "Lost packets at most, %", kinds: ["icmp"], as: "number", example: 50 },
  { at: "expect.jitter", label: "Jitter at most", kinds: ["icmp"], example: "50ms" },
  ...only(["dns"], [
    { at: "expect.rcode", label: "Response code", as: "list", usual: ["NOERROR"], complete: (text) => text.toUpperCase() },
    { at: "expect.answers", label: "Expected answer", as: "rows", hint: "The data of one record, as in a zone file." },
    { at: "expect.answers_only", label: "There is no other answer", as: "yes" },
  ]),
  { at: "ntp.expect.offset", label: "Clock differs at most", kinds: ["ntp"], example: "500ms" },
  { at: "ntp.expect.stratum", label: "Stratum at most", kinds: ["ntp"], as: "number", example: 4 },
  { at: "ssh.host_keys", label: "Accepted host key", kinds: ["ssh"], as: "rows", hint: "A fingerprint as ssh-keygen -l shows it. Without one, any key is accepted." },
  { at: "websocket.expect", label: "An answer contains", kinds: ["websocket"], as: "text" },
  { at: "udp.expect", label: "The answer contains", kinds: ["udp"], as: "escaped" },
  { at: "udp.expect_hex", label: "Or these bytes, in hexadecimal", kinds: ["udp"], example: "ffffffff49" },
  { at: "domain.expect_days", label: "Days left at least", kinds: ["domain"], as: "number", usual: 7 },
  ...CHECKED.map((kind): Option => ({ at: "assert", label: "Assertion", kinds: [kind], as: "rows", example: [EXAMPLES[kind].assertion] })),
];

export const DEGRADED: Option[] = [
  { at: "warn.latency", label: "Slower than", kinds: CHECKED, example: "500ms" },
  ...withTls([{ at: "warn.certificate_days", label: "Certificate expires within, days", as: "number", example: 30 }]),
  { at: "warn.loss", label: "Lost packets above, %", kinds: ["icmp"], as: "number", example: 10 },
  { at: "warn.jitter", label: "Jitter above", kinds: ["icmp"], example: "20ms" },
  { at: "warn.ttl", label: "TTL below", kinds: ["dns"], example: "5m" },
  { at: "ntp.warn.offset", label: "Clock differs more than", kinds: ["ntp"], example: "100ms" },
  { at: "ntp.warn.stratum", label: "Stratum above", kinds: ["ntp"], as: "number", example: 3 },
  { at: "domain.warn_days", label: "Registration ends within, days", kinds: ["domain"], as: "number", usual: 30 },
];

export const MORE_EXPECTED: Option[] = [
  ...only(["http"], [
    { at: "expect.body_without", label: "The body does not contain", as: "text", example: "Fatal error" },
    { at: "expect.body_regex", label: "The body matches", as: "text", example: "in stock: [1-9]" },
    { at: "expect.headers", label: "Expected header", as: "pairs", example: { "Content-Type": "^application/json" }, hint: "The value is a regular expression." },
    { at: "warn.headers", label: "Degraded without header", as: "pairs", example: { "Cache-Control": "max-age" }, hint: "The value is a regular expression." },
    { at: "expect.first_byte", label: "Down unless the body begins within", example: "2s" },
    { at: "warn.first_byte", label: "Degraded unless it begins within", example: "500ms" },
    { at: "expect.schema", label: "Down unless it fits this JSON Schema", as: "json", example: SCHEMA },
    { at: "warn.schema", label: "Degraded unless it fits this JSON Schema", as: "json", example: SCHEMA },
  ]),
  ...only(["dns"], [
    { at: "expect.ttl", label: "TTL at least", example: "1m" },
    { at: "expect.authoritative", label: "The server is authoritative", as: "choice", choices: [[undefined, "either way"], [true, "yes"], [false, "no"]] },
    { at: "expect.authority", label: "Expected authority record", as: "rows", example: ["ns1.example.com"] },
  ]),
  ...OVER_TLS.map((kind): Option => ({
    at: "agree", label: "Degraded when regions differ in", kinds: [kind], as: "several",
    choices: choicesOf(aspectValues.filter((aspect) => SEEN_BY[aspect].includes(kind)), { http_version: "HTTP version" }),
  })),
  { at: "invert", label: "Invert: up when the check fails, as for a port that must be closed", kinds: CHECKED, as: "yes" },
];

export const EXPIRY: Option[] = withTls([
  { at: "expect.certificate_days", label: "Down below, days", as: "number", example: 7 },
  { at: "expect.certificate_share", label: "Down below, % of lifetime", as: "share", example: "10%" },
  { at: "warn.certificate_share", label: "Degraded below, % of lifetime", as: "share", example: "20%" },
  { at: "expect.chain_days", label: "Chain: down below, days", as: "number", example: 7 },
  { at: "expect.chain_share", label: "Chain: down below, %", as: "share", example: "10%" },
  { at: "warn.chain_share", label: "Chain: degraded below, %", as: "share", example: "20%" },
  { at: "warn.chain_days", label: "Chain: degraded below, days", as: "number", example: 30 },
]);

export const MEASURED: Option[] = [
  { at: "measure", label: "Number", kinds: ["http"], as: "pairs", example: { queue: "response.json().waiting" } },
  { at: "measure", label: "Number", kinds: ["flow"], as: "pairs", example: { waiting: "phases.processing" }, hint: "values.NAME is what a step has taken." },
];
