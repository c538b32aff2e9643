//! Calendar days, weeks and months in a time zone. Their lengths vary with daylight saving time.

use crate::notification::repeat::find_time_zone;
use crate::time::{TimeDelta, Timestamp};
use crate::words::string_enum;
use hyperverge_protocol::date;
use jiff::ToSpan;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;
use std::ops::Range;

/// The length of a calendar period.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum CalendarUnit {
    Day,
    Week,
    #[default]
    Month,
}
string_enum!(
    /// The length of a calendar period. Weeks start on Monday.
    CalendarUnit,
    "unit",
    Day = "day",
    Week = "week",
    Month = "month"
);

impl CalendarUnit {
    /// Parses a unit, also accepting `daily`, `weekly` and `monthly`.
    pub fn parse_lenient(text: &str) -> Result<Self, InvalidCalendarUnit> {
        let name = text.trim().to_ascii_lowercase().replace("daily", "day");
        name.strip_suffix("ly").unwrap_or(&name).parse().map_err(|_| InvalidCalendarUnit)
    }
}

/// Calendar arithmetic in a given time zone.
#[derive(Debug, Clone)]
pub struct Calendar(TimeZone);

impl Calendar {
    /// Creates a calendar, falling back to UTC if the time zone is missing or unknown. API requests
    /// with an unknown time zone are rejected earlier, by `validate_time_zone`.
    pub fn new(time_zone: Option<&str>) -> Self {
        Self(time_zone.and_then(find_time_zone).unwrap_or(TimeZone::UTC))
    }

    pub fn time_zone(&self) -> &str {
        self.0.iana_name().unwrap_or("UTC")
    }

    /// Converts a timestamp to local time.
    pub fn to_local(&self, at: Timestamp) -> DateTime {
        jiff::Timestamp::from_millisecond(at.as_millis())
            .map_or(date::utc(at.as_millis()), |at| self.0.to_datetime(at))
    }

    /// Converts a local time to a timestamp. Ambiguous times resolve to the first occurrence, and
    /// times skipped by a clock change move forward by the length of the gap.
    pub fn to_timestamp(&self, local: DateTime) -> Timestamp {
        let at = self.0.to_timestamp(local);
        Timestamp::from_millis(at.map_or(date::millis(local), jiff::Timestamp::as_millisecond))
    }

    /// Returns the day, week or month that contains `at`.
    pub fn period(&self, unit: CalendarUnit, at: Timestamp) -> Range<Timestamp> {
        let day = self.to_local(at).date();
        let (first_day, length) = match unit {
            CalendarUnit::Day => (day, 1.day()),
            CalendarUnit::Week => {
                (day.saturating_sub(day.weekday().to_monday_zero_offset().days()), 1.week())
            }
            CalendarUnit::Month => (day.first_of_month(), 1.month()),
        };
        self.midnight(first_day)..self.midnight(first_day.saturating_add(length))
    }

    /// Returns the most recent complete day, week or month.
    pub fn previous_period(&self, unit: CalendarUnit, now: Timestamp) -> Range<Timestamp> {
        self.period(unit, self.period(unit, now).start - TimeDelta::MILLISECOND)
    }

    /// Splits `range` at each local midnight.
    pub fn split_into_days(&self, range: &Range<Timestamp>) -> Vec<Range<Timestamp>> {
        let days = self.to_local(range.start).date().series(1.day());
        let days = days.map(|day| self.midnight(day)..self.midnight(day.saturating_add(1.day())));
        let days = days.take_while(|day| day.start < range.end);
        days.map(|day| crate::uptime::intersection(&day, range)).collect()
    }

    /// Formats `range` as, for example, `March 2026` or `2 Mar 2026 to 8 Mar 2026`. Includes times
    /// of day unless the range consists of whole days.
    pub fn describe(&self, range: &Range<Timestamp>) -> String {
        let format_time =
            |at: Timestamp, format: &str| self.to_local(at).strftime(format).to_string();
        let is_midnight = |at: Timestamp| self.period(CalendarUnit::Day, at).start == at;
        if self.period(CalendarUnit::Month, range.start) == *range {
            return format_time(range.start, "%B %Y");
        }
        let [first, last] = if is_midnight(range.start) && is_midnight(range.end) {
            [range.start, range.end - TimeDelta::MILLISECOND].map(|at| format_time(at, "%-d %b %Y"))
        } else {
            [range.start, range.end].map(|at| format_time(at, "%-d %b %Y, %H:%M"))
        };
        if first == last { first } else { format!("{first} to {last}") }
    }

    fn midnight(&self, day: Date) -> Timestamp {
        self.to_timestamp(day.to_datetime(Time::midnight()))
    }
}

/// The error returned when parsing a [`CalendarUnit`] fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be day, week or month")]
pub struct InvalidCalendarUnit;
