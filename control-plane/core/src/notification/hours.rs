//! Weekly schedules that restrict when a route applies.

use super::limits::{MAX_ROUTE_HOURS, MAX_TIME_BYTES};
use super::repeat::{Day, INVALID_TIME_ZONE_MESSAGE, find_time_zone};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use jiff::SignedDuration;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

const MINUTES_PER_DAY: i64 = 24 * 60;
/// Maximum number of adjacent spans to merge when looking for the start of an active period.
const MAX_MERGED_SPANS: usize = 32;

/// A weekly recurring period, in local time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = RouteHours))]
pub struct Hours {
    /// The days on which the period starts. An empty list means every day.
    #[serde(default)]
    pub on: Vec<Day>,
    #[serde(default = "midnight", deserialize_with = "trimmed")]
    #[cfg_attr(feature = "openapi", schema(example = "09:00"))]
    pub from: String,
    /// The end time. If this is not later than `from`, the period ends on the following day.
    #[serde(default = "midnight", deserialize_with = "trimmed")]
    #[cfg_attr(feature = "openapi", schema(example = "17:00"))]
    pub until: String,
    #[cfg_attr(feature = "openapi", schema(example = "Europe/Berlin"))]
    #[serde(deserialize_with = "trimmed")]
    pub time_zone: String,
}

fn midnight() -> String {
    "00:00".to_owned()
}

/// Validates a route's hours and returns all errors.
pub(super) fn validate(schedule: &[Hours]) -> Vec<FieldProblem> {
    if schedule.len() > MAX_ROUTE_HOURS {
        return vec![FieldProblem::new(
            "hours",
            format!("must have at most {MAX_ROUTE_HOURS} time ranges"),
        )];
    }
    let mut problems = Vec::new();
    for (index, hours) in schedule.iter().enumerate() {
        for (field, time) in [("from", &hours.from), ("until", &hours.until)] {
            let message = "must be a time of day from 00:00 to 24:00";
            let problem = || FieldProblem::new(format!("hours[{index}].{field}"), message);
            if time.len() > MAX_TIME_BYTES || parse_time_of_day(time).is_none() {
                problems.push(problem());
            }
        }
        let problem =
            || FieldProblem::new(format!("hours[{index}].time_zone"), INVALID_TIME_ZONE_MESSAGE);
        problems.extend(find_time_zone(&hours.time_zone).is_none().then(problem));
    }
    problems
}

/// Returns when the current uninterrupted active period started, or `None` if `now` is outside the
/// schedule.
pub(super) fn active_since(schedule: &[Hours], now: Timestamp) -> Option<Timestamp> {
    let span_start =
        |at: Timestamp| schedule.iter().filter_map(|hours| hours.occurrence_start(at)).min();
    std::iter::successors(span_start(now), |start| span_start(*start - TimeDelta::MILLISECOND))
        .take(MAX_MERGED_SPANS)
        .last()
}

/// Returns the next time after `now` at which the schedule may become active or inactive.
pub(super) fn next_change(schedule: &[Hours], now: Timestamp) -> Option<Timestamp> {
    schedule.iter().filter_map(|hours| hours.next_boundary(now)).min()
}

impl Hours {
    fn next_boundary(&self, at: Timestamp) -> Option<Timestamp> {
        let zone = find_time_zone(&self.time_zone)?;
        let today =
            zone.to_datetime(jiff::Timestamp::from_millisecond(at.as_millis()).ok()?).date();
        let bounds = [parse_time_of_day(&self.from)?, parse_time_of_day(&self.until)?];
        let bounds = bounds.into_iter().flat_map(|minutes| [minutes, minutes + MINUTES_PER_DAY]);
        bounds
            .filter_map(|minutes| local_timestamp(&zone, today, minutes))
            .filter(|boundary| *boundary > at)
            .min()
    }

    /// Returns the start of the occurrence that contains `at`, if any.
    fn occurrence_start(&self, at: Timestamp) -> Option<Timestamp> {
        let zone = find_time_zone(&self.time_zone)?;
        let from = parse_time_of_day(&self.from)?;
        let until = parse_time_of_day(&self.until)?;
        let until = if until > from { until } else { until + MINUTES_PER_DAY };
        let today =
            zone.to_datetime(jiff::Timestamp::from_millisecond(at.as_millis()).ok()?).date();
        [today.yesterday().ok()?, today].into_iter().find_map(|day| {
            let span = local_timestamp(&zone, day, from)?..local_timestamp(&zone, day, until)?;
            let is_scheduled_day = self.on.is_empty() || self.on.contains(&Day::from_date(day));
            (is_scheduled_day && span.contains(&at)).then_some(span.start)
        })
    }
}

fn local_timestamp(zone: &TimeZone, day: Date, minutes: i64) -> Option<Timestamp> {
    let local = day.at(0, 0, 0, 0).checked_add(SignedDuration::from_mins(minutes)).ok()?;
    Some(Timestamp::from_millis(zone.to_timestamp(local).ok()?.as_millisecond()))
}

/// Parses `9:00`, `09:00` or `09:00:00` as minutes since midnight.
fn parse_time_of_day(time: &str) -> Option<i64> {
    let parts: Option<Vec<u8>> = time.trim().split(':').map(|part| part.parse().ok()).collect();
    let (&[hour, minute] | &[hour, minute, 0]) = parts?.as_slice() else { return None };
    Some(i64::from(hour) * 60 + i64::from(minute))
        .filter(|total| minute < 60 && *total <= MINUTES_PER_DAY)
}
