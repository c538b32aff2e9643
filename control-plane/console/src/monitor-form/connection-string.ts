// Fills in a monitor's fields from a database connection string.
import type { Kind } from "../api/types";
import { withKind } from "./fields";
import { type MonitorDraft, withValue } from "./field";

const KIND_BY_SCHEME = new Map<string, Kind>([
  ["postgres", "postgres"],
  ["postgresql", "postgres"],
  ["mysql", "mysql"],
  ["mariadb", "mysql"],
  ["redis", "redis"],
  ["rediss", "redis"],
]);

const TLS_PARAM_PATTERN = /^(ssl[-_]?mode|(use)?ssl|tls)$/i;
const TLS_DISABLED_PATTERN = /^(disabled?|false|0)$/i;

function parseConnectionString(
  text: string,
): { url: URL; username: string; password: string; database: string } | undefined {
  try {
    const url = new URL(text);

    // An unescaped special character in the password makes the URL parse incorrectly. The result
    // then has no host, has a fragment, or has an `@` after the host. Reject such URLs.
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

/**
 * Fills in the monitor's fields from the connection string in `spec.target`. If the target isn't a
 * valid connection string, `spec` is returned unchanged.
 */
export function applyConnectionString(spec: MonitorDraft): {
  spec: MonitorDraft;
  problem?: string;
} {
  const text = String(spec.target ?? "").trim();
  const kind = KIND_BY_SCHEME.get(text.match(/^(\w+):\/\//)?.[1]?.toLowerCase() ?? "");
  if (!kind || spec.kind === "heartbeat") return { spec };

  const parts = parseConnectionString(text);
  if (!parts) {
    return {
      spec,
      problem:
        "Invalid connection string. Check the host and port, and percent-encode any special characters in the password.",
    };
  }

  const { url, username, password, database } = parts;

  // Unknown parameters can't be ignored, because they may change the host or the TLS settings.
  const unsupportedParams = [...url.searchParams.keys()].filter(
    (name) => !TLS_PARAM_PATTERN.test(name),
  );
  if (unsupportedParams.length > 0) {
    return {
      spec,
      problem: `Unsupported connection string parameters: ${unsupportedParams.join(", ")}. Remove them and use the fields below instead.`,
    };
  }

  const queryValues = [...url.searchParams.values()];

  // PostgreSQL and MySQL clients try TLS by default.
  const requestsTls =
    url.protocol === "rediss:" ||
    (queryValues.length > 0
      ? queryValues.some((value) => !TLS_DISABLED_PATTERN.test(value))
      : kind !== "redis");
  const isSecure = requestsTls || (spec.login?.security ?? "none") !== "none";
  const login = {
    username,
    password,
    database: kind !== "redis" && database,
    security: isSecure && (kind === "redis" ? "tls" : "starttls"),
  };

  let updatedSpec = withValue(kind === spec.kind ? spec : withKind(spec, kind), "target", url.host);
  for (const [name, value] of Object.entries(login)) {
    if (value) updatedSpec = withValue(updatedSpec, `login.${name}`, value);
  }

  return { spec: requestsTls ? withValue(updatedSpec, "tls.verify", undefined) : updatedSpec };
}
