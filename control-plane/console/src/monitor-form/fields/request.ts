// What a check sends.
import {
  type Kind,
  type Security,
  dnsTransportValues,
  httpVersionValues,
  methodValues,
  recordTypeValues,
  securityValues,
  startTlsValues,
} from "../../api/types";
import { type Option, type Scope, choicesOf, only, valueAt, withValue } from "../field";
import { withBody, withScheme } from "../normalise";
import { LOGIN } from "./kinds";
import { DIALOGUE, FLOW, takesBody } from "./steps";

const security = (kinds: Kind[], lacking?: Security): Option => ({
  at: "login.security",
  label: "Security",
  kinds,
  as: "choice",
  usual: "none",
  choices: choicesOf(
    securityValues.filter((word) => word !== lacking),
    { starttls: "STARTTLS", tls: "TLS" },
  ),
});

export const REQUEST: Option[] = [
  ...only(
    ["http"],
    [
      {
        at: "http.method",
        label: "Method",
        as: "choice",
        choices: choicesOf(methodValues),
        usual: "GET",
      },
      {
        at: "http.headers",
        label: "Header",
        as: "headers",
        example: { Accept: "application/json" },
      },
      {
        at: "http.body",
        label: "Body",
        as: "code",
        example: '{"query": "shoes"}',
        set: withBody,
        when: (spec) => takesBody(valueAt(spec, "http.method")),
      },
    ],
  ),
  FLOW,
  { at: "tcp.tls", label: "Use TLS", kinds: ["tcp"], as: "yes" },
  {
    at: "tls.starttls",
    label: "STARTTLS protocol",
    kinds: ["tls", "tcp"],
    as: "choice",
    choices: [[undefined, "none"], ...choicesOf(startTlsValues)],
  },
  DIALOGUE,
  ...only(
    ["dns"],
    [
      {
        at: "dns.record",
        label: "Record type",
        as: "choice",
        choices: choicesOf(recordTypeValues),
        usual: "A",
      },
      { at: "dns.server", label: "DNS server", example: "ns1.example.com" },
      {
        at: "dns.transport",
        label: "Transport",
        as: "choice",
        choices: dnsTransportValues.map((word) => [word, word.toUpperCase()]),
        usual: "udp",
      },
    ],
  ),
  { at: "login.username", label: "Username", kinds: LOGIN, as: "text" },
  { at: "login.password", label: "Password", kinds: LOGIN, as: "secret" },
  security(["smtp", "imap"]),
  security(["postgres", "mysql"], "tls"),
  security(["redis"], "starttls"),
  { at: "login.database", label: "Database", kinds: ["postgres", "mysql"] },
  ...only(
    ["websocket"],
    [
      {
        at: "websocket.send",
        label: "Message to send",
        as: "text",
        example: '{"type": "ping"}',
        hint: "Leave empty to send a WebSocket ping.",
        isWide: true,
      },
      {
        at: "websocket.headers",
        label: "Header",
        as: "headers",
        example: { "Sec-WebSocket-Protocol": "graphql-ws" },
      },
    ],
  ),
  ...only(
    ["grpc"],
    [
      { at: "grpc.service", label: "Service", example: "shop.Checkout" },
      { at: "grpc.tls", label: "Use TLS", as: "yes" },
      { at: "grpc.metadata", label: "Metadata", as: "headers", example: { "x-tenant": "shop" } },
    ],
  ),
  { at: "udp.send", label: "Message to send", kinds: ["udp"], as: "escaped", example: "status\n" },
  { at: "udp.send_hex", label: "Bytes to send (hex)", kinds: ["udp"], example: "ffffffff54" },
  {
    at: "udp.retransmit",
    label: "Retransmit if no response arrives (the server may receive duplicates)",
    kinds: ["udp"],
    as: "yes",
  },
];

/** The API refuses `graphql` without a query, so it goes with its last value. */
function withGraphql(spec: Scope, field: string, value: unknown): Scope {
  const merged = { ...(valueAt(spec, "http.graphql") ?? {}), [field]: value };
  const fields = Object.entries(merged).filter(([, entry]) => entry !== undefined && entry !== "");
  return withValue(
    spec,
    "http.graphql",
    fields.length > 0 ? { query: "", ...Object.fromEntries(fields) } : undefined,
  );
}

export const GRAPHQL: Option[] = only(
  ["http"],
  [
    {
      at: "http.graphql.query",
      label: "Query",
      as: "code",
      example: "query ($id: ID!) { order(id: $id) { state } }",
      hint: "Sent as the body of a POST request. The check fails if the response contains errors.",
      set: (spec, query) => withGraphql(spec, "query", query),
    },
    {
      at: "http.graphql.variables",
      label: "Variables",
      as: "json",
      example: { id: "42" },
      set: (spec, variables) => withGraphql(spec, "variables", variables),
    },
    {
      at: "http.graphql.operation_name",
      label: "Operation name",
      example: "GetOrder",
      hint: "Required if the query defines several operations.",
      set: (spec, name) => withGraphql(spec, "operation_name", name),
    },
  ],
);

export const MORE_REQUEST: Option[] = [
  {
    at: "http.redirects_within",
    label: "Restrict redirects to URL prefix",
    kinds: ["http", "flow"],
    example: "https://example.com/shop/",
    isWide: true,
    complete: withScheme,
  },
  ...only(
    ["http"],
    [
      { at: "http.redirects", label: "Maximum redirects", as: "number", usual: 5 },
      {
        at: "http.version",
        label: "HTTP version",
        as: "choice",
        choices: choicesOf(httpVersionValues),
        usual: "auto",
      },
      {
        at: "http.body_limit",
        label: "Response size limit (bytes)",
        kinds: ["http", "flow"],
        as: "number",
        usual: 1_048_576,
      },
      {
        at: "http.node_header",
        label: "Header that identifies the backend",
        example: "X-Served-By",
      },
      {
        at: "http.stream",
        label: "Streaming response (stop reading once the assertions pass)",
        as: "yes",
      },
      { at: "http.compression", label: "Request a compressed response", as: "yes" },
      { at: "http.identify", label: "Send the X-Hyperverge-Check header", as: "yes", usual: true },
      { at: "http.placeholders", label: "Expand {{uuid}} and {{now}} placeholders", as: "yes" },
    ],
  ),
  ...only(
    ["icmp"],
    [
      { at: "icmp.packets", label: "Packets", as: "number", usual: 3 },
      { at: "icmp.spacing", label: "Time between packets", usual: "200ms" },
      { at: "icmp.size", label: "Payload size (bytes)", as: "number", usual: 56 },
      { at: "icmp.ttl", label: "Hop limit", as: "number", example: 64 },
      { at: "icmp.dont_fragment", label: "Don't fragment (DF)", as: "yes" },
    ],
  ),
  {
    at: "dns.recursion",
    label: "Request recursion (RD flag)",
    kinds: ["dns"],
    as: "yes",
    usual: true,
  },
  {
    at: "domain.server",
    label: "RDAP server",
    kinds: ["domain"],
    example: "https://rdap.example.com/",
    isWide: true,
    complete: withScheme,
  },
];

export const JOB: Option[] = only(
  ["heartbeat"],
  [
    { at: "heartbeat.cron", label: "Cron expression", example: "0 3 * * *" },
    { at: "heartbeat.time_zone", label: "Time zone", usual: "UTC" },
    { at: "heartbeat.grace", label: "Grace period", usual: "5m" },
    { at: "heartbeat.warn_after", label: "Degraded when late by", example: "2m" },
    { at: "heartbeat.max_run", label: "Maximum run time", usual: "1h" },
  ],
);
