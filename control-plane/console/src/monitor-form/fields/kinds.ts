// Groups of check types that share fields, and example values for each type.
import { type Kind, kindValues } from "../../api/types";

/** The check types that agents run. Heartbeat monitors receive pings instead. */
export const PROBE_KINDS = kindValues.filter((kind) => kind !== "heartbeat");
export const LOGIN_KINDS: Kind[] = ["smtp", "imap", "postgres", "mysql", "redis"];
export const HTTP_KINDS: Kind[] = ["http", "flow", "websocket", "grpc"];
export const TLS_KINDS: Kind[] = [...HTTP_KINDS, ...LOGIN_KINDS, "tls", "tcp", "dns"];

const EXAMPLE_LATENCY_ASSERTION = "phases.total < 500";

export const EXAMPLES_BY_KIND: Record<Kind, { target: string; assertion?: string }> = {
  http: { target: "https://example.com/health", assertion: 'response.json().status == "ok"' },
  tcp: { target: "db.example.com:5432", assertion: 'tcp.received.startsWith("220 ")' },
  icmp: { target: "example.com", assertion: "icmp.rtt < 40" },
  dns: { target: "example.com", assertion: "size(dns.answers) >= 2" },
  tls: { target: "example.com:443", assertion: 'tls.version == "1.3"' },
  ntp: { target: "time.example.com", assertion: "ntp.round_trip < 100" },
  smtp: { target: "mail.example.com", assertion: EXAMPLE_LATENCY_ASSERTION },
  imap: { target: "mail.example.com", assertion: EXAMPLE_LATENCY_ASSERTION },
  ssh: { target: "bastion.example.com", assertion: 'ssh.version.startsWith("OpenSSH_9")' },
  postgres: { target: "db.example.com", assertion: 'postgres.version.startsWith("17.")' },
  mysql: { target: "db.example.com", assertion: 'mysql.version.contains("MariaDB")' },
  redis: { target: "cache.example.com", assertion: EXAMPLE_LATENCY_ASSERTION },
  websocket: { target: "wss://example.com/socket", assertion: EXAMPLE_LATENCY_ASSERTION },
  grpc: { target: "checkout.example.com:443", assertion: EXAMPLE_LATENCY_ASSERTION },
  udp: { target: "game.example.com:27015", assertion: EXAMPLE_LATENCY_ASSERTION },
  flow: { target: "https://shop.example.com", assertion: "phases.total < 2000" },
  domain: { target: "example.com", assertion: "domain.days_left > 90" },
  heartbeat: { target: "pg_dump on db-1" },
};
