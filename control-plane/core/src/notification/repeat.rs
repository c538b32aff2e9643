//! Recurring maintenance windows, which repeat at the same local time on given days of the week or
//! month.

use super::limits::{MAX_EARLY_ENDS, MAX_MONTH_DAYS, MAX_OCCURRENCE_DURATION};
use super::month_day::MonthDay;
use crate::time::{TimeDelta, Timestamp};
use crate::words::string_enum;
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
pub const MAX_RECURRENCE_GAP: TimeDelta = TimeDelta::from_days(36);

/// The time zone database is bundled into the binary, so that all hosts agree on it.
static TIME_ZONES: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);

/// The validation error for an unknown time zone.
pub(super) const INVALID_TIME_ZONE_MESSAGE: &str =
    "must be an IANA time zone name, such as Europe/Berlin";

/// Looks up a time zone by name, ignoring case.
pub(crate) fn find_time_zone(name: &str) -> Option<TimeZone> {
    TIME_ZONES.get(name.trim()).ok()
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
string_enum!(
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
    pub(super) fn from_date(date: Date) -> Self {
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
pub struct Recurrence {
    /// The weekdays on which the window starts. An empty list means every day.
    #[serde(rename = "on")]
    pub weekdays: Vec<Day>,
    /// The days of the month on which the window starts, as an alternative to `weekdays`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub monthly: Vec<MonthDay>,
    /// A time zone name such as `Europe/Berlin`. The window keeps its local time across daylight
    /// saving changes.
    pub time_zone: String,
    /// When the window stops recurring (exclusive).
    #[serde(skip, default = "default_until")]
    pub until: Timestamp,
    /// The times at which a user ended the occurrence that was in progress, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub early_ends: Vec<Timestamp>,
}

fn default_until() -> Timestamp {
    NEVER
}

impl Recurrence {
    /// Ends the occurrence that is in progress, without affecting later occurrences.
    pub fn end_occurrence(&mut self, now: Timestamp) {
        self.early_ends.push(now);
        self.early_ends.drain(..self.early_ends.len().saturating_sub(MAX_EARLY_ENDS));
    }

    /// Validates the schedule of a maintenance window that starts with `first_occurrence`, and
    /// returns all errors.
    pub fn validate(&self, first_occurrence: &Range<Timestamp>) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        if find_time_zone(&self.time_zone).is_none() {
            problems.push(FieldProblem::new("repeats.time_zone", INVALID_TIME_ZONE_MESSAGE));
        }
        if !self.monthly.is_empty() && !self.weekdays.is_empty() {
            problems
                .push(FieldProblem::new("repeats.monthly", "cannot be used together with `on`"));
        }
        if self.monthly.len() > MAX_MONTH_DAYS {
            problems.push(FieldProblem::new(
                "repeats.monthly",
                format!("must list at most {MAX_MONTH_DAYS} days"),
            ));
        }
        if first_occurrence.end.saturating_since(first_occurrence.start) > MAX_OCCURRENCE_DURATION {
            let message = "must be within 7 days of starts_at for a recurring window";
            problems.push(FieldProblem::new("ends_at", message));
        }
        if self.until <= first_occurrence.start {
            problems.push(FieldProblem::new("repeats.until", "must be after starts_at"));
        }
        problems
    }

    /// Returns the occurrences that overlap `range`, in order and without clipping them. Their
    /// local start and end times are taken from `first_occurrence`.
    pub fn occurrences(
        &self,
        first_occurrence: &Range<Timestamp>,
        range: &Range<Timestamp>,
    ) -> Vec<Range<Timestamp>> {
        self.try_occurrences(first_occurrence, range).unwrap_or_default()
    }

    /// Returns the time range to store for a recurring maintenance window created at `now`. This is
    /// normally the first occurrence that hasn't ended.
    ///
    /// All later occurrences take their local time from the stored range. If a clock change shifts
    /// that first occurrence, `requested` is returned instead, so that they don't all shift too.
    pub fn first_occurrence(
        &self,
        requested: &Range<Timestamp>,
        now: Timestamp,
    ) -> Option<Range<Timestamp>> {
        let from = now.max(requested.start);
        let zone = find_time_zone(&self.time_zone)?;
        let unbounded_schedule = Self { until: NEVER, ..self.clone() };
        let occurrence = unbounded_schedule
            .occurrences(requested, &(from..from + MAX_RECURRENCE_GAP))
            .into_iter()
            .next();
        let occurrence = occurrence.filter(|occurrence| occurrence.start < self.until)?;

        let local_time = |at: Timestamp| {
            Some(zone.to_datetime(jiff::Timestamp::from_millisecond(at.as_millis()).ok()?).time())
        };
        let is_shifted = local_time(occurrence.start) != local_time(requested.start)
            || local_time(occurrence.end) != local_time(requested.end);
        Some(if is_shifted { requested.clone() } else { occurrence })
    }

    fn starts_on(&self, day: Date) -> bool {
        (self.weekdays.is_empty() || self.weekdays.contains(&Day::from_date(day)))
            && (self.monthly.is_empty()
                || self.monthly.iter().any(|month_day| month_day.matches(day)))
    }

    /// Computes the occurrences, or returns `None` for a schedule that [`Self::validate`] rejects.
    fn try_occurrences(
        &self,
        first_occurrence: &Range<Timestamp>,
        range: &Range<Timestamp>,
    ) -> Option<Vec<Range<Timestamp>>> {
        let zone = find_time_zone(&self.time_zone)?;
        let to_local = |at: Timestamp| {
            Some(zone.to_datetime(jiff::Timestamp::from_millisecond(at.as_millis()).ok()?))
        };
        let to_timestamp = |at: DateTime| {
            Some(Timestamp::from_millis(zone.to_timestamp(at).ok()?.as_millisecond()))
        };

        let first_start = to_local(first_occurrence.start)?;
        let first_end = to_local(first_occurrence.end)?;
        let mut duration = first_end.duration_since(first_start);
        if !duration.is_positive() {
            // The clocks went back during the first occurrence, so use the elapsed time.
            let elapsed = first_occurrence.end.saturating_since(first_occurrence.start);
            duration = jiff::SignedDuration::from_millis(elapsed.as_millis());
        }
        let cutoff = range.end.min(self.until);
        let last_day = to_local(cutoff)?.date();

        // Search from before the range, because an earlier occurrence may still be active.
        let from = range.start.saturating_sub(MAX_OCCURRENCE_DURATION).max(first_occurrence.start);
        let mut day = to_local(from)?.date();
        let mut occurrences = Vec::new();
        while day <= last_day {
            if self.starts_on(day) {
                // If a clock change skips the start time, the round trip shifts the whole window.
                let start = to_timestamp(day.to_datetime(first_start.time()))?;
                let end = to_timestamp(to_local(start)?.checked_add(duration).ok()?)?;
                // The first occurrence may start in the second pass of a repeated hour.
                let start = start.max(first_occurrence.start);
                let early_end = self.early_ends.iter().copied().find(|at| *at >= start);
                let end = end.min(self.until).min(early_end.unwrap_or(NEVER));
                if start < cutoff && end > range.start.max(start) {
                    occurrences.push(start..end);
                }
            }
            day = day.tomorrow().ok()?;
        }
        Some(occurrences)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::{ms, ts};

    fn parse_time(text: &str) -> Timestamp {
        ts(text.parse::<jiff::Timestamp>().expect("a time").as_millisecond())
    }

    fn sundays() -> Recurrence {
        Recurrence {
            weekdays: vec![Day::Sunday],
            monthly: Vec::new(),
            time_zone: "Europe/Berlin".into(),
            until: NEVER,
            early_ends: Vec::new(),
        }
    }

    #[test]
    fn keeps_local_time_across_dst_change() {
        let first_occurrence =
            parse_time("2026-10-18T02:00:00Z")..parse_time("2026-10-18T04:00:00Z");
        let occurrences = sundays().occurrences(
            &first_occurrence,
            &(parse_time("2026-10-01T00:00:00Z")..parse_time("2026-11-02T00:00:00Z")),
        );
        let starts: Vec<String> = occurrences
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
        assert!(occurrences.iter().all(|time| time.end - time.start == ms(2 * 3_600_000)));
    }

    #[test]
    fn window_shifts_as_a_whole_if_its_start_is_skipped() {
        let day = parse_time("2027-03-28T00:00+01")..parse_time("2027-03-29T00:00+02");
        for schedule in [sundays(), Recurrence { weekdays: Vec::new(), ..sundays() }] {
            for (usual, shifted) in
                [(["02:00", "03:00"], ["03:00", "04:00"]), (["02:30", "03:15"], ["03:30", "04:15"])]
            {
                let [start, end] = usual.map(|time| parse_time(&format!("2027-03-21T{time}+01")));
                let [from, to] = shifted.map(|time| parse_time(&format!("2027-03-28T{time}+02")));
                let expected = from..to;
                assert_eq!(schedule.occurrences(&(start..end), &day), [expected]);
            }
        }
    }

    #[test]
    fn window_that_starts_in_a_repeated_hour_occurs_and_recurs() {
        for times in [["02:00+02", "02:00+01"], ["02:30+01", "03:30+01"]] {
            let [start, end] = times.map(|time| parse_time(&format!("2027-10-31T{time}")));
            let range = start..start + TimeDelta::from_days(8);
            let occurrences = sundays().occurrences(&(start..end), &range);
            assert_eq!(occurrences[0].start, start);
            assert_eq!(occurrences[1].end - occurrences[1].start, end - start);
        }
    }

    #[test]
    fn recurring_window_includes_current_occurrence_and_stops_at_end_date() {
        let first_occurrence =
            parse_time("2026-06-05T20:00:00Z")..parse_time("2026-06-08T04:00:00Z");
        let weekends = Recurrence {
            weekdays: vec![Day::Friday],
            until: parse_time("2026-06-13T00:00:00Z"),
            ..sundays()
        };
        let now = parse_time("2026-06-07T12:00:00Z");
        assert_eq!(
            weekends.occurrences(&first_occurrence, &(now..now + ms(1))),
            std::slice::from_ref(&first_occurrence)
        );
        let later_occurrences =
            weekends.occurrences(&first_occurrence, &(parse_time("2026-06-09T00:00:00Z")..NEVER));
        let last_occurrence =
            parse_time("2026-06-12T20:00:00Z")..parse_time("2026-06-13T00:00:00Z");
        assert_eq!(later_occurrences, Vec::from([last_occurrence]));
    }

    #[test]
    fn invalid_schedule_reports_each_field() {
        let first_occurrence = ts(0)..ts(0) + MAX_OCCURRENCE_DURATION + ms(1);
        let invalid_schedule = Recurrence { time_zone: "Berlin".into(), until: ts(0), ..sundays() };
        let fields: Vec<String> = invalid_schedule
            .validate(&first_occurrence)
            .into_iter()
            .map(|error| error.field)
            .collect();
        assert_eq!(fields, ["repeats.time_zone", "ends_at", "repeats.until"]);
        assert!(invalid_schedule.occurrences(&first_occurrence, &(ts(0)..NEVER)).is_empty());
    }
}
