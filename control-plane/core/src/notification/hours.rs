//! Weekly schedules that restrict when a route applies.

use super::limits::ROUTE_HOURS;
use super::repeat::{Day, ZONE_RULE, zone};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::problem::FieldProblem;
use jiff::SignedDuration;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

const DAY_MINUTES: i64 = 24 * 60;
/// Maximum number of adjacent spans to merge when looking for the start of an active period.
const JOINED: usize = 32;

/// A weekly recurring period, in local time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = RouteHours))]
pub struct Hours {
    /// The days on which the period starts. An empty list means every day.
    #[serde(default)]
    pub on: Vec<Day>,
    #[serde(default = "midnight")]
    #[cfg_attr(feature = "openapi", schema(example = "09:00"))]
    pub from: String,
    /// The end time. If this is not later than `from`, the period ends on the following day.
    #[serde(default = "midnight")]
    #[cfg_attr(feature = "openapi", schema(example = "17:00"))]
    pub until: String,
    #[cfg_attr(feature = "openapi", schema(example = "Europe/Berlin"))]
    pub time_zone: String,
}

fn midnight() -> String {
    "00:00".to_owned()
}

/// Validates a route's hours and returns all errors.
pub(super) fn check(all: &[Hours]) -> Vec<FieldProblem> {
    if all.len() > ROUTE_HOURS {
        return vec![FieldProblem::new("hours", format!("must be at most {ROUTE_HOURS} spans"))];
    }
    let mut problems = Vec::new();
    for (index, hours) in all.iter().enumerate() {
        for (field, time) in [("from", &hours.from), ("until", &hours.until)] {
            let rule = "must be a time of day from 00:00 to 24:00";
            let problem = || FieldProblem::new(format!("hours[{index}].{field}"), rule);
            problems.extend(minutes(time).is_none().then(problem));
        }
        let problem = || FieldProblem::new(format!("hours[{index}].time_zone"), ZONE_RULE);
        problems.extend(zone(&hours.time_zone).is_none().then(problem));
    }
    problems
}

/// Returns when the current uninterrupted active period started, or `None` if `now` is outside the
/// schedule.
pub(super) fn since(all: &[Hours], now: Timestamp) -> Option<Timestamp> {
    let start_of = |at: Timestamp| all.iter().filter_map(|hours| hours.start_of(at)).min();
    std::iter::successors(start_of(now), |start| start_of(*start - TimeDelta::MILLISECOND))
        .take(JOINED)
        .last()
}

/// Returns the next time after `now` at which the schedule may become active or inactive.
pub(super) fn next_change(all: &[Hours], now: Timestamp) -> Option<Timestamp> {
    all.iter().filter_map(|hours| hours.next_bound(now)).min()
}

impl Hours {
    fn next_bound(&self, at: Timestamp) -> Option<Timestamp> {
        let zone = zone(&self.time_zone)?;
        let today =
            zone.to_datetime(jiff::Timestamp::from_millisecond(at.as_millis()).ok()?).date();
        let bounds = [minutes(&self.from)?, minutes(&self.until)?];
        let bounds = bounds.into_iter().flat_map(|minutes| [minutes, minutes + DAY_MINUTES]);
        bounds.filter_map(|minutes| time_of(&zone, today, minutes)).filter(|it| *it > at).min()
    }

    /// Returns the start of the occurrence that contains `at`, if any.
    fn start_of(&self, at: Timestamp) -> Option<Timestamp> {
        let (zone, from, until) =
            (zone(&self.time_zone)?, minutes(&self.from)?, minutes(&self.until)?);
        let until = if until > from { until } else { until + DAY_MINUTES };
        let today =
            zone.to_datetime(jiff::Timestamp::from_millisecond(at.as_millis()).ok()?).date();
        [today.yesterday().ok()?, today].into_iter().find_map(|day| {
            let span = time_of(&zone, day, from)?..time_of(&zone, day, until)?;
            let is_its_day = self.on.is_empty() || self.on.contains(&Day::of(day));
            (is_its_day && span.contains(&at)).then_some(span.start)
        })
    }
}

fn time_of(zone: &TimeZone, day: Date, minutes: i64) -> Option<Timestamp> {
    let local = day.at(0, 0, 0, 0).checked_add(SignedDuration::from_mins(minutes)).ok()?;
    Some(Timestamp::from_millis(zone.to_timestamp(local).ok()?.as_millisecond()))
}

/// Parses `9:00`, `09:00` or `09:00:00` as minutes since midnight.
fn minutes(time: &str) -> Option<i64> {
    let parts: Option<Vec<u8>> = time.trim().split(':').map(|part| part.parse().ok()).collect();
    let (&[hour, minute] | &[hour, minute, 0]) = parts?.as_slice() else { return None };
    Some(i64::from(hour) * 60 + i64::from(minute)).filter(|all| minute < 60 && *all <= DAY_MINUTES)
}
