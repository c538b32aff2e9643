//! Computes when a cron expression next runs.
//!
//! The croner crate finds the next matching wall clock time. Daylight saving transitions follow the
//! rules of Debian's cron:
//!
//! | Expression | Skipped time | Repeated time |
//! |---|---|---|
//! | Minute or hour starts with `*` | Doesn't run | Runs twice |
//! | Fixed time | Runs right after the transition | Runs once |

use crate::time::{TimeDelta, Timestamp};
use croner::Cron;
use croner::parser::{CronParser, Seconds, Year};
use jiff::SignedDuration;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// Aliases that can be used instead of a five-field expression.
const ALIASES: [(&str, &str); 7] = [
    ("@hourly", "0 * * * *"),
    ("@daily", "0 0 * * *"),
    ("@midnight", "0 0 * * *"),
    ("@weekly", "0 0 * * 0"),
    ("@monthly", "0 0 1 * *"),
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
];
/// The minimum and maximum value of each field.
const FIELD_RANGES: [(u32, u32); 5] = [(0, 59), (0, 23), (1, 31), (1, 12), (0, 7)];
const FIELD_NAMES: [&str; 5] = ["minute", "hour", "day of month", "month", "day of week"];
const SECOND: SignedDuration = SignedDuration::from_secs(1);

/// Full day and month names, of which Debian's cron only reads the first three letters.
const LONG_NAMES: &str = "monday tuesday wednesday thursday friday saturday sunday january february \
    march april june july august september october november december";

fn abbreviate_names(expression: &str) -> String {
    let names = LONG_NAMES.split_whitespace();
    names.fold(expression.to_ascii_uppercase(), |text, name| {
        text.replace(&name.to_ascii_uppercase(), &name[..3].to_ascii_uppercase())
    })
}

/// A cron expression and the time zone in which it is evaluated.
#[derive(Debug)]
pub struct Crontab {
    pattern: Cron,
    is_fixed_time: bool,
    zone: TimeZone,
}

impl Crontab {
    /// Parses a five-field cron expression, or an alias such as `@daily`.
    pub fn parse(expression: &str, zone: TimeZone) -> Option<Self> {
        let alias = ALIASES.iter().find(|(name, _)| expression.trim().eq_ignore_ascii_case(name));
        let fields: Vec<&str> =
            alias.map_or(expression, |(_, line)| line).split_whitespace().collect();
        let [minute, hour, day, _, weekday] = fields[..] else { return None };

        let parser = CronParser::builder()
            .seconds(Seconds::Disallowed)
            .year(Year::Disallowed)
            .sloppy_ranges(true)
            // As in cron, matching either the day of month or the weekday is enough, unless one of
            // them starts with `*`.
            .dom_and_dow(day.starts_with('*') || weekday.starts_with('*'));
        let fields: Vec<String> =
            fields.iter().zip(FIELD_RANGES).map(normalise_oversized_steps).collect();
        let pattern = parser.build().parse(&abbreviate_names(&fields.join(" "))).ok()?;
        Some(Self {
            pattern,
            is_fixed_time: !minute.starts_with('*') && !hour.starts_with('*'),
            zone,
        })
    }

    /// Describes the first invalid field of a five-field expression.
    pub(super) fn describe_invalid_field(expression: &str) -> Option<String> {
        let fields: [&str; 5] = Vec::from_iter(expression.split_whitespace()).try_into().ok()?;
        let index = (0..fields.len()).find(|&index| {
            let mut isolated = ["*"; 5];
            isolated[index] = fields[index];
            Self::parse(&isolated.join(" "), TimeZone::UTC).is_none()
        })?;
        let (min, max) = FIELD_RANGES[index];
        Some(format!("the {} must be {min} to {max}, not {}", FIELD_NAMES[index], fields[index]))
    }

    /// Returns the first run after the given time, or `None` if the expression never matches (such
    /// as 30 February).
    pub fn next_after(&self, after: Timestamp) -> Option<Timestamp> {
        let mut search_start =
            jiff::Timestamp::from_second(after.div_euclid(TimeDelta::from_secs(1)).checked_add(1)?)
                .ok()?;
        loop {
            let offset = self.zone.to_offset(search_start);
            let local_time = self.next_local_match(offset.to_datetime(search_start))?;
            let at = offset.to_timestamp(local_time).ok()?;
            match self
                .zone
                .following(search_start)
                .next()
                .filter(|transition| transition.timestamp() <= at)
            {
                Some(transition) => {
                    search_start = transition.timestamp();
                    if self.is_fixed_time
                        && local_time < transition.offset().to_datetime(search_start)
                    {
                        return Some(Timestamp::from_millis(search_start.as_millisecond()));
                    }
                }
                None if self.is_fixed_time && self.zone.to_timestamp(local_time).ok()? < at => {
                    search_start = at.checked_add(SECOND).ok()?;
                }
                None => return Some(Timestamp::from_millis(at.as_millisecond())),
            }
        }
    }

    /// Returns the first matching wall clock time at or after `from`.
    fn next_local_match(&self, from: DateTime) -> Option<DateTime> {
        self.pattern.find_next_occurrence(&from, true).ok()
    }
}

/// Replaces a step that exceeds its field's range, such as `*/60`, with the range's first value, as
/// cron does.
fn normalise_oversized_steps((field, (first, last)): (&&str, (u32, u32))) -> String {
    let normalise = |item: &str| match item.split_once('/') {
        Some((range, step)) if step.parse().is_ok_and(|step: u32| step > last - first) => {
            range.split('-').next().unwrap_or(range).replace('*', &first.to_string())
        }
        _ => item.to_owned(),
    };
    field.split(',').map(normalise).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_field_is_named() {
        let description = Crontab::describe_invalid_field("0 24 * * mon");
        assert_eq!(description.as_deref(), Some("the hour must be 0 to 23, not 24"));
        assert_eq!(Crontab::describe_invalid_field("0 3 * *"), None);
    }
    use crate::time::units::ts;

    #[test]
    fn next_run_matches_debian_cron() {
        let parse_time =
            |text: &str| text.parse::<jiff::Timestamp>().expect("a time").as_millisecond();
        for (line, after, next) in [
            ("30 2 * * *", "2027-10-31T02:30+02", "2027-11-01T02:30+01"),
            ("30 2 * * *", "2027-10-31T02:10+01", "2027-11-01T02:30+01"),
            ("30 * * * *", "2027-10-31T02:30+02", "2027-10-31T02:30+01"),
            ("30 2 * * *", "2027-03-27T02:30+01", "2027-03-28T03:00+02"),
            ("*/30 2 * * *", "2027-03-27T02:30+01", "2027-03-29T02:00+02"),
            ("0 0 L * *", "2027-11-30T00:00+01", "2027-12-31T00:00+01"),
            ("0 0 15W * *", "2027-05-01T00:00+02", "2027-05-14T00:00+02"),
            ("*/60\t*/24 * * *", "2027-01-01T00:00+01", "2027-01-02T00:00+01"),
            ("0 0 */2 * 1", "2027-01-01T00:00+01", "2027-01-11T00:00+01"),
        ] {
            let crontab = Crontab::parse(line, TimeZone::get("Europe/Berlin").expect("a zone"));
            assert_eq!(
                crontab.and_then(|crontab| crontab.next_after(ts(parse_time(after)))),
                Some(ts(parse_time(next))),
                "{line} after {after}"
            );
        }
    }
}
