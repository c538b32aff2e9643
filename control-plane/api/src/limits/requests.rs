//! Limits of the rate, the size and the memory of API requests.

use std::time::Duration;

const MIB: usize = 1024 * 1024;

/// A client may send the requests of this time at once.
pub const RATE_BURST: Duration = Duration::from_secs(10);
/// Tokens, and addresses, whose requests are counted.
pub const RATE_CLIENTS: usize = 65_536;
/// How long the rate limit remembers whose token it has seen.
pub const RATE_TOKEN_KNOWN: Duration = Duration::from_secs(60);
/// Memory of all requests that are under way, bytes.
pub const REQUESTS_MEMORY: usize = 192 * MIB;
/// The part of it that one organisation may use.
pub const ORGANISATION_MEMORY: usize = 96 * MIB;
/// The part of it that all requests without a valid token may use together.
pub const ANONYMOUS_MEMORY: usize = 16 * MIB;
/// A request that needs at most this much memory is never refused for it.
pub const SMALL_REQUEST_MEMORY: usize = 64 * 1024;
/// Values of one JSON document. The largest status page has about 11,000.
pub const JSON_VALUES: usize = 20_000;
/// The name of a field, bytes. The search for a similar known name takes longer with each byte.
pub const JSON_NAME_BYTES: usize = 1_024;
/// The most memory that one value takes in all parsed forms of its document, bytes.
pub const JSON_VALUE_MEMORY: usize = 1_536;
/// Copies of a document's text that a handler holds at once.
pub const JSON_COPIES: usize = 6;
/// A larger body is checked on another thread, bytes.
pub const BODY_SCANNED_IN_PLACE: usize = 16 * 1024;
/// Such threads at once.
pub const BODIES_SCANNED: usize = 2;
/// The largest form of a public page, bytes.
pub const FORM_BYTES: usize = 64 * 1024;
/// Errors that an answer lists for one resource.
pub const ERRORS_LISTED: usize = 100;
/// Characters of a name that an error repeats.
pub const ERROR_NAME_CHARS: usize = 256;
/// Errors that the answer to a bulk request lists.
pub const BULK_ERRORS: usize = 1_000;
/// The largest body of `POST /apply`, bytes.
pub const APPLY_BYTES: u32 = 32 * 1024 * 1024;
/// The largest resource in it, bytes.
pub const APPLY_RESOURCE_BYTES: usize = 4 * MIB;
/// Bytes of changed values that its answer shows. Further resources are listed without them.
pub const APPLY_CHANGES_BYTES: usize = 32 * MIB;
/// Monitors that one request may change.
pub const CHANGED_MONITORS: usize = 1_000;
/// How many of them change in one transaction.
pub const CHANGED_AT_ONCE: usize = 25;
/// The largest body of `POST /imports`, bytes. Base64 makes files a third larger.
pub const IMPORT_BYTES: u32 = 32 * 1024 * 1024;
/// Uploads that are converted at the same time, each by a child process.
pub const IMPORT_PROCESSES: usize = 2;
/// The memory of such a process, bytes.
pub const IMPORT_MEMORY: u64 = 384 * 1024 * 1024;
/// How long it may take.
pub const IMPORT_TIME: Duration = Duration::from_secs(20);
/// The largest result of an import, bytes.
pub const IMPORT_RESULT_BYTES: u64 = 64 * 1024 * 1024;
/// Files of one import.
pub const IMPORT_FILES: usize = 200;
/// The name of such a file, bytes.
pub const IMPORT_NAME_BYTES: usize = 255;
