//! The crate's only source of time and randomness.
//!
//! Use these functions for waiting, measuring durations and generating IDs. Times that are stored
//! or compared between processes must come from the database (`Tx::now`).

use hyperverge_control_core::ids::Id;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use rand::rngs::StdRng;
use std::time::{Instant, SystemTime};
use uuid::Uuid;

/// Returns the current monotonic time.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn monotonic() -> Instant {
    Instant::now()
}

/// Generates a UUIDv7.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn new_id<I: Id>() -> I {
    I::from_uuid(Uuid::now_v7())
}

/// Returns the current wall-clock time.
///
/// Only use this for times that external systems read, such as those in tokens, certificates and
/// emails.
pub fn wall() -> Timestamp {
    let since_epoch = system_time().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    Timestamp::UNIX_EPOCH + TimeDelta::from_std(since_epoch)
}

/// Returns the wall-clock time at full precision, for tracing spans.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn system_time() -> SystemTime {
    SystemTime::now()
}

/// Returns random bytes for an ID, without the cost of seeding a new generator.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn random_bytes<const BYTES: usize>() -> [u8; BYTES] {
    rand::random()
}

/// Returns a random number generator seeded from system entropy, suitable for jitter and secrets.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn rng() -> StdRng {
    use rand::SeedableRng;
    StdRng::from_rng(&mut rand::rng())
}
