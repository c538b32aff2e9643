// What a form offers of each kind of check. Everything else is in the JSON view.
import { methodValues, recordTypeValues } from "../api/types";

export type Shape = "text" | "number" | "yes" | "list" | "labels" | "pairs" | "lines" | "long" | "json" | readonly string[];

export interface Option {
  /** The API's field. */
  at: string;
  label: string;
  /** Empty: all kinds. */
  kinds: string[];
  as?: Shape;
  placeholder?: string;
  /** The whole value is a secret. */
  isSecret?: boolean;
}

export interface Section {
  title: string;
  /** Closed at first. */
  more?: boolean;
  options: Option[];
}

const TLS = ["http", "tls", "smtp", "imap", "postgres", "mysql", "redis", "websocket", "grpc"];
const LOGIN = ["smtp", "imap", "postgres", "mysql", "redis"];
const HTTP = ["http", "flow", "websocket", "grpc"];

export const SECTIONS: Section[] = [
  {
    title: "Up when",
    options: [
      { at: "expect.status", label: "Status", kinds: ["http"], as: "list", placeholder: "200-299" },
      { at: "expect.body", label: "The body contains", kinds: ["http"], placeholder: "anything" },
      { at: "expect.answers", label: "The answers are", kinds: ["dns"], as: "list", placeholder: "any" },
      { at: "expect.loss", label: "Lost packets at most, %", kinds: ["icmp"], as: "number", placeholder: "99" },
      { at: "expect.latency", label: "Answers within", kinds: [], placeholder: "any time" },
    ],
  },
  {
    title: "When the job reports",
    options: [
      { at: "heartbeat.cron", label: "As in a crontab", kinds: ["heartbeat"], placeholder: "at every interval" },
      { at: "heartbeat.time_zone", label: "Time zone of that", kinds: ["heartbeat"], placeholder: "UTC" },
      { at: "heartbeat.grace", label: "Missed when so late", kinds: ["heartbeat"], placeholder: "5m" },
      { at: "heartbeat.max_run", label: "Runs at most", kinds: ["heartbeat"], placeholder: "1h" },
    ],
  },
  {
    title: "How it is asked",
    options: [
      { at: "login.username", label: "User", kinds: LOGIN, placeholder: "none" },
      { at: "login.password", label: "Password", kinds: LOGIN, isSecret: true },
      { at: "login.security", label: "Security", kinds: LOGIN, as: ["none", "starttls", "tls"] },
      { at: "login.database", label: "Database", kinds: ["postgres", "mysql"] },
      { at: "flow.steps", label: "Steps, as JSON", kinds: ["flow"], as: "json", placeholder: '[{ "name": "sign in", "method": "POST", "path": "/login", "body": "…", "take": { "token": "response.json().token" } }]' },
      { at: "domain.warn_days", label: "Warn so many days before its end", kinds: ["domain"], as: "number", placeholder: "30" },
      { at: "ssh.host_keys", label: "Its key is one of", kinds: ["ssh"], as: "list", placeholder: "any" },
      { at: "websocket.send", label: "Send", kinds: ["websocket"], placeholder: "a ping" },
      { at: "websocket.expect", label: "Wait for", kinds: ["websocket"], placeholder: "any answer" },
      { at: "grpc.tls", label: "Speak TLS", kinds: ["grpc"], as: "yes" },
      { at: "grpc.service", label: "Service", kinds: ["grpc"], placeholder: "the whole server" },
      { at: "grpc.metadata", label: "Metadata, one a line", kinds: ["grpc"], as: "pairs", placeholder: "authorization: Bearer …" },
      { at: "udp.send", label: "Send", kinds: ["udp"] },
      { at: "udp.expect", label: "The answer contains", kinds: ["udp"], placeholder: "anything" },
    ],
  },
  {
    title: "Degraded when",
    options: [
      { at: "warn.latency", label: "Slower than", kinds: [], placeholder: "never" },
      { at: "warn.certificate_days", label: "Certificate expires within, days", kinds: TLS, as: "number", placeholder: "never" },
      { at: "agree", label: "Regions see a different", kinds: ["http"], as: "list", placeholder: "certificate, http_version, body" },
      { at: "agree", label: "Regions see a different", kinds: TLS.filter((kind) => kind !== "http"), as: ["", "certificate"] },
      { at: "agree", label: "Regions see different", kinds: ["dns"], as: ["", "answers"] },
    ],
  },
  {
    title: "Authentication",
    more: true,
    options: [
      { at: "http.auth.basic.username", label: "Sign in as", kinds: HTTP },
      { at: "http.auth.basic.password", label: "Password", kinds: HTTP, isSecret: true },
      { at: "http.auth.bearer", label: "Bearer token", kinds: HTTP, isSecret: true },
      { at: "http.auth.oauth2.token_url", label: "OAuth 2: token URL", kinds: HTTP, placeholder: "https://…" },
      { at: "http.auth.oauth2.client_id", label: "OAuth 2: client id", kinds: HTTP },
      { at: "http.auth.oauth2.client_secret", label: "OAuth 2: client secret", kinds: HTTP, isSecret: true },
      { at: "http.auth.oauth2.scopes", label: "OAuth 2: scopes", kinds: HTTP, as: "list" },
      { at: "http.auth.oauth2.audience", label: "OAuth 2: audience", kinds: HTTP },
    ],
  },
  {
    title: "Request and more",
    more: true,
    options: [
      { at: "http.method", label: "Method", kinds: ["http"], as: [...methodValues] },
      { at: "http.redirects", label: "Redirects at most", kinds: ["http"], as: "number" },
      { at: "http.headers", label: "Headers, one a line", kinds: ["http"], as: "pairs", placeholder: "Accept: application/json" },
      { at: "http.body", label: "Body", kinds: ["http"], as: "long" },
      { at: "http.placeholders", label: "Fill in {{uuid}} and {{now}}", kinds: ["http"], as: "yes" },
      { at: "warn.schema", label: "Degraded unless it fits this JSON Schema", kinds: ["http"], as: "json", placeholder: '{ "required": ["id"] }' },
      { at: "measure", label: "Numbers to keep, one a line", kinds: ["http", "flow"], as: "pairs", placeholder: "queue: response.json().waiting" },
      { at: "tcp.tls", label: "Speak TLS", kinds: ["tcp"], as: "yes" },
      { at: "icmp.packets", label: "Packets", kinds: ["icmp"], as: "number" },
      { at: "dns.record", label: "Record", kinds: ["dns"], as: [...recordTypeValues] },
      { at: "dns.server", label: "Ask this server", kinds: ["dns"], placeholder: "the host's own" },
      { at: "tls.starttls", label: "Begin without TLS, as", kinds: ["tls"], as: ["", "smtp", "imap", "pop3", "ftp", "ldap", "postgres", "mysql"] },
      { at: "network.family", label: "Addresses", kinds: [], as: ["any", "ipv4", "ipv6"] },
      { at: "network.each_address", label: "Check each address", kinds: [...TLS, "tcp", "udp", "icmp", "dns", "ntp", "ssh", "flow"], as: "yes" },
      { at: "http.node_header", label: "Header that tells servers apart", kinds: ["http"], placeholder: "X-Served-By" },
      { at: "assert", label: "Assertions, one a line", kinds: [], as: "lines", placeholder: 'response.json().status == "ok"' },
      { at: "runbook", label: "Runbook, linked in notifications", kinds: [], placeholder: "https://…" },
    ],
  },
];

/** No agent checks a job, so of what all kinds have it has only the runbook. */
export const isOf = ({ at, kinds }: Option, kind: string): boolean =>
  kinds.includes(kind) || (kinds.length === 0 && (kind !== "heartbeat" || at === "runbook"));

type Fields = Record<string, unknown>;

export const valueAt = (spec: Fields, at: string): unknown =>
  at.split(".").reduce<unknown>((inner, name) => (inner as Fields | null | undefined)?.[name], spec);

/** A copy with another value there. Without a value, nothing is left of the field or of what is empty then. */
export function withValue(spec: Fields, at: string, value: unknown): Fields {
  const [name = "", ...rest] = at.split(".");
  const next = rest.length === 0 ? value : withValue((spec[name] ?? {}) as Fields, rest.join("."), value);
  const copy = { ...spec, [name]: next };
  const isEmpty = next === undefined || next === "" || (typeof next === "object" && next !== null && Object.keys(next).length === 0);
  if (isEmpty) delete copy[name];
  return copy;
}
