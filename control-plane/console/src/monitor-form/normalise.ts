// Turns what people ordinarily type into what the API takes.
import type { Kind } from "../api/types";
import { type Scope, type Spec, valueAt, withValue } from "./field";

const NAME_LENGTH = 63;
const JSON_TYPE = "application/json";

/** Adds the secure scheme to a URL without one, unless its port is a usual one for plain HTTP. */
export function withScheme(url: string, plain = "http"): string {
  if (url === "" || /^((https?|wss?):|[a-z][\w+.-]*:\/\/|\{\{)/i.test(url)) return url;
  return `${plain}${/^[^/]*:(80|8080)(\/|$)/.test(url) ? "" : "s"}://${url}`;
}

/** A target that the API accepts stays as it is. */
export function wholeTarget(kind: Kind, target: string): string {
  if (kind === "heartbeat" || target === "") return target;
  if (kind === "http" || kind === "flow") return withScheme(target);
  if (kind === "websocket") return withScheme(target, "ws");
  if (/^https?:\/\//i.test(target) && URL.canParse(target)) {
    const { hostname, port, protocol } = new URL(target);
    if (kind === "tcp" || kind === "tls")
      return `${hostname}:${port || (protocol === "http:" && kind === "tcp" ? 80 : 443)}`;
    if (kind === "icmp" || kind === "dns" || kind === "domain") return hostname;
  }
  return kind === "tls" && /^([^:/]+|\[.*\])$/.test(target) ? `${target}:443` : target;
}

const nameFrom = (text: string): string =>
  (
    text
      .normalize("NFKD")
      .replace(/\p{M}/gu, "")
      .toLowerCase()
      .replaceAll("ß", "ss")
      .match(/[a-z0-9]+/g) ?? []
  )
    .join("-")
    .slice(0, NAME_LENGTH)
    .replace(/-$/, "");

const IP_OR_LOCALHOST = /^([\d.]+|\[.*\]|localhost)$/;
const API_PREFIX = /^(api|v\d+)?$/;
const HEALTH_ENDPOINT = /^(health(z|-?check)?|(live|ready)z?|status|ping|up)$/;
const PLAIN_WORDS = /^[a-z]{2,14}([-_][a-z]{2,14})?$/;
/** A login whose password may contain `/` or `#`. The text after the colon must not be a port. */
const PASTED_LOGIN = /^[^:/?#@[]*:(?!\d*[/?#])[^@]*@/;
const URL_KINDS: Kind[] = ["http", "flow", "websocket"];

/** Splits a URL or `host:port`. Credentials and the query string are dropped. */
export function splitTarget(target: string): { host: string; port: string; segments: string[] } {
  const [authority = "", ...segments] = target
    .trim()
    .replace(/^\w+:\/\//, "")
    .replace(PASTED_LOGIN, "")
    .replace(/[?#].*/, "")
    .split("/");
  const [, host = "", port = ""] = /^(?:.*@)?(?:www\.)?(.*?)(?::(\d+))?$/.exec(authority) ?? [];
  return { host, port, segments };
}

/**
 * Returns a short label such as `shop.example.com/checkout`. It includes at most one path segment, and only
 * if that is a plain word, because the rest of a URL may contain a secret.
 */
export function describeUrl(url: string): string {
  const { host, port, segments } = splitTarget(url);
  const segment = segments.find((candidate) => !API_PREFIX.test(candidate)) ?? "";
  const resource = PLAIN_WORDS.test(segment) ? segment : "";
  const hasHostname = !IP_OR_LOCALHOST.test(host);
  if (!hasHostname && resource && !HEALTH_ENDPOINT.test(resource)) return resource;

  const server = hasHostname || !port ? host : `${host}:${port}`;
  return resource ? `${server}/${resource}` : server;
}

/** Includes the check type, so that several monitors of one host get distinct names. */
function describeTarget(kind: Kind, target: string): string {
  if (kind === "heartbeat" || URL_KINDS.includes(kind)) return describeUrl(target);

  const { host, port } = splitTarget(target);
  if (!host) return "";
  if (kind === "tcp" || kind === "udp") return `${host} ${kind} ${port}`;
  return `${host} ${kind === "icmp" ? "ping" : kind}`;
}

export const suggestedName = ({ title, kind = "http", target = "" }: Spec): string =>
  nameFrom(title ?? "") || nameFrom(describeTarget(kind, target));

/** Adds -2, -3 and so on until the name is free. */
export function freeName(wanted: string, taken: ReadonlySet<string>): string {
  let name = wanted;
  for (let number = 2; taken.has(name); number += 1)
    name = `${wanted.slice(0, NAME_LENGTH - `-${number}`.length).replace(/-$/, "")}-${number}`;
  return name;
}

const isJson = (body: unknown): boolean =>
  typeof body === "string" && /^\s*(\[|\{(?!\{))/.test(body);

/** The header follows when a body becomes JSON, or stops being JSON. A type of your own stays. */
export function withBody(spec: Scope, body: unknown): Scope {
  const next = withValue(spec, "http.body", body);
  if (isJson(body) === isJson(valueAt(spec, "http.body"))) return next;
  const [name, type] = Object.entries(valueAt(spec, "http.headers") ?? {}).find(
    ([name]) => name.toLowerCase() === "content-type",
  ) ?? ["Content-Type", JSON_TYPE];
  return type === JSON_TYPE
    ? withValue(next, `http.headers.${name}`, isJson(body) ? type : undefined)
    : next;
}
