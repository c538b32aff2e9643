//! Limits that the control plane, its API and the agents must agree on.

use std::time::Duration;

/// Maximum size of a frame between an agent and the control plane, excluding its four-byte length
/// prefix.
pub const MAX_FRAME_BYTES: usize = 1024 * 1024;
/// Maximum number of rows in a result batch. A row is typically 80 bytes and at most about 3 KiB.
pub const MAX_BATCH_ROWS: usize = 2_000;
/// Maximum encoded size of a result batch. On reaching it, the agent finishes the batch and starts
/// a new one.
pub const MAX_BATCH_BYTES: usize = 768 * 1024;
/// Maximum encoded size of each chunk in which an agent's monitor assignments are sent.
pub const MAX_SET_PART_BYTES: usize = 512 * 1024;
/// Maximum number of chunks in which an agent's monitor assignments are sent (128 MiB in total).
pub const MAX_SET_PARTS: usize = 256;
/// Maximum number of capabilities in a `Hello` message.
pub const MAX_CAPABILITIES: usize = 64;
/// Maximum length of a host name, version or capability on the wire.
pub const MAX_SHORT_TEXT_BYTES: usize = 255;

/// Delay between assigning a monitor to an agent and its first scheduled check, which gives the
/// assignment time to reach the agent. The previous agent keeps checking in the meantime.
///
/// Monitors with short intervals use a shorter delay, because they would otherwise miss several
/// checks.
pub const ASSIGNMENT_LEAD_TIME: Duration = Duration::from_secs(2);
/// Minimum check interval.
pub const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// Maximum check interval.
pub const INTERVAL_MAX: Duration = Duration::from_secs(24 * 3600);
/// Maximum interval of a heartbeat monitor.
pub const JOB_INTERVAL_MAX: Duration = Duration::from_secs(366 * 24 * 3600);
/// Minimum check timeout.
pub const TIMEOUT_MIN: Duration = Duration::from_millis(100);
/// Maximum check timeout.
///
/// An agent can't declare its results complete while an earlier check is still running, so this
/// must stay well below the 90 s after which a region is considered to have no data.
pub const TIMEOUT_MAX: Duration = Duration::from_secs(60);
/// Time allowed beyond a check's timeout for fetching tokens and running clean-up steps.
pub const CHECK_GRACE_PERIOD: Duration = Duration::from_secs(10);
/// Minimum delay before a flow step is repeated.
pub const MIN_REPEAT_DELAY: Duration = Duration::from_millis(100);
/// Maximum length of a monitor or channel name.
pub const MAX_NAME_BYTES: usize = 63;
/// Maximum length of a monitor's title.
pub const MAX_TITLE_CHARS: usize = 120;
/// Maximum length of a target (a URL, `host:port` or domain name).
pub const MAX_TARGET_BYTES: usize = 2_048;
/// Maximum number of regions per monitor.
pub const MAX_REGIONS: usize = 64;
/// Maximum number of IP addresses that a monitor can specify for its target.
pub const MAX_ADDRESSES: usize = 16;
/// Maximum number of redirects followed by a check.
pub const MAX_REDIRECTS: u8 = 10;
/// Maximum number of headers per monitor.
pub const MAX_HEADERS: usize = 64;
/// Maximum combined size of a monitor's headers.
pub const MAX_HEADER_BYTES: usize = 16 * 1024;
/// Maximum size of a monitor's request body.
pub const MAX_REQUEST_BODY_BYTES: usize = 64 * 1024;
/// Maximum length of a monitor's user name, password or token.
pub const MAX_CREDENTIAL_BYTES: usize = 4 * 1024;
/// Maximum length of a proxy user name or password (RFC 1929).
pub const MAX_PROXY_CREDENTIAL_BYTES: usize = 255;
/// Number of response body bytes read by default. Longer bodies are truncated.
pub const DEFAULT_BODY_LIMIT: usize = 1024 * 1024;
/// Maximum value of `http.body_limit`.
pub const MAX_BODY_LIMIT: usize = 16 * 1024 * 1024;
/// Multiplier applied to the JSON value and evaluation step limits when a monitor raises
/// `http.body_limit`.
pub const LARGE_BODY_FACTOR: u64 = 10;
/// Maximum length of a regular expression or substring in `expect`.
pub const MAX_PATTERN_BYTES: usize = 1_024;
/// Maximum number of regular expressions per monitor.
pub const MAX_PATTERNS: usize = 64;
/// Maximum combined source length of a monitor's regular expressions.
pub const MAX_TOTAL_PATTERN_BYTES: usize = 4 * 1024;
/// Maximum combined compiled size of a monitor's regular expressions. Each expression is compiled
/// into three representations.
pub const MAX_TOTAL_COMPILED_PATTERN_BYTES: usize = 1024 * 1024;
/// Maximum size of the response sample stored with a failed result.
pub const MAX_SAMPLE_BYTES: usize = 1_024;
/// Maximum size of a body preview, chosen so that the previews of all steps in a flow fit in one
/// frame.
pub const MAX_PREVIEW_BYTES: usize = 32 * 1024;
/// Maximum number of backend and version headers stored with a result that didn't fail.
pub const MAX_IDENTITY_HEADERS: usize = 6;
/// Maximum number of response headers stored with a failed result.
pub const MAX_STORED_HEADERS: usize = 32;
/// Maximum combined size of the response header names and values stored with a failed result.
pub const MAX_STORED_HEADER_BYTES: usize = 2 * 1024;
/// Maximum length of a result's message.
pub const MAX_MESSAGE_BYTES: usize = 512;
/// Maximum number of labels per monitor. Also limits the channels that a monitor notifies.
pub const MAX_LABELS: usize = 32;
/// Maximum value of `fail_after` and `recover_after`.
pub const STREAK_MAX: u32 = 100;
/// Maximum number of monitors that a monitor can depend on.
pub const MAX_DEPENDENCIES: usize = 16;
/// Maximum value of `flap.changes`, the number of times an incident must open or resolve to be
/// considered flapping.
pub const MAX_FLAP_CHANGES: u32 = 32;
/// Minimum window for flap detection.
pub const MIN_FLAP_WINDOW: Duration = Duration::from_secs(60);
/// Delay between the extra checks that confirm a failure. It is measured from the previous check's
/// response, or from its start if there was no response.
pub const CONFIRMATION_SPACING: Duration = Duration::from_secs(1);
/// Maximum lifetime of a request for confirmation checks. Later results would be useless, because
/// results more than ten minutes old do not affect incidents.
pub const MAX_CONFIRMATION_TTL: Duration = Duration::from_secs(600);
/// Maximum number of hops in a traceroute.
pub const MAX_TRACE_HOPS: u8 = 30;
/// Time to wait for traceroute replies. Notifications wait 5 s for related failures, so the
/// traceroute finishes in time to be included.
pub const TRACEROUTE_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of expected status ranges.
pub const MAX_STATUS_RANGES: usize = 32;
/// Maximum number of DNS answers stored with a result.
pub const MAX_STORED_DNS_ANSWERS: usize = 32;
/// Maximum number of further hosts whose certificate expiry is stored with a result.
pub const MAX_OTHER_TLS_HOSTS: usize = 16;
/// Maximum length of a string in a result's details.
pub const MAX_DETAIL_TEXT_BYTES: usize = 255;
/// Maximum encoded size of a result's details.
pub const MAX_DETAILS_BYTES: usize = 16 * 1024;
/// Maximum size of a result's failure details, encoded as JSON.
pub const FAILURE_DETAILS_BYTES: usize = 2 * 1024;
/// Maximum number of ICMP echo requests per check.
pub const MAX_PACKETS: u8 = 100;
/// Minimum delay between ICMP echo requests.
pub const SPACING_MIN: Duration = Duration::from_millis(10);
/// Maximum delay between ICMP echo requests.
pub const SPACING_MAX: Duration = Duration::from_secs(10);
/// Minimum ICMP echo payload in bytes, which is enough to distinguish requests.
pub const PAYLOAD_MIN: u16 = 16;
/// Maximum ICMP echo payload in bytes, which still fits in an Ethernet frame.
pub const PAYLOAD_MAX: u16 = 1_472;
/// Maximum number of assertions per monitor.
pub const MAX_ASSERTIONS: usize = 16;
/// Maximum source length of an assertion.
pub const MAX_ASSERTION_BYTES: usize = 1_024;
/// Maximum number of nodes (names, values, operators and calls) in an assertion.
pub const MAX_ASSERTION_NODES: usize = 256;
/// Maximum depth of an assertion's syntax tree. Each operator in a chain such as `a + b + c` adds a
/// level.
pub const MAX_ASSERTION_DEPTH: usize = 48;
/// Maximum nesting of loops such as `all`, `exists` and `map`.
pub const MAX_ASSERTION_LOOPS: usize = 2;
/// Evaluation step budget per response, shared by all of a monitor's assertions. The slowest
/// expressions measured exhaust it in 40 ms of CPU time.
pub const MAX_ASSERTION_STEPS: u64 = 500_000;
/// Stack size for the assertion parser. Unoptimised builds need up to 200 KiB per level of
/// [`MAX_ASSERTION_DEPTH`].
pub const ASSERTION_STACK_BYTES: usize = 32 * 1024 * 1024;
/// Maximum number of values in a JSON body that assertions can read.
pub const MAX_JSON_VALUES: usize = 100_000;
/// Maximum size of a schema as compact JSON. Large public APIs need up to 18 KB per operation.
pub const MAX_SCHEMA_BYTES: usize = 64 * 1024;
/// Schema validation step budget per response. Applying one subschema to one value costs about
/// three steps.
pub const MAX_SCHEMA_STEPS: u64 = 1_000_000;
/// Maximum nesting of subschemas when validating a response.
pub const MAX_SCHEMA_DEPTH: usize = 256;
/// Maximum number of custom measurements per monitor.
pub const MAX_MEASUREMENTS: usize = 8;
/// Maximum number of DNS response codes, answers or authority records that a monitor can expect.
pub const MAX_DNS_EXPECTATIONS: usize = 32;
/// Maximum length of an expected DNS record's data.
pub const MAX_DNS_DATA_BYTES: usize = 4_096;
/// Maximum TTL of a DNS record in seconds (RFC 2181, section 8).
pub const MAX_DNS_TTL_SECS: u64 = 2_147_483_647;
/// Maximum size of a PEM-encoded certificate bundle or key.
pub const MAX_PEM_BYTES: usize = 64 * 1024;
/// Maximum number of certificates in a PEM bundle.
pub const MAX_PEM_CERTIFICATES: usize = 64;
/// Maximum number of pinned certificate fingerprints per monitor.
pub const MAX_PINS: usize = 8;
/// Maximum length of a host name (RFC 1035, section 2.3.4).
pub const MAX_HOST_BYTES: usize = 253;
/// Maximum number of protocols offered through ALPN.
pub const MAX_ALPN_PROTOCOLS: usize = 8;
/// Maximum length of an ALPN protocol name (RFC 7301).
pub const MAX_ALPN_BYTES: usize = 255;
/// Maximum number of steps in a TCP check.
pub const MAX_TCP_STEPS: usize = 16;
/// Maximum number of bytes sent by a single step.
pub const MAX_SEND_BYTES: usize = 4 * 1024;
