//! Days, weeks and months in a time zone. A clock change makes them shorter or longer.

use crate::notification::repeat::zone;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use hyperverge_protocol::date;
use jiff::ToSpan;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;
use std::ops::Range;

/// A unit of the calendar.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum CalendarUnit {
    Day,
    Week,
    #[default]
    Month,
}
words!(
    /// A unit of the calendar. A week begins on Monday.
    CalendarUnit,
    "unit",
    Day = "day",
    Week = "week",
    Month = "month"
);

impl CalendarUnit {
    /// Reads a unit, also as `daily`, `weekly` or `monthly`.
    pub fn written(text: &str) -> Result<Self, InvalidCalendarUnit> {
        let word = text.trim().to_ascii_lowercase().replace("daily", "day");
        word.strip_suffix("ly").unwrap_or(&word).parse().map_err(|_| InvalidCalendarUnit)
    }
}

/// The calendar of a time zone. Times are ms.
#[derive(Debug, Clone)]
pub struct Calendar(TimeZone);

impl Calendar {
    /// Uses UTC without a known name. `check_time_zone` refuses unknown ones in requests.
    pub fn new(time_zone: Option<&str>) -> Self {
        Self(time_zone.and_then(zone).unwrap_or(TimeZone::UTC))
    }

    pub fn time_zone(&self) -> &str {
        self.0.iana_name().unwrap_or("UTC")
    }

    /// What the clock shows at a moment.
    pub fn local(&self, at: Timestamp) -> DateTime {
        jiff::Timestamp::from_millisecond(at.as_millis())
            .map_or(date::utc(at.as_millis()), |at| self.0.to_datetime(at))
    }

    /// The first moment at which the clock shows this. A skipped time moves forward with the clock.
    pub fn moment(&self, local: DateTime) -> Timestamp {
        let at = self.0.to_timestamp(local);
        Timestamp::from_millis(at.map_or(date::millis(local), jiff::Timestamp::as_millisecond))
    }

    /// The day, week or month of a moment.
    pub fn period(&self, unit: CalendarUnit, at: Timestamp) -> Range<Timestamp> {
        let day = self.local(at).date();
        let (first, length) = match unit {
            CalendarUnit::Day => (day, 1.day()),
            CalendarUnit::Week => {
                (day.saturating_sub(day.weekday().to_monday_zero_offset().days()), 1.week())
            }
            CalendarUnit::Month => (day.first_of_month(), 1.month()),
        };
        self.midnight(first)..self.midnight(first.saturating_add(length))
    }

    /// The last day, week or month that is over.
    pub fn previous(&self, unit: CalendarUnit, now: Timestamp) -> Range<Timestamp> {
        self.period(unit, self.period(unit, now).start - TimeDelta::MILLISECOND)
    }

    /// Divides `range` at each midnight.
    pub fn days(&self, range: &Range<Timestamp>) -> Vec<Range<Timestamp>> {
        let days = self.local(range.start).date().series(1.day());
        let days = days.map(|day| self.midnight(day)..self.midnight(day.saturating_add(1.day())));
        let days = days.take_while(|day| day.start < range.end);
        days.map(|day| crate::uptime::overlap(&day, range)).collect()
    }

    /// `March 2026`, `2 Mar 2026 to 8 Mar 2026`, or the same with times.
    pub fn describe(&self, range: &Range<Timestamp>) -> String {
        let text = |at: Timestamp, format: &str| self.local(at).strftime(format).to_string();
        let is_midnight = |at: Timestamp| self.period(CalendarUnit::Day, at).start == at;
        if self.period(CalendarUnit::Month, range.start) == *range {
            return text(range.start, "%B %Y");
        }
        let [first, last] = match is_midnight(range.start) && is_midnight(range.end) {
            true => {
                [range.start, range.end - TimeDelta::MILLISECOND].map(|at| text(at, "%-d %b %Y"))
            }
            false => [range.start, range.end].map(|at| text(at, "%-d %b %Y, %H:%M")),
        };
        if first == last { first } else { format!("{first} to {last}") }
    }

    fn midnight(&self, day: Date) -> Timestamp {
        self.moment(day.to_datetime(Time::midnight()))
    }
}

/// The error returned when parsing a [`CalendarUnit`] fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be day, week or month")]
pub struct InvalidCalendarUnit;
