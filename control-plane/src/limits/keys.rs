//! Limits of key rotation.

use std::time::Duration;

/// How often a process compares its keys with the database.
pub const KEYS_POLL: Duration = Duration::from_secs(2);
/// How often it stores that it runs, while its keys stay the same.
pub const KEY_HOLDER_RENEWAL: Duration = Duration::from_secs(10);
/// A rotation does not wait for a process that has been offline for this long, ms.
pub const KEY_HOLDER_MS: i64 = 45_000;
/// How long a command waits for the running processes to follow a change.
pub const KEYS_FOLLOWED: Duration = Duration::from_secs(10);
/// How long `check-config` waits for the database.
pub const KEYS_CHECK: Duration = Duration::from_secs(5);
