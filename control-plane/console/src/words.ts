// Words for what the API calls by one.
export { reasonLabel } from "./monitors/failure-reasons";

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
export const EVENT: Record<string, string> = { opened: "Opened", widened: "Worsened", narrowed: "Improved", changed: "Updated", resolved: "Resolved", paged: "Notification queued", held: "Suppressed", grouped: "Grouped" };

const MANAGER: Record<string, string> = { vault: "Vault", aws: "AWS Secrets Manager", file: "files" };

/** What an incident is about. The subject of the kind `secret` is a secret manager, and that of `latency` a region. */
export function subjectName({ kind, name }: { kind: string; name: string }): string {
  if (kind === "latency") return `Latency in ${name}`;
  if (kind === "objective") return `SLO ${name}`;
  return kind === "secret" ? `Secrets from ${MANAGER[name] ?? name}` : name;
}

export const KIND: Record<string, string> = { http: "HTTP", tcp: "TCP", icmp: "Ping", dns: "DNS", tls: "TLS", ntp: "NTP", smtp: "SMTP", imap: "IMAP", ssh: "SSH", postgres: "PostgreSQL", mysql: "MySQL", redis: "Redis", websocket: "WebSocket", grpc: "gRPC", udp: "UDP", flow: "Multi-step API flow", domain: "Domain expiry", heartbeat: "Heartbeat (cron job)" };

export const PHASES = ["resolve", "connect", "tls", "processing", "transfer"] as const;
export const PHASE: Record<(typeof PHASES)[number], string> = {
  resolve: "DNS lookup",
  connect: "Connect",
  tls: "TLS",
  processing: "Time to first byte",
  transfer: "Transfer",
};

/** How many references a question lists. */
const LISTED = 10;

/** Ends the question before a resource is deleted, if the resource is managed as code. */
export const recreatedBy = (source?: string | null): string => (source ? ` It is managed as code (${source}), so the next apply will create it again.` : "");

/** What to ask before a monitor is deleted. */
export function deletionQuestion(monitor: string, references: { kind: string; name: string }[], source?: string | null): string {
  const question = `Delete ${monitor}? Any open incident is resolved, with a notification. Its check results and incidents will be kept.${recreatedBy(source)}`;
  if (references.length === 0) return question;
  const line = ({ kind, name }: { kind: string; name: string }): string =>
    kind === "monitor" ? `monitor "${name}" (remove this dependency first)` : `${kind.replaceAll("-", " ")} "${name}"`;
  const more = references.length > LISTED ? ["and more"] : [];
  return [question, "", "This monitor is still used by:", ...references.slice(0, LISTED).map(line), ...more].join("\n");
}

const MAX_NAMES = 3;
const NATURAL_ORDER = new Intl.Collator("en", { numeric: true });

/** `shop-1, shop-2, shop-3 and 37 more` */
export function abbreviateNames(names: string[], total = names.length, limit = MAX_NAMES): string {
  const shown = names.toSorted(NATURAL_ORDER.compare).slice(0, limit);
  return shown.join(", ") + (total > shown.length ? ` and ${(total - shown.length).toLocaleString()} more` : "");
}
