//! Rate, size and memory limits for API requests.

use std::time::Duration;

const MIB: usize = 1024 * 1024;

/// The burst allowance: a client may send this much time's worth of requests at once.
pub const RATE_BURST: Duration = Duration::from_secs(10);
/// Maximum number of tokens, and separately of IP addresses, that the rate limiter tracks.
pub const RATE_CLIENTS: usize = 65_536;
/// How long the rate limiter caches a token's identity.
pub const RATE_TOKEN_KNOWN: Duration = Duration::from_secs(60);
/// Total memory budget for in-flight requests, in bytes.
pub const REQUESTS_MEMORY: usize = 192 * MIB;
/// The portion of the request memory budget that one organisation may use.
pub const ORGANISATION_MEMORY: usize = 96 * MIB;
/// The portion of the request memory budget shared by all unauthenticated requests.
pub const ANONYMOUS_MEMORY: usize = 16 * MIB;
/// Requests that need at most this many bytes are exempt from the memory budget.
pub const SMALL_REQUEST_MEMORY: usize = 64 * 1024;
/// Maximum number of values in a JSON document. The largest possible status page has about 11,000.
pub const JSON_VALUES: usize = 20_000;
/// Maximum length of a JSON field name. This bounds the cost of finding "did you mean" suggestions.
pub const JSON_NAME_BYTES: usize = 1_024;
/// Worst-case memory per JSON value, summed over all parsed representations of its document.
pub const JSON_VALUE_MEMORY: usize = 1_536;
/// Number of copies of a document's text that a handler may hold at the same time.
pub const JSON_COPIES: usize = 6;
/// Bodies larger than this are scanned on a blocking thread.
pub const BODY_SCANNED_IN_PLACE: usize = 16 * 1024;
/// Maximum number of bodies scanned concurrently on blocking threads.
pub const BODIES_SCANNED: usize = 2;
/// Maximum size of a form submitted to a public page.
pub const FORM_BYTES: usize = 64 * 1024;
/// Maximum number of errors reported per resource.
pub const ERRORS_LISTED: usize = 100;
/// Maximum length of a name quoted in an error.
pub const ERROR_NAME_CHARS: usize = 256;
/// Maximum number of errors reported for a bulk request.
pub const BULK_ERRORS: usize = 1_000;
/// Maximum body size for `POST /apply`.
pub const APPLY_BYTES: u32 = 32 * 1024 * 1024;
/// Maximum size of one resource in an apply request.
pub const APPLY_RESOURCE_BYTES: usize = 4 * MIB;
/// Maximum total size of the diffs in an apply response. Further resources are listed without a
/// diff.
pub const APPLY_CHANGES_BYTES: usize = 32 * MIB;
/// Maximum number of monitors in a bulk update.
pub const CHANGED_MONITORS: usize = 1_000;
/// Number of monitors updated per transaction in a bulk update.
pub const CHANGED_AT_ONCE: usize = 25;
/// Maximum body size for `POST /imports`. This includes Base64 encoding, which makes files a third
/// larger.
pub const IMPORT_BYTES: u32 = 32 * 1024 * 1024;
/// Maximum number of uploads converted concurrently, each in its own child process.
pub const IMPORT_PROCESSES: usize = 2;
/// Memory limit for an import process, in bytes.
pub const IMPORT_MEMORY: u64 = 384 * 1024 * 1024;
/// Time limit for an import process.
pub const IMPORT_TIME: Duration = Duration::from_secs(20);
/// Maximum size of an import's output.
pub const IMPORT_RESULT_BYTES: u64 = 64 * 1024 * 1024;
/// Maximum number of files per import.
pub const IMPORT_FILES: usize = 200;
/// Maximum length of an imported file's name.
pub const IMPORT_NAME_BYTES: usize = 255;
