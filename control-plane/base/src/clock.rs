//! The only file of this crate that reads clocks and randomness.
//!
//! What is stored, or compared between processes, uses the database's time
//! (`Tx::now`). This clock is for waiting, measuring and creating ids.

use hyperverge_control_core::ids::Id;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use rand::rngs::StdRng;
use std::time::{Instant, SystemTime};
use uuid::Uuid;

/// A time of the monotonic clock.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn monotonic() -> Instant {
    Instant::now()
}

/// A new UUIDv7.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn new_id<I: Id>() -> I {
    I::from_uuid(Uuid::now_v7())
}

/// Wall-clock time, ms since the Unix epoch. Use it only for times that other systems read, such as
/// in tokens, certificates and mails.
pub fn wall_ms() -> Timestamp {
    let since = wall().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    Timestamp::UNIX_EPOCH + TimeDelta::from_std(since)
}

/// The same in full precision, for spans.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn wall() -> SystemTime {
    SystemTime::now()
}

/// Random bytes for an id, without the cost of a new generator.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn random_bytes<const BYTES: usize>() -> [u8; BYTES] {
    rand::random()
}

/// A random generator with a seed of the system, for jitter and secrets.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn rng() -> StdRng {
    use rand::SeedableRng;
    StdRng::from_rng(&mut rand::rng())
}
