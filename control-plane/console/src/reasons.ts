// Why a check failed or a region has no data, in words.

/** The usual words, and shorter ones if those need more than two lines of a list's cell. */
const REASONS: Record<string, readonly [string, string?]> = {
  status: ["wrong status"],
  body: ["wrong body"],
  header: ["wrong header"],
  response: ["wrong answer"],
  assertion: ["assertion failed"],
  schema: ["schema mismatch"],
  latency: ["too slow"],
  failure_rate: ["some checks fail"],
  some_addresses: ["some addresses fail"],
  silent: ["no agent online"],
  unassigned: ["no agent"],
  pending: ["first check is due"],
  missed: ["checks missed"],
  certificate_days: ["certificate expires soon"],
  chain_days: ["chain expires soon"],
  certificate_differs: ["certificate differs by region", "certificate differs"],
  answers_differ: ["DNS answers differ by region", "answers differ"],
  body_differs: ["answer differs by region", "answer differs"],
  http_version_differs: ["HTTP version differs by region", "version differs"],
  dns_nxdomain: ["name not found"],
  dns_no_address: ["name has no address"],
  dns_servfail: ["DNS server failed"],
  dns_rcode: ["wrong DNS code"],
  dns_answer: ["wrong DNS answer"],
  connect_refused: ["connection refused"],
  connect_reset: ["connection reset"],
  connect_unreachable: ["host unreachable"],
  timeout_resolve: ["DNS timed out"],
  timeout_connect: ["connect timed out"],
  timeout_tls: ["TLS timed out"],
  timeout_processing: ["answer timed out"],
  timeout_transfer: ["transfer timed out"],
  tls_expired: ["certificate expired"],
  tls_not_yet_valid: ["certificate not yet valid"],
  tls_wrong_host: ["certificate of another host", "wrong certificate"],
  tls_unknown_issuer: ["unknown issuer"],
  tls_incomplete_chain: ["chain incomplete"],
  tls_revoked: ["certificate revoked"],
  http_headers_too_large: ["headers too large"],
  domain_ends: ["domain expires soon"],
  domain_not_registered: ["domain not registered", "not registered"],
  ntp_unsynchronised: ["clock not synchronised"],
  policy_address: ["address not allowed"],
  unsupported_kind: ["kind not supported"],
  unsupported_spec: ["option not supported"],
  unsupported_permission: ["no permission"],
  unsupported_family: ["IP version not supported"],
};

const ACRONYMS = /\b(dns|tls|starttls|http|icmp|ttl|ntp|smtp|imap|ssh|udp)\b/g;

/** `connect_refused` as people say it. */
export const reason = (word: string | null | undefined): string =>
  word ? (REASONS[word]?.[0] ?? word.replaceAll("_", " ").replace(ACRONYMS, (letters) => letters.toUpperCase())) : "";

export const briefReason = (word: string | null | undefined): string => REASONS[word ?? ""]?.[1] ?? reason(word);
