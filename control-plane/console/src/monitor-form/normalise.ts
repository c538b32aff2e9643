// Normalises user input in the monitor form, and suggests monitor names.
import type { Kind } from "../api/types";
import { splitTarget } from "../monitors/target";
import { type FormValues, type MonitorDraft, valueAt, withValue } from "./field";

const MAX_NAME_LENGTH = 63;
const JSON_CONTENT_TYPE = "application/json";

/** Adds a missing URL scheme. Uses TLS unless the port is 80 or 8080. */
export function withScheme(url: string, baseScheme = "http"): string {
  if (url === "" || /^((https?|wss?):|[a-z][\w+.-]*:\/\/|\{\{)/i.test(url)) return url;
  return `${baseScheme}${/^[^/]*:(80|8080)(\/|$)/.test(url) ? "" : "s"}://${url}`;
}

/** Converts a target into the format that the check type expects. Valid targets are unchanged. */
export function normaliseTarget(kind: Kind, target: string): string {
  if (kind === "heartbeat" || target === "") return target;
  if (kind === "http" || kind === "flow") return withScheme(target);
  if (kind === "websocket") return withScheme(target, "ws");
  if (/^https?:\/\//i.test(target) && URL.canParse(target)) {
    const { hostname, port, protocol } = new URL(target);
    if (kind === "tcp" || kind === "tls") {
      return `${hostname}:${port || (protocol === "http:" && kind === "tcp" ? 80 : 443)}`;
    }
    if (kind === "icmp" || kind === "dns" || kind === "domain") return hostname;
  }
  return kind === "tls" && /^([^:/]+|\[.*\])$/.test(target) ? `${target}:443` : target;
}

const toMonitorName = (text: string): string =>
  (
    text
      .normalize("NFKD")
      .replace(/\p{M}/gu, "")
      .toLowerCase()
      .replaceAll("ß", "ss")
      .match(/[a-z0-9]+/g) ?? []
  )
    .join("-")
    .slice(0, MAX_NAME_LENGTH)
    .replace(/-$/, "");

const IP_OR_LOCALHOST_PATTERN = /^([\d.]+|\[.*\]|localhost)$/;
const API_PREFIX_PATTERN = /^(api|v\d+)?$/;
const HEALTH_ENDPOINT_PATTERN = /^(health(z|-?check)?|(live|ready)z?|status|ping|up)$/;
const PLAIN_WORD_SEGMENT_PATTERN = /^[a-z]{2,14}([-_][a-z]{2,14})?$/;
const KINDS_WITH_URL_TARGET: Kind[] = ["http", "flow", "websocket"];

/**
 * Returns a short label such as `shop.example.com/checkout`. A URL may contain a secret. The label
 * therefore includes at most one path segment, and that segment must be a plain word.
 */
export function describeUrl(url: string): string {
  const { host, port, segments } = splitTarget(url);
  const segment = segments.find((candidate) => !API_PREFIX_PATTERN.test(candidate)) ?? "";
  const resource = PLAIN_WORD_SEGMENT_PATTERN.test(segment) ? segment : "";
  const hasHostname = !IP_OR_LOCALHOST_PATTERN.test(host);
  if (!hasHostname && resource && !HEALTH_ENDPOINT_PATTERN.test(resource)) return resource;

  const server = hasHostname || !port ? host : `${host}:${port}`;
  return resource ? `${server}/${resource}` : server;
}

/**
 * Returns a label such as `example.com ping`. If the target isn't a URL, the label includes the
 * check type. Different checks of the same host then get different names.
 */
function describeTarget(kind: Kind, target: string): string {
  if (kind === "heartbeat" || KINDS_WITH_URL_TARGET.includes(kind)) return describeUrl(target);

  const { host, port } = splitTarget(target);
  if (!host) return "";
  if (kind === "tcp" || kind === "udp") return `${host} ${kind} ${port}`;
  return `${host} ${kind === "icmp" ? "ping" : kind}`;
}

export const suggestedName = ({ title, kind = "http", target = "" }: MonitorDraft): string =>
  toMonitorName(title ?? "") || toMonitorName(describeTarget(kind, target));

/** Appends -2, -3 and so on until the name is not in `existingNames`. */
export function uniqueName(baseName: string, existingNames: ReadonlySet<string>): string {
  let name = baseName;
  for (let suffix = 2; existingNames.has(name); suffix += 1) {
    name = `${baseName.slice(0, MAX_NAME_LENGTH - `-${suffix}`.length).replace(/-$/, "")}-${suffix}`;
  }
  return name;
}

const looksLikeJson = (body: unknown): boolean =>
  typeof body === "string" && /^\s*(\[|\{(?!\{))/.test(body);

/**
 * Sets the request body. Adds a JSON `Content-Type` header when the body becomes JSON, and removes
 * the header when the body stops being JSON. Any other `Content-Type` is left unchanged.
 */
export function withBody(spec: FormValues, body: unknown): FormValues {
  const updatedSpec = withValue(spec, "http.body", body);
  if (looksLikeJson(body) === looksLikeJson(valueAt(spec, "http.body"))) return updatedSpec;

  const [name, contentType] = Object.entries(valueAt(spec, "http.headers") ?? {}).find(
    ([name]) => name.toLowerCase() === "content-type",
  ) ?? ["Content-Type", JSON_CONTENT_TYPE];

  return contentType === JSON_CONTENT_TYPE
    ? withValue(updatedSpec, `http.headers.${name}`, looksLikeJson(body) ? contentType : undefined)
    : updatedSpec;
}
