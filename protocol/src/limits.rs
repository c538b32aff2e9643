//! Limits that the control plane, its API and the agents must agree on.

use std::time::Duration;

/// Maximum size of a link frame, excluding its four-byte length prefix.
pub const FRAME_BYTES: usize = 1024 * 1024;
/// Maximum number of rows in a result batch. A row is typically 80 bytes and at most about 3 KiB.
pub const BATCH_ROWS: usize = 2_000;
/// Maximum encoded size of a result batch. On reaching it, the batch is sealed and a new one is
/// started.
pub const BATCH_BYTES: usize = 768 * 1024;
/// Maximum encoded size of one part of an assignment set.
pub const SET_PART_BYTES: usize = 512 * 1024;
/// Maximum number of parts in an assignment set (128 MiB in total).
pub const SET_PARTS: usize = 256;
/// Maximum number of capabilities in a `Hello` message.
pub const CAPABILITIES: usize = 64;
/// Maximum length of a host name, version or capability on the wire.
pub const SHORT_TEXT_BYTES: usize = 255;

/// Delay between issuing an assignment set and its first slot, which gives the set time to reach
/// the agent. The previous agent keeps checking in the meantime.
///
/// Monitors with short intervals use a shorter delay, because they would otherwise miss several
/// slots.
pub const SET_LEAD: Duration = Duration::from_secs(2);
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
/// An agent's results are only complete up to its slowest running check, so this must stay well
/// below the 90 s after which a region is considered to have no data.
pub const TIMEOUT_MAX: Duration = Duration::from_secs(60);
/// Time allowed beyond a check's timeout for fetching tokens and running clean-up steps.
pub const EXTRA_TIME: Duration = Duration::from_secs(10);
/// Minimum delay before a flow step is repeated.
pub const REPEAT_MIN: Duration = Duration::from_millis(100);
/// Maximum length of a monitor or channel name.
pub const NAME_BYTES: usize = 63;
/// Maximum length of a monitor's title.
pub const TITLE_CHARS: usize = 120;
/// Maximum length of a target (a URL, `host:port` or domain name).
pub const TARGET_BYTES: usize = 2_048;
/// Maximum number of regions per monitor.
pub const REGIONS: usize = 64;
/// Maximum number of IP addresses that a monitor can specify for its target.
pub const ADDRESSES: usize = 16;
/// Maximum number of redirects followed by a check.
pub const REDIRECTS: u8 = 10;
/// Maximum number of headers per monitor.
pub const HEADERS: usize = 64;
/// Maximum combined size of a monitor's headers.
pub const HEADER_BYTES: usize = 16 * 1024;
/// Maximum size of a monitor's request body.
pub const REQUEST_BODY_BYTES: usize = 64 * 1024;
/// Maximum length of a monitor's user name, password or token.
pub const CREDENTIAL_BYTES: usize = 4 * 1024;
/// Maximum length of a proxy user name or password (RFC 1929).
pub const PROXY_CREDENTIAL_BYTES: usize = 255;
/// Number of response body bytes read by default. Longer bodies are truncated.
pub const RESPONSE_BODY_BYTES: usize = 1024 * 1024;
/// Maximum value of `http.body_limit`.
pub const LARGE_BODY_BYTES: usize = 16 * 1024 * 1024;
/// Multiplier applied to the JSON value and evaluation step limits when a monitor raises
/// `http.body_limit`.
pub const LARGE_BODY_FACTOR: u64 = 10;
/// Maximum length of a regular expression or substring in `expect`.
pub const PATTERN_BYTES: usize = 1_024;
/// Maximum number of regular expressions per monitor.
pub const PATTERNS: usize = 64;
/// Maximum combined source length of a monitor's regular expressions.
pub const PATTERNS_BYTES: usize = 4 * 1024;
/// Maximum combined compiled size of a monitor's regular expressions. Each expression is kept in
/// three forms.
pub const PATTERNS_COMPILED_BYTES: usize = 1024 * 1024;
/// Maximum size of the response sample stored with a failed result.
pub const SAMPLE_BYTES: usize = 1_024;
/// Maximum size of a body preview, chosen so that the previews of all steps in a flow fit in one
/// frame.
pub const PREVIEW_BYTES: usize = 32 * 1024;
/// Maximum number of response headers stored with a failed result.
pub const ANSWER_HEADERS: usize = 32;
/// Maximum combined size of the response header names and values stored with a failed result.
pub const ANSWER_HEADERS_BYTES: usize = 2 * 1024;
/// Maximum length of a result's message.
pub const MESSAGE_BYTES: usize = 512;
/// Maximum number of labels per monitor. Also limits the channels that a monitor notifies.
pub const LABELS: usize = 32;
/// Maximum value of `fail_after` and `recover_after`.
pub const STREAK_MAX: u32 = 100;
/// Maximum number of monitors that a monitor can depend on.
pub const PARENTS: usize = 16;
/// Maximum value of `flap.changes`, the number of times an incident must open or resolve to be
/// considered flapping.
pub const FLAP_CHANGES: u32 = 32;
/// Minimum window for flap detection.
pub const FLAP_WITHIN_MIN: Duration = Duration::from_secs(60);
/// Delay between confirmation checks in a round. It is measured from the previous check's response,
/// or from its start if there was no response.
pub const BURST_SPACING: Duration = Duration::from_secs(1);
/// Maximum lifetime of a request for confirmation checks. Later results would be useless, because
/// results more than ten minutes old do not affect incidents.
pub const BURST_LIFE: Duration = Duration::from_secs(600);
/// Maximum number of hops in a traceroute.
pub const TRACE_HOPS: u8 = 30;
/// Time to wait for traceroute replies. Notifications wait 5 s for related failures, so the
/// traceroute finishes in time to be included.
pub const TRACE_WAIT: Duration = Duration::from_secs(2);
/// Maximum number of expected status ranges.
pub const STATUS_RANGES: usize = 32;
/// Maximum number of DNS answers stored with a result.
pub const DETAIL_ANSWERS: usize = 32;
/// Maximum length of a string in a result's details.
pub const DETAIL_TEXT_BYTES: usize = 255;
/// Maximum encoded size of a result's details.
pub const DETAILS_BYTES: usize = 16 * 1024;
/// Maximum size of a result's failure details, encoded as JSON.
pub const FAILURE_DETAILS_BYTES: usize = 2 * 1024;
/// Maximum number of ICMP echo requests per check.
pub const PACKETS: u8 = 100;
/// Minimum delay between ICMP echo requests.
pub const SPACING_MIN: Duration = Duration::from_millis(10);
/// Maximum delay between ICMP echo requests.
pub const SPACING_MAX: Duration = Duration::from_secs(10);
/// Minimum ICMP echo payload in bytes, which is enough to distinguish requests.
pub const PAYLOAD_MIN: u16 = 16;
/// Maximum ICMP echo payload in bytes, which still fits in an Ethernet frame.
pub const PAYLOAD_MAX: u16 = 1_472;
/// Maximum number of assertions per monitor.
pub const ASSERTIONS: usize = 16;
/// Maximum source length of an assertion.
pub const ASSERTION_BYTES: usize = 1_024;
/// Maximum number of nodes (names, values, operators and calls) in an assertion.
pub const ASSERTION_NODES: usize = 256;
/// Maximum depth of an assertion's syntax tree. Each operator in a chain such as `a + b + c` adds a
/// level.
pub const ASSERTION_DEPTH: usize = 48;
/// Maximum nesting of brackets and conditionals in an assertion's source.
pub const ASSERTION_NESTING: u16 = 32;
/// Maximum nesting of loops such as `all`, `exists` and `map`.
pub const ASSERTION_LOOPS: usize = 2;
/// Evaluation step budget per response, shared by all of a monitor's assertions. The slowest
/// expressions measured exhaust it in 40 ms of CPU time.
pub const ASSERTION_STEPS: u64 = 500_000;
/// Stack size for the assertion parser. Unoptimised builds need up to 200 KiB per level of
/// [`MAX_ASSERTION_NESTING`].
pub const ASSERTION_STACK_BYTES: usize = 32 * 1024 * 1024;
/// Maximum number of values in a JSON body that assertions can read.
pub const JSON_VALUES: usize = 100_000;
/// Maximum size of a schema as compact JSON. Large public APIs need up to 18 KB per operation.
pub const SCHEMA_BYTES: usize = 64 * 1024;
/// Schema validation step budget per response. Applying one subschema to one value costs about
/// three steps.
pub const SCHEMA_STEPS: u64 = 1_000_000;
/// Maximum nesting of subschemas when validating a response.
pub const SCHEMA_DEPTH: usize = 256;
/// Maximum number of custom measurements per monitor.
pub const MEASUREMENTS: usize = 8;
/// Maximum number of DNS response codes, answers or authority records that a monitor can expect.
pub const DNS_EXPECTED: usize = 32;
/// Maximum length of an expected DNS record's data.
pub const DNS_DATA_BYTES: usize = 4_096;
/// Maximum TTL of a DNS record in seconds (RFC 2181, section 8).
pub const DNS_TTL_S: u64 = 2_147_483_647;
/// Maximum size of a PEM-encoded certificate bundle or key.
pub const PEM_BYTES: usize = 64 * 1024;
/// Maximum number of certificates in a PEM bundle.
pub const PEM_CERTIFICATES: usize = 64;
/// Maximum number of pinned certificate fingerprints per monitor.
pub const PINS: usize = 8;
/// Maximum length of a host name (RFC 1035, section 2.3.4).
pub const HOST_BYTES: usize = 253;
/// Maximum number of protocols offered through ALPN.
pub const ALPN_PROTOCOLS: usize = 8;
/// Maximum length of an ALPN protocol name (RFC 7301).
pub const ALPN_BYTES: usize = 255;
/// Maximum number of steps in a TCP check.
pub const TCP_STEPS: usize = 16;
/// Maximum number of bytes sent by a single step.
pub const SEND_BYTES: usize = 4 * 1024;
