//! Clock access. No other module in this crate reads the time directly.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Returns the current monotonic time, for measuring durations.
#[expect(clippy::disallowed_methods, reason = "this is where the clock is read")]
pub(crate) fn monotonic() -> Instant {
    Instant::now()
}

/// Returns the time since the Unix epoch. Target logs and the mock control plane both use this
/// clock.
#[expect(clippy::disallowed_methods, reason = "this is where the clock is read")]
pub(crate) fn unix_time() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// Returns the time since the Unix epoch in milliseconds.
pub(crate) fn unix_time_ms() -> i64 {
    i64::try_from(unix_time().as_millis()).unwrap_or(i64::MAX)
}
