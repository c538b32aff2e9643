// Words for what the API calls by one.
export { reason } from "./reasons";

/** `failing` is shown for an `up` whose latest check failed. It is never a verdict. */
export type State = "up" | "failing" | "degraded" | "down" | "unknown" | "paused";

export const STATE: Record<State, string> = {
  down: "Down",
  degraded: "Degraded",
  unknown: "No data",
  failing: "Failing",
  up: "Up",
  paused: "Paused",
};

export const UNCONFIRMED = "Failing, not yet confirmed";

/** The graver one first. */
export const ORDER: State[] = ["down", "degraded", "unknown", "failing", "up", "paused"];

/** What became of an incident. */
export const EVENT: Record<string, string> = { opened: "Opened", widened: "Widened", narrowed: "Narrowed", changed: "Changed", resolved: "Resolved", paged: "Queued", held: "Suppressed", grouped: "Grouped" };

const MANAGER: Record<string, string> = { vault: "Vault", aws: "AWS Secrets Manager", file: "files" };

/** What an incident is about. The subject of the kind `secret` is a secret manager, and that of `latency` a region. */
export function subjectName({ kind, name }: { kind: string; name: string }): string {
  if (kind === "latency") return `Latency in ${name}`;
  if (kind === "objective") return `SLO ${name}`;
  return kind === "secret" ? `Secrets from ${MANAGER[name] ?? name}` : name;
}

export const KIND: Record<string, string> = { http: "HTTP", tcp: "TCP", icmp: "Ping", dns: "DNS", tls: "TLS", ntp: "NTP", smtp: "SMTP", imap: "IMAP", ssh: "SSH", postgres: "PostgreSQL", mysql: "MySQL", redis: "Redis", websocket: "WebSocket", grpc: "gRPC", udp: "UDP", flow: "Flow of requests", domain: "Domain registration", heartbeat: "Job that reports" };

export const PHASES = ["resolve", "connect", "tls", "processing", "transfer"] as const;
export const PHASE: Record<(typeof PHASES)[number], string> = {
  resolve: "Lookup",
  connect: "Connect",
  tls: "TLS",
  processing: "Waiting",
  transfer: "Transfer",
};

/** How many references a question lists. */
const LISTED = 10;

/** What to ask before a monitor is deleted. */
export function deletionQuestion(monitor: string, references: { kind: string; name: string }[]): string {
  const question = `Delete ${monitor}? Its results and incidents stay.`;
  if (references.length === 0) return question;
  const line = ({ kind, name }: { kind: string; name: string }): string =>
    kind === "monitor" ? `the monitor "${name}", which must stop depending on it first` : `the ${kind.replaceAll("-", " ")} "${name}"`;
  const more = references.length > LISTED ? ["and more"] : [];
  return [question, "", "These still name it:", ...references.slice(0, LISTED).map(line), ...more].join("\n");
}
