// How a check reaches its target: addresses, proxy and TLS.
import { familyValues, tlsVersionValues } from "../../api/types";
import { type Option, type Spec, choicesOf, only, valueAt, withValue } from "../field";
import { CHECKED, OVER_HTTP, OVER_TLS } from "./kinds";

function speaksTls({ kind = "http", tcp, tls, dns, login, grpc }: Spec): boolean {
  if (kind === "tcp") return Boolean(tcp?.tls || tls?.starttls || tcp?.steps?.includes("starttls"));
  if (kind === "dns") return !["udp", "tcp"].includes(dns?.transport ?? "udp");
  if (kind === "grpc") return Boolean(grpc?.tls);
  return kind === "tls" || OVER_HTTP.includes(kind) || (login?.security ?? "none") !== "none";
}

export const withTls = (options: Option[]): Option[] =>
  only(OVER_TLS, options).map((option) => ({ ...option, when: speaksTls }));

export const TLS: Option[] = withTls([
  {
    // Both fields mean the same. Older agents know only `http.verify` for the kind http.
    at: "tls.verify",
    also: ["http.verify"],
    label: "Verify the TLS certificate",
    as: "yes",
    usual: true,
    get: (spec) => valueAt(spec, "tls.verify") !== false && valueAt(spec, "http.verify") !== false,
    set: (spec, verify) =>
      verify === false
        ? withValue(spec, spec.kind === "http" ? "http.verify" : "tls.verify", false)
        : withValue(withValue(spec, "tls.verify", undefined), "http.verify", undefined),
  },
  {
    at: "tls.min_version",
    label: "Minimum TLS version",
    as: "choice",
    choices: choicesOf(tlsVersionValues),
    usual: "1.2",
  },
  { at: "tls.server_name", label: "Server name (SNI)", example: "www.example.com" },
  {
    at: "tls.alpn",
    label: "ALPN protocols",
    kinds: ["tls", "tcp"],
    as: "list",
    example: ["h2", "http/1.1"],
  },
  {
    at: "tls.pins",
    label: "Pinned certificate fingerprint",
    as: "rows",
    hint: "The certificate's SHA-256 fingerprint (64 hex digits).",
  },
  {
    at: "tls.ca",
    label: "Custom CA certificates (PEM)",
    hint: "Only these certificate authorities will be trusted.",
    as: "pem",
  },
  { at: "tls.certificate", label: "Client certificate for mTLS (PEM)", as: "pem" },
  { at: "tls.key", label: "Client private key (PEM)", as: "key" },
]);

export const NETWORK: Option[] = only(CHECKED, [
  {
    at: "network.family",
    label: "IP version",
    as: "choice",
    choices: choicesOf(familyValues, { ipv4: "IPv4", ipv6: "IPv6" }),
    usual: "any",
  },
  {
    at: "network.addresses",
    label: "IP addresses (skip DNS lookup)",
    as: "list",
    example: ["192.0.2.7"],
  },
  {
    at: "network.each_address",
    label: "Check every IP address",
    kinds: CHECKED.filter((kind) => kind !== "domain"),
    as: "yes",
  },
  {
    at: "http.proxy",
    label: "Proxy",
    kinds: OVER_HTTP,
    example: "http://proxy.example.com:3128",
    isWide: true,
  },
]);
