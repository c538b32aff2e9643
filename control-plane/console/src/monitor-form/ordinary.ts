// Turns what people ordinarily type into what the API takes.
import type { Kind } from "../api/types";
import { type Scope, type Spec, valueAt, withValue } from "./option";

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
    if (kind === "tcp" || kind === "tls") return `${hostname}:${port || (protocol === "http:" && kind === "tcp" ? 80 : 443)}`;
    if (kind === "icmp" || kind === "dns" || kind === "domain") return hostname;
  }
  return kind === "tls" && /^([^:/]+|\[.*\])$/.test(target) ? `${target}:443` : target;
}

const nameFrom = (text: string): string =>
  (text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase().replaceAll("ß", "ss").match(/[a-z0-9]+/g) ?? []).join("-").slice(0, NAME_LENGTH).replace(/-$/, "");

/** From the title, or else from the target's host. The rest of a URL may have a secret. */
export const suggestedName = ({ title, target = "" }: Spec): string =>
  nameFrom(title ?? "") || nameFrom(target.replace(/^\w+:\/\//, "").replace(/[/?#].*/, "").replace(/.*@/, ""));

/** Adds -2, -3 and so on until the name is free. */
export function freeName(wanted: string, taken: ReadonlySet<string>): string {
  let name = wanted;
  for (let number = 2; taken.has(name); number += 1) name = `${wanted.slice(0, NAME_LENGTH - `-${number}`.length).replace(/-$/, "")}-${number}`;
  return name;
}

const isJson = (body: unknown): boolean => typeof body === "string" && /^\s*(\[|\{(?!\{))/.test(body);

/** The header follows when a body becomes JSON, or stops being JSON. A type of your own stays. */
export function withBody(spec: Scope, body: unknown): Scope {
  const next = withValue(spec, "http.body", body);
  if (isJson(body) === isJson(valueAt(spec, "http.body"))) return next;
  const [name, type] = Object.entries(valueAt(spec, "http.headers") ?? {}).find(([name]) => name.toLowerCase() === "content-type") ?? ["Content-Type", JSON_TYPE];
  return type === JSON_TYPE ? withValue(next, `http.headers.${name}`, isJson(body) ? type : undefined) : next;
}
