// Reads the connection string of a database into the fields of a monitor.
import type { Kind } from "../api/types";
import { withKind } from "./fields";
import { type Spec, withValue } from "./field";

const KINDS = new Map<string, Kind>([
  ["postgres", "postgres"],
  ["postgresql", "postgres"],
  ["mysql", "mysql"],
  ["mariadb", "mysql"],
  ["redis", "redis"],
  ["rediss", "redis"],
]);
const TLS_SWITCH = /^(ssl[-_]?mode|(use)?ssl|tls)$/i;
const OFF = /^(disabled?|false|0)$/i;

function partsOf(
  text: string,
): { url: URL; username: string; password: string; database: string } | undefined {
  try {
    const url = new URL(text);
    // An unescaped character of a password would turn its first part into the host.
    if (!url.hostname || url.hash || (url.pathname + url.search).includes("@")) return undefined;
    return {
      url,
      username: decodeURIComponent(url.username),
      password: decodeURIComponent(url.password),
      database: decodeURIComponent(url.pathname.slice(1)),
    };
  } catch {
    return undefined;
  }
}

/** Any other target leaves `spec` as it is. So does a string with a problem. */
export function readConnection(spec: Spec): { spec: Spec; problem?: string } {
  const text = String(spec.target ?? "").trim();
  const kind = KINDS.get(text.match(/^(\w+):\/\//)?.[1]?.toLowerCase() ?? "");
  if (!kind || spec.kind === "heartbeat") return { spec };
  const parts = partsOf(text);
  if (!parts)
    return {
      spec,
      problem:
        "Invalid connection string. Check the host and port, and percent-encode any special characters in the password.",
    };
  const { url, username, password, database } = parts;
  // A parameter may name another host, or make TLS stricter.
  const unknown = [...url.searchParams.keys()].filter((name) => !TLS_SWITCH.test(name));
  if (unknown.length > 0)
    return {
      spec,
      problem: `Unsupported connection string parameters: ${unknown.join(", ")}. Remove them and use the fields below instead.`,
    };
  const switches = [...url.searchParams.values()];
  // Clients of PostgreSQL and MySQL try TLS by default.
  const asksForTls =
    url.protocol === "rediss:" ||
    (switches.length > 0 ? switches.some((value) => !OFF.test(value)) : kind !== "redis");
  const isSecure = asksForTls || (spec.login?.security ?? "none") !== "none";
  const login = {
    username,
    password,
    database: kind !== "redis" && database,
    security: isSecure && (kind === "redis" ? "tls" : "starttls"),
  };
  let next = withValue(kind === spec.kind ? spec : withKind(spec, kind), "target", url.host);
  for (const [name, value] of Object.entries(login))
    if (value) next = withValue(next, `login.${name}`, value);
  return { spec: asksForTls ? withValue(next, "tls.verify", undefined) : next };
}
