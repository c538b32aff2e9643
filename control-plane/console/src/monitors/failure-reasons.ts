// Display labels for the API's failure reason codes.

/** Each code has a label, and optionally a shorter label for table cells. */
const REASON_LABELS: Record<string, readonly [string, string?]> = {
  status: ["unexpected HTTP status", "unexpected status"],
  body: ["body mismatch"],
  header: ["header mismatch"],
  response: ["unexpected response"],
  assertion: ["assertion failed"],
  schema: ["schema mismatch"],
  latency: ["slow response"],
  failure_rate: ["intermittent failures"],
  some_addresses: ["some IP addresses are failing", "some IPs failing"],
  silent: ["no agent online"],
  unassigned: ["no agent"],
  pending: ["first check pending"],
  missed: ["checks missed"],
  certificate_days: ["certificate expires soon"],
  chain_days: ["chain expires soon"],
  certificate_differs: ["certificate differs by region", "certificate differs"],
  answers_differ: ["DNS answers differ by region", "DNS differs"],
  body_differs: ["response differs by region", "response differs"],
  http_version_differs: ["HTTP version differs by region", "version differs"],
  dns_nxdomain: ["hostname not found"],
  dns_no_address: ["no IP address"],
  dns_servfail: ["DNS SERVFAIL"],
  dns_rcode: ["unexpected DNS response code", "DNS error"],
  dns_answer: ["unexpected DNS answer", "DNS mismatch"],
  connect_refused: ["connection refused"],
  connect_reset: ["connection reset"],
  connect_unreachable: ["host unreachable"],
  timeout_resolve: ["DNS timed out"],
  timeout_connect: ["connection timed out"],
  timeout_tls: ["TLS timed out"],
  timeout_processing: ["response timed out"],
  timeout_transfer: ["transfer timed out"],
  tls_expired: ["certificate expired"],
  tls_not_yet_valid: ["certificate not yet valid"],
  tls_wrong_host: ["certificate hostname mismatch", "hostname mismatch"],
  tls_unknown_issuer: ["untrusted certificate"],
  tls_incomplete_chain: ["chain incomplete"],
  tls_revoked: ["certificate revoked"],
  http_headers_too_large: ["headers too large"],
  http_challenge: ["firewall challenge"],
  unsupported_tls: ["TLS algorithms not supported", "TLS not supported"],
  domain_ends: ["domain expires soon"],
  domain_not_registered: ["domain not registered", "not registered"],
  ntp_unsynchronised: ["clock not synchronised"],
  policy_address: ["address not allowed"],
  unsupported_kind: ["check type not supported", "type not supported"],
  unsupported_spec: ["option not supported"],
  unsupported_permission: ["permission denied"],
  unsupported_family: ["IP version not supported"],
};

const ACRONYM_PATTERN = /\b(dns|tls|starttls|http|icmp|ttl|ntp|smtp|imap|ssh|udp)\b/g;

/** For example, `connect_refused` becomes "connection refused". */
export const reasonLabel = (code: string | null | undefined): string =>
  code
    ? (REASON_LABELS[code]?.[0] ??
      code.replaceAll("_", " ").replace(ACRONYM_PATTERN, (acronym) => acronym.toUpperCase()))
    : "";

export const shortReasonLabel = (code: string | null | undefined): string =>
  REASON_LABELS[code ?? ""]?.[1] ?? reasonLabel(code);
