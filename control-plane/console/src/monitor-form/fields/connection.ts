// Network, proxy and TLS fields.
import { familyValues, tlsVersionValues } from "../../api/types";
import {
  type FieldDefinition,
  type MonitorDraft,
  toChoices,
  restrictToKinds,
  valueAt,
  withValue,
} from "../field";
import { PROBE_KINDS, HTTP_KINDS, TLS_KINDS } from "./kinds";

function usesTls({ kind = "http", tcp, tls, dns, login, grpc }: MonitorDraft): boolean {
  if (kind === "tcp") return Boolean(tcp?.tls || tls?.starttls || tcp?.steps?.includes("starttls"));
  if (kind === "dns") return !["udp", "tcp"].includes(dns?.transport ?? "udp");
  if (kind === "grpc") return Boolean(grpc?.tls);
  return kind === "tls" || HTTP_KINDS.includes(kind) || (login?.security ?? "none") !== "none";
}

export const showOnlyWithTls = (fields: FieldDefinition[]): FieldDefinition[] =>
  restrictToKinds(TLS_KINDS, fields).map((field) => ({ ...field, isVisible: usesTls }));

export const TLS_FIELDS: FieldDefinition[] = showOnlyWithTls([
  {
    // `http.verify` has the same effect, and monitors from the CLI or an import may use it.
    path: "tls.verify",
    otherPaths: ["http.verify"],
    label: "Verify the TLS certificate",
    control: "checkbox",
    defaultValue: true,
    get: (spec) => valueAt(spec, "tls.verify") !== false && valueAt(spec, "http.verify") !== false,
    set: (spec, verify) =>
      verify === false
        ? withValue(spec, "tls.verify", false)
        : withValue(withValue(spec, "tls.verify", undefined), "http.verify", undefined),
  },
  {
    path: "tls.min_version",
    label: "Minimum TLS version",
    control: "select",
    choices: toChoices(tlsVersionValues),
    defaultValue: "1.2",
  },
  { path: "tls.server_name", label: "Server name (SNI)", example: "www.example.com" },
  {
    path: "tls.alpn",
    label: "ALPN protocols",
    kinds: ["tls", "tcp"],
    control: "list",
    example: ["h2", "http/1.1"],
  },
  {
    path: "tls.pins",
    label: "Pinned certificate fingerprint",
    control: "rows",
    hint: "The certificate's SHA-256 fingerprint (64 hex digits).",
  },
  {
    path: "tls.ca",
    label: "Custom CA certificates (PEM)",
    hint: "Only these certificate authorities will be trusted.",
    control: "pem",
  },
  { path: "tls.certificate", label: "Client certificate for mTLS (PEM)", control: "pem" },
  { path: "tls.key", label: "Client private key (PEM)", control: "key" },
]);

export const NETWORK_FIELDS: FieldDefinition[] = restrictToKinds(PROBE_KINDS, [
  {
    path: "network.family",
    label: "IP version",
    control: "select",
    choices: toChoices(familyValues, { ipv4: "IPv4", ipv6: "IPv6" }),
    defaultValue: "any",
  },
  {
    path: "network.addresses",
    label: "IP addresses (skip DNS lookup)",
    control: "list",
    example: ["192.0.2.7"],
  },
  {
    path: "network.each_address",
    label: "Check every IP address",
    kinds: PROBE_KINDS.filter((kind) => kind !== "domain"),
    control: "checkbox",
  },
  {
    path: "http.proxy",
    label: "Proxy",
    kinds: HTTP_KINDS,
    example: "http://proxy.example.com:3128",
    isWide: true,
  },
]);
