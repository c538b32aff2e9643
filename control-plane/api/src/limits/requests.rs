//! Rate, size and memory limits for API requests.

use std::time::Duration;

const MIB: usize = 1024 * 1024;

/// Size of the rate limiter's burst allowance, expressed as time at the sustained request rate.
pub const RATE_LIMIT_BURST: Duration = Duration::from_secs(10);
/// Maximum number of tokens, and separately of IP addresses, that the rate limiter tracks.
pub const MAX_RATE_LIMIT_CLIENTS: usize = 65_536;
/// How long the rate limiter caches a token's identity.
pub const TOKEN_CACHE_TTL: Duration = Duration::from_secs(60);
/// Total memory budget for in-flight requests, in bytes.
pub const REQUEST_MEMORY_BUDGET: usize = 192 * MIB;
/// The portion of the request memory budget that one organisation may use.
pub const ORGANISATION_MEMORY_QUOTA: usize = 96 * MIB;
/// The portion of the request memory budget shared by all unauthenticated requests.
pub const ANONYMOUS_MEMORY_QUOTA: usize = 16 * MIB;
/// Requests that need at most this many bytes are exempt from the memory budget.
pub const SMALL_REQUEST_BYTES: usize = 64 * 1024;
/// Maximum number of values in a JSON document. The largest possible status page has about 11,000.
pub const MAX_JSON_VALUES: usize = 20_000;
/// Maximum length of a JSON field name. This bounds the cost of finding "did you mean" suggestions.
pub const MAX_JSON_KEY_BYTES: usize = 1_024;
/// Worst-case memory per JSON value, summed over all parsed representations of its document.
pub const BYTES_PER_JSON_VALUE: usize = 1_536;
/// Number of copies of a document's text that a handler may hold at the same time.
pub const JSON_TEXT_COPIES: usize = 6;
/// Bodies larger than this are scanned on a blocking thread.
pub const MAX_INLINE_SCAN_BYTES: usize = 16 * 1024;
/// Maximum number of bodies scanned concurrently on blocking threads.
pub const MAX_CONCURRENT_BODY_SCANS: usize = 2;
/// Maximum size of a form submitted to a public page.
pub const MAX_FORM_BYTES: usize = 64 * 1024;
/// Maximum number of errors reported per resource.
pub const MAX_ERRORS_PER_RESOURCE: usize = 100;
/// Maximum length of a name quoted in an error.
pub const MAX_ERROR_NAME_CHARS: usize = 256;
/// Maximum number of errors reported for a bulk request.
pub const MAX_BULK_ERRORS: usize = 1_000;
/// Maximum body size for `POST /apply`.
pub const MAX_APPLY_BYTES: u32 = 32 * 1024 * 1024;
/// Maximum size of one resource in an apply request.
pub const MAX_APPLY_RESOURCE_BYTES: usize = 4 * MIB;
/// Maximum total size of the diffs in an apply response. Further resources are listed without a
/// diff.
pub const MAX_APPLY_DIFF_BYTES: usize = 32 * MIB;
/// Maximum time that a request waits for its bulk update, which continues afterwards.
pub const BULK_UPDATE_TIMEOUT: Duration = Duration::from_mins(15);
/// Maximum time that a bulk update waits for the organisation's previous one.
pub const BULK_UPDATE_QUEUE_TIMEOUT: Duration = Duration::from_secs(25);
/// How often a waiting bulk update tries to start.
pub const BULK_UPDATE_QUEUE_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A bulk update that hasn't advanced for this long is resumed by any replica.
pub const BULK_UPDATE_STALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of monitors updated per transaction in a bulk update.
pub const BULK_UPDATE_BATCH_SIZE: usize = 25;
/// Maximum body size for `POST /imports`. This includes Base64 encoding, which makes files a third
/// larger.
pub const MAX_IMPORT_BYTES: u32 = 32 * 1024 * 1024;
/// Maximum number of uploads converted concurrently, each in its own child process.
pub const MAX_IMPORT_PROCESSES: usize = 2;
/// Memory limit for an import process, in bytes.
pub const IMPORT_MEMORY_LIMIT: u64 = 384 * 1024 * 1024;
/// Time limit for an import process.
pub const IMPORT_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum size of an import's output.
pub const MAX_IMPORT_RESULT_BYTES: u64 = 64 * 1024 * 1024;
/// Maximum number of files per import.
pub const MAX_IMPORT_FILES: usize = 200;
/// Maximum length of an imported file's name.
pub const MAX_IMPORT_FILE_NAME_BYTES: usize = 255;
/// How long a request to resend notifications waits for their first delivery attempts.
pub const RESEND_WAIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often that request checks the notifications.
pub const RESEND_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum number of resent notifications that a request waits for.
pub const MAX_AWAITED_RESENDS: usize = 200;
/// Maximum number of delivery problems in the response to that request.
pub const MAX_RESEND_WARNINGS: usize = 10;
