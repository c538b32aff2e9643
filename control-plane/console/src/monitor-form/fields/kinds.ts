// The kinds of check that share fields, and the examples of each kind.
import { type Kind, kindValues } from "../../api/types";

/** No agent checks a job. */
export const CHECKED = kindValues.filter((kind) => kind !== "heartbeat");
export const LOGIN: Kind[] = ["smtp", "imap", "postgres", "mysql", "redis"];
export const OVER_HTTP: Kind[] = ["http", "flow", "websocket", "grpc"];
export const OVER_TLS: Kind[] = [...OVER_HTTP, ...LOGIN, "tls", "tcp", "dns"];

const FAST = "phases.total < 500";

export const EXAMPLES: Record<Kind, { target: string; assertion?: string }> = {
  http: { target: "https://example.com/health", assertion: 'response.json().status == "ok"' },
  tcp: { target: "db.example.com:5432", assertion: 'tcp.received.startsWith("220 ")' },
  icmp: { target: "example.com", assertion: "icmp.rtt < 40" },
  dns: { target: "example.com", assertion: "size(dns.answers) >= 2" },
  tls: { target: "example.com:443", assertion: 'tls.version == "1.3"' },
  ntp: { target: "time.example.com", assertion: "ntp.round_trip < 100" },
  smtp: { target: "mail.example.com", assertion: FAST },
  imap: { target: "mail.example.com", assertion: FAST },
  ssh: { target: "bastion.example.com", assertion: 'ssh.version.startsWith("OpenSSH_9")' },
  postgres: { target: "db.example.com", assertion: 'postgres.version.startsWith("17.")' },
  mysql: { target: "db.example.com", assertion: 'mysql.version.contains("MariaDB")' },
  redis: { target: "cache.example.com", assertion: FAST },
  websocket: { target: "wss://example.com/socket", assertion: FAST },
  grpc: { target: "checkout.example.com:443", assertion: FAST },
  udp: { target: "game.example.com:27015", assertion: FAST },
  flow: { target: "https://shop.example.com", assertion: "phases.total < 2000" },
  domain: { target: "example.com", assertion: "domain.days_left > 90" },
  heartbeat: { target: "pg_dump on db-1" },
};
