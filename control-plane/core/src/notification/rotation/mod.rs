//! On-call rotations, in which a route's channels take turns.
//!
//! [`Schedule`] calculates the shifts from the rotation and the time. Only a shift that was in
//! progress during an edit is stored ([`KeptShift`]).

mod schedule;

pub use schedule::{KeptShift, OnCall, Schedule, Shift};

use super::limits::{MAX_FOLLOW_UP_DELAY, MAX_ROTATION_OVERRIDES, MAX_SHIFT_DAYS, MAX_TIME_BYTES};
use super::repeat::{INVALID_TIME_ZONE_MESSAGE, find_time_zone};
use super::route::validate_channel_names;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::format_utc;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::names::{NAME_RULE, is_slug, slugs};
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::redaction::excerpt;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use std::ops::Range;

const HOUR_MS: u64 = 3_600_000;
const INVALID_TIME_MESSAGE: &str = "must be a date and time, such as 2027-01-04T09:00";

/// Notifies one channel at a time, in addition to the route's own channels.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Rotation {
    /// Names of the channels, in the order of their shifts. Disabled channels are skipped.
    #[serde(deserialize_with = "slugs")]
    pub channels: Vec<String>,
    /// The length of a shift, in whole hours of local time. Defaults to a week.
    #[serde(default = "default_shift_length")]
    #[cfg_attr(feature = "openapi", schema(example = "7d"))]
    pub every: Span,
    /// When the first channel's first shift starts. Later shifts are counted from this local time.
    #[cfg_attr(feature = "openapi", schema(example = "2027-01-04T09:00"))]
    #[serde(deserialize_with = "trimmed")]
    pub starts: String,
    #[cfg_attr(feature = "openapi", schema(example = "Europe/Berlin"))]
    #[serde(deserialize_with = "trimmed")]
    pub time_zone: String,
    /// Also notify the next channel in the list if an incident is unacknowledged for this long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub escalate_after: Option<Span>,
    /// Periods in which another channel is on call. They must not overlap. Omit the field to keep
    /// the stored overrides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overrides: Option<Vec<Override>>,
    /// Stored separately, so that it never appears in files, requests or diffs.
    #[serde(skip)]
    pub kept_shift: Option<KeptShift>,
}

fn default_shift_length() -> Span {
    Span::from_secs(7 * 86_400)
}

/// A period in which a channel replaces whichever channel is scheduled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = RotationOverride))]
pub struct Override {
    #[serde(deserialize_with = "slugs")]
    pub channel: String,
    /// A time without an offset is in the rotation's time zone.
    #[cfg_attr(feature = "openapi", schema(example = "2027-01-12T18:00"))]
    #[serde(deserialize_with = "trimmed")]
    pub from: String,
    #[cfg_attr(feature = "openapi", schema(example = "2027-01-13T09:00"))]
    #[serde(deserialize_with = "trimmed")]
    pub until: String,
}

impl Rotation {
    pub fn overrides(&self) -> &[Override] {
        self.overrides.as_deref().unwrap_or_default()
    }

    /// Prepares this rotation to replace `stored`. The channel whose turn it is keeps its shift,
    /// unless it was removed.
    pub fn continue_from(
        &mut self,
        stored: &Self,
        is_enabled: impl Fn(&str) -> bool,
        now: Timestamp,
    ) {
        let is_same_schedule = (&self.channels, self.every, &self.starts, &self.time_zone)
            == (&stored.channels, stored.every, &stored.starts, &stored.time_zone);
        if is_same_schedule {
            self.kept_shift.clone_from(&stored.kept_shift);
        } else if let Some(schedule) = Schedule::new(stored, is_enabled) {
            self.kept_shift = schedule.keep_shift(&self.channels, now);
        }
    }

    /// Parses a time, which is in the rotation's time zone unless it has an offset.
    pub fn parse_time(&self, text: &str) -> Option<Timestamp> {
        let zone = find_time_zone(&self.time_zone)?;
        let instant = text.trim().parse::<jiff::Timestamp>().ok();
        let instant = instant.or_else(|| zone.to_timestamp(parse_local(text, &zone)?).ok())?;
        Some(Timestamp::from_millis(instant.as_millisecond()))
    }

    /// Only new times are limited in length, so that stored rotations keep working.
    fn is_valid_time(&self, text: &str) -> bool {
        text.len() <= MAX_TIME_BYTES && self.parse_time(text).is_some()
    }

    /// Returns `true` if the override ended by `at`.
    pub fn has_ended(&self, entry: &Override, at: Timestamp) -> bool {
        self.parse_time(&entry.until).is_some_and(|until| until <= at)
    }

    /// Adds an override, which by default lasts from `now` until the end of that shift. It is merged with
    /// overlapping overrides for the same channel, and only shortens an override whose start it repeats.
    /// Overrides that are too old to affect an escalation are dropped. The result still needs validating.
    pub fn add_override(
        &mut self,
        channel: String,
        from: Option<&str>,
        until: Option<&str>,
        now: Timestamp,
    ) -> Result<(), FieldProblem> {
        let parse = |field, text: Option<&str>| {
            let parse =
                |text| self.parse_time(text).ok_or(FieldProblem::new(field, INVALID_TIME_MESSAGE));
            text.map(parse).transpose()
        };
        let has_explicit_end = until.is_some();
        let from = parse("from", from)?.unwrap_or(now.floor(TimeDelta::from_secs(1)));
        let until = parse("until", until)?
            .or_else(|| Schedule::new(self, |_| true)?.next_boundary(from))
            .filter(|until| *until > now.max(from))
            .ok_or(FieldProblem::new("until", "must be in the future, and later than `from`"))?;

        let cutoff = now - TimeDelta::from_std(MAX_FOLLOW_UP_DELAY.0);
        let mut merged = from..until;
        let mut overrides = self.overrides().to_vec();
        overrides.retain(|entry| {
            let Some(period) = self.period(entry) else { return true };
            let is_replaced = entry.channel == channel && period.start < until && from < period.end;
            if is_replaced {
                let is_same_start = period.start.max(now) == from.max(now);
                merged.start = merged.start.min(period.start);
                if !(is_same_start && has_explicit_end) {
                    merged.end = merged.end.max(period.end);
                }
            }
            !is_replaced && period.end > cutoff
        });
        // With an offset, the override stays in place if the rotation's time zone changes.
        let [from, until] = [merged.start, merged.end].map(|time| self.format_time(time));
        overrides.push(Override { channel, from, until });
        self.overrides = Some(overrides);
        Ok(())
    }

    fn format_time(&self, at: Timestamp) -> String {
        let instant = jiff::Timestamp::from_millisecond(at.as_millis()).unwrap_or_default();
        let zone = find_time_zone(&self.time_zone).unwrap_or(TimeZone::UTC);
        instant.display_with_offset(zone.to_offset(instant)).to_string()
    }

    /// Returns `true` if an override is in progress, which rules out another channel's override.
    pub fn is_overridden(&self, at: Timestamp) -> bool {
        self.overrides()
            .iter()
            .filter_map(|entry| self.period(entry))
            .any(|span| span.contains(&at))
    }

    /// Formats the times of an override for a message. Returns an empty string if they are invalid.
    pub fn describe_period(&self, entry: &Override) -> String {
        let Some(Range { start, end }) = self.period(entry) else { return String::new() };
        format!("from {} until {}", format_utc(start), format_utc(end))
    }

    fn period(&self, entry: &Override) -> Option<Range<Timestamp>> {
        Some(self.parse_time(&entry.from)?..self.parse_time(&entry.until)?)
    }

    /// Returns the length of a shift in hours, if it is valid.
    fn shift_hours(&self) -> Option<i64> {
        let millis = self.every.as_millis();
        let hours = i64::try_from(millis / HOUR_MS).ok()?;
        (millis.is_multiple_of(HOUR_MS) && (1..=24 * MAX_SHIFT_DAYS).contains(&hours))
            .then_some(hours)
    }

    /// Validates the rotation and returns all errors.
    pub(super) fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = validate_channel_names(&self.channels, "rotation.channels");
        if self.shift_hours().is_none() {
            let rule = format!(
                "must be a whole number of hours from 1h to {MAX_SHIFT_DAYS}d, not {}",
                self.every
            );
            problems.push(FieldProblem::new("rotation.every", rule));
        }
        if let Some(delay) = self.escalate_after {
            let rule = if delay.0.is_zero() || delay > MAX_FOLLOW_UP_DELAY {
                Some(format!("must be more than 0s and at most 7d, not {delay}"))
            } else {
                (self.channels.len() == 1).then(|| "needs at least two channels".to_owned())
            };
            problems.extend(rule.map(|rule| FieldProblem::new("rotation.escalate_after", rule)));
        }

        if find_time_zone(&self.time_zone).is_none() {
            problems.push(FieldProblem::new("rotation.time_zone", INVALID_TIME_ZONE_MESSAGE));
            return problems;
        }
        if !self.is_valid_time(&self.starts) {
            problems.push(FieldProblem::new("rotation.starts", INVALID_TIME_MESSAGE));
        }
        problems.extend(self.validate_overrides());
        problems
    }

    fn validate_overrides(&self) -> Vec<FieldProblem> {
        let overrides = self.overrides();
        if overrides.len() > MAX_ROTATION_OVERRIDES {
            let rule = format!("must have at most {MAX_ROTATION_OVERRIDES} entries");
            return vec![FieldProblem::new("rotation.overrides", rule)];
        }

        let periods: Vec<_> = overrides.iter().map(|entry| self.period(entry)).collect();
        let mut problems = Vec::new();
        for (index, entry) in overrides.iter().enumerate() {
            let mut report = |field: &str, rule: &str| {
                problems
                    .push(FieldProblem::new(format!("rotation.overrides[{index}].{field}"), rule));
            };
            if !is_slug(&entry.channel) {
                report("channel", NAME_RULE);
            }
            for (field, text) in [("from", &entry.from), ("until", &entry.until)] {
                if !self.is_valid_time(text) {
                    report(field, INVALID_TIME_MESSAGE);
                }
            }

            let Some(period) = &periods[index] else { continue };
            let overlaps = |other: &Option<Range<Timestamp>>| {
                other
                    .as_ref()
                    .is_some_and(|other| other.start < period.end && period.start < other.end)
            };
            if period.is_empty() {
                report("until", "must be later than `from`");
            } else if let Some(position) = periods[..index].iter().position(overlaps) {
                let other = &overrides[position];
                let rule = format!(
                    "overlaps the override for {}, {}; remove or shorten that override first",
                    excerpt(&other.channel, MAX_TIME_BYTES),
                    self.describe_period(other)
                );
                report("from", &rule);
            }
        }
        problems
    }
}

/// Parses a date with an optional time of day. A time with an offset is converted to `zone`.
fn parse_local(text: &str, zone: &TimeZone) -> Option<DateTime> {
    let text = text.trim();
    text.parse().map(|instant| zone.to_datetime(instant)).or_else(|_| text.parse()).ok()
}
