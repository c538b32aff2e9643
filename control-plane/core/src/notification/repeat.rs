//! Recurring maintenance windows, which repeat at the same local time on given days of the week or
//! month.

use super::limits::{MONTH_DAYS, REPEATED_LONGEST_MS};
use super::month_day::MonthDay;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use hyperverge_protocol::problem::FieldProblem;
use jiff::civil::{Date, DateTime, Weekday};
use jiff::tz::{TimeZone, TimeZoneDatabase};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::sync::LazyLock;

/// The end time used for windows that never end: the last instant of the year 9999.
pub const NEVER: Timestamp = Timestamp::from_millis(253_402_300_799_999);

/// Upper bound on the time until a window's next occurrence: five weeks, plus a day for clock
/// changes.
pub const NEXT_WITHIN_MS: TimeDelta = TimeDelta::from_days(36);

/// The time zone database is bundled into the binary, so that all hosts agree on it.
static ZONES: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);

/// The validation error for an unknown time zone.
pub(super) const ZONE_RULE: &str = "must be the name of a time zone, such as Europe/Berlin";

/// Looks up a time zone by name, ignoring case.
pub(crate) fn zone(name: &str) -> Option<TimeZone> {
    ZONES.get(name.trim()).ok()
}

/// A day of the week.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Day {
    Monday,
    Tuesday,
    Wednesday,
    Thursday,
    Friday,
    Saturday,
    Sunday,
}
words!(
    /// A day of the week.
    Day,
    "day of the week",
    Monday = "monday",
    Tuesday = "tuesday",
    Wednesday = "wednesday",
    Thursday = "thursday",
    Friday = "friday",
    Saturday = "saturday",
    Sunday = "sunday",

);

impl Day {
    pub(super) fn of(date: Date) -> Self {
        match date.weekday() {
            Weekday::Monday => Self::Monday,
            Weekday::Tuesday => Self::Tuesday,
            Weekday::Wednesday => Self::Wednesday,
            Weekday::Thursday => Self::Thursday,
            Weekday::Friday => Self::Friday,
            Weekday::Saturday => Self::Saturday,
            Weekday::Sunday => Self::Sunday,
        }
    }
}

/// The schedule of a recurring maintenance window.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repeats {
    /// The weekdays on which the window starts. An empty list means every day.
    pub on: Vec<Day>,
    /// The days of the month on which the window starts, as an alternative to `weekdays`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub monthly: Vec<MonthDay>,
    /// A time zone name such as `Europe/Berlin`. The window keeps its local time across daylight
    /// saving changes.
    pub time_zone: String,
    /// When the window stops recurring (exclusive).
    #[serde(skip, default = "never")]
    pub until: Timestamp,
}

fn never() -> Timestamp {
    NEVER
}

impl Repeats {
    /// Validates the schedule for a window whose first occurrence is `first`, and returns all
    /// errors.
    pub fn check(&self, first: &Range<Timestamp>) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        if zone(&self.time_zone).is_none() {
            problems.push(FieldProblem::new("repeats.time_zone", ZONE_RULE));
        }
        if !self.monthly.is_empty() && !self.on.is_empty() {
            problems
                .push(FieldProblem::new("repeats.monthly", "cannot be used together with `on`"));
        }
        if self.monthly.len() > MONTH_DAYS {
            problems.push(FieldProblem::new(
                "repeats.monthly",
                format!("must be at most {MONTH_DAYS} days"),
            ));
        }
        if first.end.saturating_since(first.start) > REPEATED_LONGEST_MS {
            let rule = "must be within 7 days of starts_at if it repeats";
            problems.push(FieldProblem::new("ends_at", rule));
        }
        if self.until <= first.start {
            problems.push(FieldProblem::new("repeats.until", "must be after it has begun"));
        }
        problems
    }

    /// Returns the occurrences that overlap `range`, in order and without clipping them. Their
    /// local start and end times are taken from `first`.
    pub fn times(
        &self,
        first: &Range<Timestamp>,
        range: &Range<Timestamp>,
    ) -> Vec<Range<Timestamp>> {
        self.all(first, range).unwrap_or_default()
    }

    /// Returns the time range to store for a window created at `now`, which is its first occurrence
    /// that hasn't ended.
    ///
    /// If a clock change shifts that occurrence, returns `requested` instead, because the stored
    /// range sets the local time of all later occurrences.
    pub fn first(&self, asked: &Range<Timestamp>, now: Timestamp) -> Option<Range<Timestamp>> {
        let (from, zone) = (now.max(asked.start), zone(&self.time_zone)?);
        let endless = Self { until: NEVER, ..self.clone() };
        let first = endless.times(asked, &(from..from + NEXT_WITHIN_MS)).into_iter().next();
        let first = first.filter(|first| first.start < self.until)?;

        let clock = |at: Timestamp| {
            Some(zone.to_datetime(jiff::Timestamp::from_millisecond(at.as_millis()).ok()?).time())
        };
        let is_moved =
            clock(first.start) != clock(asked.start) || clock(first.end) != clock(asked.end);
        Some(if is_moved { asked.clone() } else { first })
    }

    fn begins_on(&self, day: Date) -> bool {
        (self.on.is_empty() || self.on.contains(&Day::of(day)))
            && (self.monthly.is_empty() || self.monthly.iter().any(|one| one.is(day)))
    }

    /// Computes the occurrences, or returns `None` for a schedule that [`Self::validate`] rejects.
    fn all(
        &self,
        first: &Range<Timestamp>,
        range: &Range<Timestamp>,
    ) -> Option<Vec<Range<Timestamp>>> {
        let zone = zone(&self.time_zone)?;
        let local = |at: Timestamp| {
            Some(zone.to_datetime(jiff::Timestamp::from_millisecond(at.as_millis()).ok()?))
        };
        let absolute = |at: DateTime| {
            Some(Timestamp::from_millis(zone.to_timestamp(at).ok()?.as_millisecond()))
        };

        let (begins, ends) = (local(first.start)?, local(first.end)?);
        let lasts = ends.duration_since(begins);
        let over = range.end.min(self.until);
        let last_day = local(over)?.date();

        // Search from before the range, because an earlier occurrence may still be active.
        let from = range.start.saturating_sub(REPEATED_LONGEST_MS).max(first.start);
        let mut day = local(from)?.date();
        let mut times = Vec::new();
        while day <= last_day {
            if self.begins_on(day) {
                let mut begin = day.to_datetime(begins.time());
                if !self.monthly.is_empty() {
                    // If a clock change skips the start time, shift the whole window so that the
                    // month still has an occurrence.
                    begin = local(absolute(begin)?)?;
                }
                let end = absolute(begin.checked_add(lasts).ok()?)?.min(self.until);
                let start = absolute(begin)?;
                if start >= first.start && start < over && end > range.start.max(start) {
                    times.push(start..end);
                }
            }
            day = day.tomorrow().ok()?;
        }
        Some(times)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::{ms, ts};

    fn at(text: &str) -> Timestamp {
        ts(text.parse::<jiff::Timestamp>().expect("a time").as_millisecond())
    }

    fn sundays() -> Repeats {
        Repeats {
            on: vec![Day::Sunday],
            monthly: Vec::new(),
            time_zone: "Europe/Berlin".into(),
            until: NEVER,
        }
    }

    #[test]
    fn it_comes_at_the_same_local_time_when_clocks_change() {
        let first = at("2026-10-18T02:00:00Z")..at("2026-10-18T04:00:00Z");
        let seen =
            sundays().times(&first, &(at("2026-10-01T00:00:00Z")..at("2026-11-02T00:00:00Z")));
        let starts: Vec<String> = seen
            .iter()
            .map(|time| {
                jiff::Timestamp::from_millisecond(time.start.as_millis())
                    .expect("a time")
                    .to_string()
            })
            .collect();
        // The window starts at 04:00 in Berlin, which is an hour later in UTC from 25 October.
        assert_eq!(
            starts,
            ["2026-10-18T02:00:00Z", "2026-10-25T03:00:00Z", "2026-11-01T03:00:00Z"]
        );
        assert!(seen.iter().all(|time| time.end - time.start == ms(2 * 3_600_000)));
    }

    #[test]
    fn one_that_is_under_way_is_found_and_the_last_one_is_cut() {
        let first = at("2026-06-05T20:00:00Z")..at("2026-06-08T04:00:00Z");
        let weekends =
            Repeats { on: vec![Day::Friday], until: at("2026-06-13T00:00:00Z"), ..sundays() };
        let now = at("2026-06-07T12:00:00Z");
        assert_eq!(weekends.times(&first, &(now..now + ms(1))), std::slice::from_ref(&first));
        let later = weekends.times(&first, &(at("2026-06-09T00:00:00Z")..NEVER));
        let last = at("2026-06-12T20:00:00Z")..at("2026-06-13T00:00:00Z");
        assert_eq!(later, Vec::from([last]));
    }

    #[test]
    fn what_cannot_repeat_is_named() {
        let first = ts(0)..ts(0) + REPEATED_LONGEST_MS + ms(1);
        let wrong = Repeats { time_zone: "Berlin".into(), until: ts(0), ..sundays() };
        let fields: Vec<String> = wrong.check(&first).into_iter().map(|one| one.field).collect();
        assert_eq!(fields, ["repeats.time_zone", "ends_at", "repeats.until"]);
        assert!(wrong.times(&first, &(ts(0)..NEVER)).is_empty());
    }
}
