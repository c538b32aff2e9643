//! Clock access. No other module in this crate reads the time directly.

use jiff::Timestamp;
use std::time::{Instant, SystemTime};

/// Returns the current wall-clock time.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn now() -> Timestamp {
    Timestamp::try_from(SystemTime::now()).expect("the clock is before the year 9999")
}

/// Returns the current monotonic time, for measuring durations.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub(crate) fn monotonic() -> Instant {
    Instant::now()
}

/// Returns the current time in the API's timestamp format.
pub fn timestamp() -> String {
    format!("{:.3}", now())
}
