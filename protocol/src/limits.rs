//! Limits that both ends of the link, or the API and an agent, must agree on.

use std::time::Duration;

/// A frame on the link, without the four bytes of its length.
pub const FRAME_BYTES: usize = 1024 * 1024;
/// Rows of one result batch; a row is at most about 3 KiB, and most are 80 bytes.
pub const BATCH_ROWS: usize = 2_000;
/// Encoded bytes of one result batch. A batch that reaches them is sealed, and the next one begins.
pub const BATCH_BYTES: usize = 768 * 1024;
/// Encoded bytes of one part of an assignment set.
pub const SET_PART_BYTES: usize = 512 * 1024;
/// Parts of one assignment set (128 MiB of assignments).
pub const SET_PARTS: usize = 256;
/// Capabilities in a Hello.
pub const CAPABILITIES: usize = 64;
/// A host name, version or capability on the wire.
pub const SHORT_TEXT_BYTES: usize = 255;

/// The time from the issue of an assignment set to its first due slot, in which the set reaches the
/// agent. It is shorter for short intervals, which would lose several slots. Until then the
/// previous agent keeps its slots.
pub const SET_LEAD: Duration = Duration::from_secs(2);
/// The shortest and longest interval of a monitor.
pub const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// See [`INTERVAL_MIN`].
pub const INTERVAL_MAX: Duration = Duration::from_secs(24 * 3600);
/// The longest interval of a job.
pub const JOB_INTERVAL_MAX: Duration = Duration::from_secs(366 * 24 * 3600);
/// The shortest timeout of a monitor.
pub const TIMEOUT_MIN: Duration = Duration::from_millis(100);
/// The longest timeout. An agent's report is complete only up to its slowest check, so a timeout
/// stays well below the 90 s after which a region has no data.
pub const TIMEOUT_MAX: Duration = Duration::from_secs(60);
/// How long a check may wait for tokens and clean up, besides its timeout.
pub const EXTRA_TIME: Duration = Duration::from_secs(10);
/// The shortest pause before a step of a flow is repeated.
pub const REPEAT_MIN: Duration = Duration::from_millis(100);
/// A monitor's or channel's name.
pub const NAME_BYTES: usize = 63;
/// Characters of a monitor's title.
pub const TITLE_CHARS: usize = 120;
/// A target: URL, host:port or name.
pub const TARGET_BYTES: usize = 2_048;
/// Regions one monitor may name.
pub const REGIONS: usize = 64;
/// Addresses that a monitor may name for its target.
pub const ADDRESSES: usize = 16;
/// Redirects one check may follow.
pub const REDIRECTS: u8 = 10;
/// Headers a monitor may set, and the bytes of all of them together.
pub const HEADERS: usize = 64;
/// See [`HEADERS`].
pub const HEADER_BYTES: usize = 16 * 1024;
/// A request body a monitor may send.
pub const REQUEST_BODY_BYTES: usize = 64 * 1024;
/// User, password or token that a monitor may send.
pub const CREDENTIAL_BYTES: usize = 4 * 1024;
/// User and password for a proxy each (RFC 1929).
pub const PROXY_CREDENTIAL_BYTES: usize = 255;
/// Bytes of an answer's body that are read by default. The rest is cut off.
pub const RESPONSE_BODY_BYTES: usize = 1024 * 1024;
/// The highest `http.body_limit`.
pub const LARGE_BODY_BYTES: usize = 16 * 1024 * 1024;
/// A monitor that raises `http.body_limit` gets this many times the JSON values and the steps.
pub const LARGE_BODY_FACTOR: u64 = 10;
/// Source text of a regular expression or substring in `expect`.
pub const PATTERN_BYTES: usize = 1_024;
/// Regular expressions of one monitor.
pub const PATTERNS: usize = 64;
/// Source text of all regular expressions of one monitor.
pub const PATTERNS_BYTES: usize = 4 * 1024;
/// Compiled size of all regular expressions of one monitor. Each is held in three forms.
pub const PATTERNS_COMPILED_BYTES: usize = 1024 * 1024;
/// The sample of an answer that a failed result contains.
pub const SAMPLE_BYTES: usize = 1_024;
/// Bytes of a body in a preview. Those of all steps of a flow fit into one frame.
pub const PREVIEW_BYTES: usize = 32 * 1024;
/// The headers of an answer that a failed result contains.
pub const ANSWER_HEADERS: usize = 32;
/// Names and values of all those headers.
pub const ANSWER_HEADERS_BYTES: usize = 2 * 1024;
/// The message of a result.
pub const MESSAGE_BYTES: usize = 512;
/// Labels of a monitor, channels that it notifies, and monitors that it depends on.
pub const LABELS: usize = 32;
/// Streak thresholds (`fail_after`, `recover_after`).
pub const STREAK_MAX: u32 = 100;
/// Monitors that one monitor can depend on.
pub const PARENTS: usize = 16;
/// The largest `flap.changes`: openings and resolutions after which an incident is flapping.
pub const FLAP_CHANGES: u32 = 32;
/// The shortest time over which flapping is judged.
pub const FLAP_WITHIN_MIN: Duration = Duration::from_secs(60);
/// The time from one answer of a round of confirmation checks to the next check. If a check gets no
/// answer, it counts from the start of that check.
pub const BURST_SPACING: Duration = Duration::from_secs(1);
/// The longest life of an order for confirmation checks. Results older than ten minutes change no
/// incident, so a later answer is useless.
pub const BURST_LIFE: Duration = Duration::from_secs(600);
/// Hops of a route trace.
pub const TRACE_HOPS: u8 = 30;
/// How long a trace waits for its hops. Notifications wait 5 s for related failures, so they have it.
pub const TRACE_WAIT: Duration = Duration::from_secs(2);
/// Ranges in a list of expected statuses.
pub const STATUS_RANGES: usize = 32;
/// Answers of a name server that a result stores.
pub const DETAIL_ANSWERS: usize = 32;
/// Text in a detail of a result.
pub const DETAIL_TEXT_BYTES: usize = 255;
/// Encoded details of one result.
pub const DETAILS_BYTES: usize = 16 * 1024;
/// Maximum size of a result's failure details, encoded as JSON.
pub const FAILURE_DETAILS_BYTES: usize = 2 * 1024;
/// Echo requests of one check.
pub const PACKETS: u8 = 100;
/// The shortest and longest time from one echo request to the next.
pub const SPACING_MIN: Duration = Duration::from_millis(10);
/// See [`SPACING_MIN`].
pub const SPACING_MAX: Duration = Duration::from_secs(10);
/// Bytes of payload of an echo request. The smallest payload still tells requests apart, and the
/// largest fits into an Ethernet frame.
pub const PAYLOAD_MIN: u16 = 16;
/// See [`PAYLOAD_MIN`].
pub const PAYLOAD_MAX: u16 = 1_472;
/// Assertions of one monitor.
pub const ASSERTIONS: usize = 16;
/// Source text of one assertion.
pub const ASSERTION_BYTES: usize = 1_024;
/// Parts of one assertion: names, values, operators, calls.
pub const ASSERTION_NODES: usize = 256;
/// Nesting of an assertion's parts. Terms of a chain such as `a + b + c` count as nested.
pub const ASSERTION_DEPTH: usize = 48;
/// Nested brackets, and nested choices, in an assertion's source.
pub const ASSERTION_NESTING: u16 = 32;
/// Nested `all`, `exists`, `map` and similar calls.
pub const ASSERTION_LOOPS: usize = 2;
/// Steps that all assertions of a monitor may take on one answer. The slowest measured expressions
/// need 40 ms of one core for them.
pub const ASSERTION_STEPS: u64 = 500_000;
/// The stack of an assertion's parser. A build without optimisation needs up to 200 KiB for each
/// level of [`ASSERTION_NESTING`].
pub const ASSERTION_STACK_BYTES: usize = 32 * 1024 * 1024;
/// Values of a JSON body that assertions can read.
pub const JSON_VALUES: usize = 100_000;
/// A schema as JSON without spaces. Large public APIs need up to 18 KB for one operation.
pub const SCHEMA_BYTES: usize = 64 * 1024;
/// Steps of a schema for one answer: about three for each value and subschema.
pub const SCHEMA_STEPS: u64 = 1_000_000;
/// Nested subschemas that apply to one answer.
pub const SCHEMA_DEPTH: usize = 256;
/// Numbers that one monitor measures.
pub const MEASUREMENTS: usize = 8;
/// Response codes, answers or authority records that a monitor may expect.
pub const DNS_EXPECTED: usize = 32;
/// Text of one record that a monitor may expect.
pub const DNS_DATA_BYTES: usize = 4_096;
/// The longest time to live of a record, seconds (RFC 2181, section 8).
pub const DNS_TTL_S: u64 = 2_147_483_647;
/// Certificates or a key in PEM form.
pub const PEM_BYTES: usize = 64 * 1024;
/// Certificates in one such text.
pub const PEM_CERTIFICATES: usize = 64;
/// Pinned fingerprints of one monitor.
pub const PINS: usize = 8;
/// A host name (RFC 1035, section 2.3.4).
pub const HOST_BYTES: usize = 253;
/// Protocols offered in ALPN, and the bytes of one (RFC 7301).
pub const ALPN_PROTOCOLS: usize = 8;
/// See [`ALPN_PROTOCOLS`].
pub const ALPN_BYTES: usize = 255;
/// Steps of a dialogue over TCP.
pub const TCP_STEPS: usize = 16;
/// Bytes that one step sends.
pub const SEND_BYTES: usize = 4 * 1024;
