//! The only place in this crate that uses randomness or reads a clock. A wait needs no clock: it
//! has a condition and a deadline ([`crate::wait`]).

use hyperverge_api_types::Timestamp;
use rand::RngExt;
use rand::distr::Alphanumeric;
use rand::rngs::ThreadRng;
use std::time::{SystemTime, UNIX_EPOCH};

/// Characters of a generated password.
const PASSWORD_CHARS: usize = 20;

/// The time on this machine.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub(crate) fn now() -> Timestamp {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp(i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX))
}

/// A random generator with a seed of the system.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub(crate) fn rng() -> ThreadRng {
    rand::rng()
}

/// A random password.
pub fn password() -> String {
    rng().sample_iter(Alphanumeric).take(PASSWORD_CHARS).map(char::from).collect()
}
