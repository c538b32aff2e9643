//! The crate's only source of randomness and wall-clock time. Code that waits should use a
//! condition and a timeout instead (see [`crate::wait`]).

use hyperverge_api_types::Timestamp;
use rand::RngExt;
use rand::distr::Alphanumeric;
use rand::rngs::ThreadRng;
use std::time::{SystemTime, UNIX_EPOCH};

/// Length of a generated password.
const PASSWORD_LEN: usize = 20;

/// Returns the current system time.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub(crate) fn now() -> Timestamp {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp(i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX))
}

/// Reads the monotonic clock, for measuring durations.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub(crate) fn monotonic() -> std::time::Instant {
    std::time::Instant::now()
}

/// Returns a random number generator seeded by the operating system.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub(crate) fn rng() -> ThreadRng {
    rand::rng()
}

/// Generates a random alphanumeric password.
pub fn generate_password() -> String {
    rng().sample_iter(Alphanumeric).take(PASSWORD_LEN).map(char::from).collect()
}
