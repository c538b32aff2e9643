//! The time window over which an SLO is evaluated.

use crate::calendar::{Calendar, CalendarUnit};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::duration::Span;
use serde::{Deserialize, Serialize};
use std::ops::{Range, RangeInclusive};

const SECS_PER_DAY: u64 = 86_400;
const ALLOWED_LENGTHS: RangeInclusive<Span> =
    Span::from_secs(3_600)..=Span::from_secs(366 * SECS_PER_DAY);

/// An SLO's evaluation window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Window {
    /// A window of the given length that ends at the current time.
    Rolling(Span),
    Month,
}

impl Window {
    pub(super) fn range(self, calendar: &Calendar, now: Timestamp) -> Range<Timestamp> {
        match self {
            Self::Rolling(length) => now.saturating_sub(TimeDelta::from_std(length.0))..now,
            Self::Month => calendar.period(CalendarUnit::Month, now),
        }
    }
}

impl Default for Window {
    fn default() -> Self {
        Self::Rolling(Span::from_secs(30 * SECS_PER_DAY))
    }
}

impl TryFrom<String> for Window {
    type Error = InvalidWindow;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match text.to_ascii_lowercase().replace([' ', '-', '_'], "").as_str() {
            "month" | "monthly" | "calendarmonth" => Ok(Self::Month),
            _ => text
                .parse()
                .ok()
                .filter(|length| ALLOWED_LENGTHS.contains(length))
                .map(Self::Rolling)
                .ok_or(InvalidWindow),
        }
    }
}

impl From<Window> for String {
    fn from(window: Window) -> Self {
        match window {
            Window::Rolling(length) => length.to_string(),
            Window::Month => "month".to_owned(),
        }
    }
}

/// The error returned when parsing an SLO [`Window`] fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be `month`, or a duration from 1h to 366d, such as 30d")]
pub struct InvalidWindow;
