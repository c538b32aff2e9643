//! The one place of this crate that reads clocks.

use jiff::Timestamp;
use std::time::{Instant, SystemTime};

/// The time of day.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub fn wall() -> Timestamp {
    Timestamp::try_from(SystemTime::now()).expect("the clock is before the year 9999")
}

/// For measuring how long something takes.
#[expect(clippy::disallowed_methods, reason = "the one place")]
pub(crate) fn monotonic() -> Instant {
    Instant::now()
}

/// The time of day as the API writes it.
pub fn timestamp() -> String {
    format!("{:.3}", wall())
}
