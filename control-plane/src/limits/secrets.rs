//! Limits of named secrets and their managers.

use std::time::Duration;

/// Named secrets of an organisation.
pub const SECRETS: i64 = 2_000;
/// The monitors and channels that the answer of a secret lists.
pub const LISTED_USES: i64 = 200;
/// How long a secret manager has for one value.
pub const SECRET_READ: Duration = Duration::from_secs(5);
/// Values that are read from managers at once.
pub const SECRET_READS: usize = 16;
/// The largest file of a secret. It may be a JSON object with many values.
pub const SECRET_FILE_BYTES: u64 = 1024 * 1024;
/// Entries of `[secrets] allow`.
pub const SECRET_GRANTS: usize = 10_000;
