// Fields that configure a check's request.
import {
  type Kind,
  type Security,
  challengeValues,
  dnsTransportValues,
  httpVersionValues,
  methodValues,
  pingMethodValues,
  recordTypeValues,
  securityValues,
  startTlsValues,
} from "../../api/types";
import {
  type FieldDefinition,
  type FormValues,
  toChoices,
  restrictToKinds,
  valueAt,
  withValue,
} from "../field";
import { withBody, withScheme } from "../normalise";
import { LOGIN_KINDS } from "./kinds";
import { TCP_STEPS_FIELD, FLOW_STEPS_FIELD, allowsBody } from "./steps";

const securityField = (kinds: Kind[], unsupportedMode?: Security): FieldDefinition => ({
  path: "login.security",
  label: "Security",
  kinds,
  control: "select",
  defaultValue: "none",
  choices: toChoices(
    securityValues.filter((mode) => mode !== unsupportedMode),
    { starttls: "STARTTLS", tls: "TLS" },
  ),
});

export const REQUEST_FIELDS: FieldDefinition[] = [
  ...restrictToKinds(
    ["http"],
    [
      {
        path: "http.method",
        label: "Method",
        control: "select",
        choices: toChoices(methodValues),
        defaultValue: "GET",
      },
      {
        path: "http.headers",
        label: "Header",
        control: "headers",
        example: { Accept: "application/json" },
      },
      {
        path: "http.body",
        label: "Body",
        control: "code",
        example: '{"query": "shoes"}',
        set: withBody,
        isVisible: (spec) => allowsBody(valueAt(spec, "http.method")),
      },
    ],
  ),
  FLOW_STEPS_FIELD,
  { path: "tcp.tls", label: "Use TLS", kinds: ["tcp"], control: "checkbox" },
  {
    path: "tls.starttls",
    label: "STARTTLS protocol",
    kinds: ["tls", "tcp"],
    control: "select",
    choices: [[undefined, "none"], ...toChoices(startTlsValues)],
  },
  TCP_STEPS_FIELD,
  ...restrictToKinds(
    ["dns"],
    [
      {
        path: "dns.record",
        label: "Record type",
        control: "select",
        choices: toChoices(recordTypeValues),
        defaultValue: "A",
      },
      { path: "dns.server", label: "DNS server", example: "ns1.example.com" },
      {
        path: "dns.transport",
        label: "Transport",
        control: "select",
        choices: dnsTransportValues.map((transport) => [transport, transport.toUpperCase()]),
        defaultValue: "udp",
      },
    ],
  ),
  { path: "login.username", label: "Username", kinds: LOGIN_KINDS, control: "text" },
  { path: "login.password", label: "Password", kinds: LOGIN_KINDS, control: "secret" },
  securityField(["smtp", "imap"]),
  securityField(["postgres", "mysql"], "tls"),
  securityField(["redis"], "starttls"),
  { path: "login.database", label: "Database", kinds: ["postgres", "mysql"] },
  ...restrictToKinds(
    ["websocket"],
    [
      {
        path: "websocket.send",
        label: "Message to send",
        control: "text",
        example: '{"type": "ping"}',
        hint: "Leave empty to send a WebSocket ping.",
        isWide: true,
      },
      {
        path: "websocket.headers",
        label: "Header",
        control: "headers",
        example: { "Sec-WebSocket-Protocol": "graphql-ws" },
      },
    ],
  ),
  ...restrictToKinds(
    ["grpc"],
    [
      { path: "grpc.service", label: "Service", example: "shop.Checkout" },
      { path: "grpc.tls", label: "Use TLS", control: "checkbox" },
      {
        path: "grpc.metadata",
        label: "Metadata",
        control: "headers",
        example: { "x-tenant": "shop" },
      },
    ],
  ),
  {
    path: "udp.send",
    label: "Message to send",
    kinds: ["udp"],
    control: "escaped",
    example: "status\n",
  },
  { path: "udp.send_hex", label: "Bytes to send (hex)", kinds: ["udp"], example: "ffffffff54" },
  {
    path: "udp.retransmit",
    label: "Retransmit if no response arrives (the server may receive duplicates)",
    kinds: ["udp"],
    control: "checkbox",
  },
];

/**
 * Sets a field in `http.graphql`. If no fields remain, `http.graphql` is removed, because the API
 * rejects an empty object.
 */
function withGraphql(spec: FormValues, field: string, value: unknown): FormValues {
  const mergedGraphql = { ...(valueAt(spec, "http.graphql") ?? {}), [field]: value };
  const fields = Object.entries(mergedGraphql).filter(
    ([, entry]) => entry !== undefined && entry !== "",
  );

  return withValue(
    spec,
    "http.graphql",
    fields.length > 0 ? { query: "", ...Object.fromEntries(fields) } : undefined,
  );
}

export const GRAPHQL_FIELDS: FieldDefinition[] = restrictToKinds(
  ["http"],
  [
    {
      path: "http.graphql.query",
      label: "Query",
      control: "code",
      example: "query ($id: ID!) { order(id: $id) { state } }",
      hint: "Sent as the body of a POST request. The check fails if the response contains errors.",
      set: (spec, query) => withGraphql(spec, "query", query),
    },
    {
      path: "http.graphql.variables",
      label: "Variables",
      control: "json",
      example: { id: "42" },
      set: (spec, variables) => withGraphql(spec, "variables", variables),
    },
    {
      path: "http.graphql.operation_name",
      label: "Operation name",
      example: "GetOrder",
      hint: "Required if the query defines several operations.",
      set: (spec, name) => withGraphql(spec, "operation_name", name),
    },
  ],
);

export const ADVANCED_REQUEST_FIELDS: FieldDefinition[] = [
  {
    path: "http.redirects_within",
    label: "Restrict redirects to URL prefix",
    kinds: ["http", "flow"],
    example: "https://example.com/shop/",
    isWide: true,
    normalise: withScheme,
  },
  ...restrictToKinds(
    ["http"],
    [
      { path: "http.redirects", label: "Maximum redirects", control: "number", defaultValue: 5 },
      {
        path: "http.version",
        label: "HTTP version",
        control: "select",
        choices: toChoices(httpVersionValues),
        defaultValue: "auto",
      },
      {
        path: "http.body_limit",
        label: "Response size limit (bytes)",
        kinds: ["http", "flow"],
        control: "number",
        defaultValue: 1_048_576,
      },
      {
        path: "http.node_header",
        label: "Header that identifies the backend",
        example: "X-Served-By",
      },
      {
        path: "http.challenge",
        label: "Result of a firewall challenge",
        kinds: ["http", "flow", "websocket", "grpc"],
        control: "select",
        choices: toChoices(challengeValues, { unknown: "No data", fail: "Fail", ignore: "Ignore" }),
        defaultValue: "unknown",
      },
      {
        path: "http.stream",
        label: "Streaming response (stop reading once the assertions pass)",
        control: "checkbox",
      },
      { path: "http.compression", label: "Request a compressed response", control: "checkbox" },
      {
        path: "http.identify",
        label: "Send the X-Hyperverge-Check header",
        control: "checkbox",
        defaultValue: true,
      },
      {
        path: "http.placeholders",
        label: "Expand {{uuid}} and {{now}} placeholders",
        control: "checkbox",
      },
    ],
  ),
  ...restrictToKinds(
    ["icmp"],
    [
      { path: "icmp.packets", label: "Packets", control: "number", defaultValue: 3 },
      { path: "icmp.spacing", label: "Time between packets", defaultValue: "200ms" },
      { path: "icmp.size", label: "Payload size (bytes)", control: "number", defaultValue: 56 },
      { path: "icmp.ttl", label: "Hop limit", control: "number", example: 64 },
      { path: "icmp.dont_fragment", label: "Don't fragment (DF)", control: "checkbox" },
    ],
  ),
  {
    path: "dns.recursion",
    label: "Request recursion (RD flag)",
    kinds: ["dns"],
    control: "checkbox",
    defaultValue: true,
  },
  {
    path: "domain.server",
    label: "RDAP server",
    kinds: ["domain"],
    example: "https://rdap.example.com/",
    isWide: true,
    normalise: withScheme,
  },
];

export const HEARTBEAT_FIELDS: FieldDefinition[] = restrictToKinds(
  ["heartbeat"],
  [
    { path: "heartbeat.cron", label: "Cron expression", example: "0 3 * * *" },
    { path: "heartbeat.time_zone", label: "Time zone", defaultValue: "UTC" },
    { path: "heartbeat.grace", label: "Grace period", defaultValue: "5m" },
    { path: "heartbeat.warn_after", label: "Degraded when late by", example: "2m" },
    { path: "heartbeat.max_run", label: "Maximum run time", defaultValue: "1h" },
    {
      path: "heartbeat.methods",
      label: "Accept only these methods",
      control: "multiselect",
      choices: toChoices(pingMethodValues),
      hint: "Select POST so that opening the ping URL never counts as a ping.",
    },
  ],
);
