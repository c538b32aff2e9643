//! Limits of files and deployment gates.

use std::time::Duration;

/// Characters of a source's name.
pub const SOURCE_CHARS: usize = 200;
/// The `paths` of one `apply`, and the bytes of all of them.
pub const SOURCE_PATHS: (usize, usize) = (100, 8_192);
/// Monitors that the tests of an organisation may check in a minute.
pub const TESTED_A_MINUTE: i64 = 5_000;
/// How long a check of a test waits for its turn.
pub const TEST_QUEUE: Duration = Duration::from_secs(600);
/// How often a test looks for answers.
pub const TEST_POLL: Duration = Duration::from_millis(100);
/// The longest pause between two lines of a test, so that proxies keep the connection.
pub const TEST_LINE: Duration = Duration::from_secs(10);
/// How long a check of a changed monitor waits until its agents have the change.
pub const CHANGE_ARRIVES: Duration = Duration::from_secs(10);
