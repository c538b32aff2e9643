//! When cron runs a line of a crontab.
//!
//! croner finds the next time on the wall clock. The rules for changes of the clock are those of
//! Debian's cron:
//!
//! | the line | a skipped time | a repeated time |
//! |---|---|---|
//! | has a minute or an hour that begins with `*` | does not run | runs twice |
//! | has a fixed time | runs when the clock has changed | runs once |

use crate::time::{TimeDelta, Timestamp};
use croner::Cron;
use croner::parser::{CronParser, Seconds, Year};
use jiff::SignedDuration;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// Words that people can write instead of five fields.
const NAMED: [(&str, &str); 7] = [
    ("@hourly", "0 * * * *"),
    ("@daily", "0 0 * * *"),
    ("@midnight", "0 0 * * *"),
    ("@weekly", "0 0 * * 0"),
    ("@monthly", "0 0 1 * *"),
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
];
/// The first and the last value of each field.
const RANGES: [(u32, u32); 5] = [(0, 59), (0, 23), (1, 31), (1, 12), (0, 7)];
const SECOND: SignedDuration = SignedDuration::from_secs(1);

/// Debian's cron reads only the first three letters of these.
const LONG_NAMES: &str = "monday tuesday wednesday thursday friday saturday sunday january february \
    march april june july august september october november december";

fn with_short_names(line: &str) -> String {
    let names = LONG_NAMES.split_whitespace();
    names.fold(line.to_ascii_uppercase(), |line, name| {
        line.replace(&name.to_ascii_uppercase(), &name[..3].to_ascii_uppercase())
    })
}

/// A line of a crontab, in a time zone.
#[derive(Debug)]
pub struct Crontab {
    pattern: Cron,
    is_fixed: bool,
    zone: TimeZone,
}

impl Crontab {
    /// Reads five fields, or a word such as `@daily`.
    pub fn parse(line: &str, zone: TimeZone) -> Option<Self> {
        let named = NAMED.iter().find(|(name, _)| line.trim().eq_ignore_ascii_case(name));
        let fields: Vec<&str> = named.map_or(line, |(_, line)| line).split_whitespace().collect();
        let [minute, hour, day, _, weekday] = fields[..] else { return None };
        let parser = CronParser::builder()
            .seconds(Seconds::Disallowed)
            .year(Year::Disallowed)
            .sloppy_ranges(true)
            // Otherwise either of them is enough.
            .dom_and_dow(day.starts_with('*') || weekday.starts_with('*'));
        let fields: Vec<String> = fields.iter().zip(RANGES).map(without_long_steps).collect();
        let pattern = parser.build().parse(&with_short_names(&fields.join(" "))).ok()?;
        Some(Self { pattern, is_fixed: !minute.starts_with('*') && !hour.starts_with('*'), zone })
    }

    /// The first run after `after_ms`. `None` if it never runs, as on the 30th of February.
    pub fn next(&self, after_ms: Timestamp) -> Option<Timestamp> {
        let mut from = jiff::Timestamp::from_second(
            after_ms.div_euclid(TimeDelta::from_secs(1)).checked_add(1)?,
        )
        .ok()?;
        loop {
            let offset = self.zone.to_offset(from);
            let wall = self.on_wall_clock(offset.to_datetime(from))?;
            let at = offset.to_timestamp(wall).ok()?;
            match self.zone.following(from).next().filter(|change| change.timestamp() <= at) {
                Some(change) => {
                    from = change.timestamp();
                    if self.is_fixed && wall < change.offset().to_datetime(from) {
                        return Some(Timestamp::from_millis(from.as_millisecond()));
                    }
                }
                None if self.is_fixed && self.zone.to_timestamp(wall).ok()? < at => {
                    from = at.checked_add(SECOND).ok()?;
                }
                None => return Some(Timestamp::from_millis(at.as_millisecond())),
            }
        }
    }

    /// The first match at `from` or later.
    fn on_wall_clock(&self, from: DateTime) -> Option<DateTime> {
        // croner has its own version of jiff.
        let from: croner_jiff::civil::DateTime = from.to_string().parse().ok()?;
        self.pattern.find_next_occurrence(&from, true).ok()?.to_string().parse().ok()
    }
}

/// Cron takes a step that is longer than its field, such as `*/60`, for the first value.
fn without_long_steps((field, (first, last)): (&&str, (u32, u32))) -> String {
    let item = |item: &str| match item.split_once('/') {
        Some((range, step)) if step.parse().is_ok_and(|step: u32| step > last - first) => {
            range.split('-').next().unwrap_or(range).replace('*', &first.to_string())
        }
        _ => item.to_owned(),
    };
    field.split(',').map(item).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;

    #[test]
    fn line_runs_when_cron_runs_it() {
        let ms = |text: &str| text.parse::<jiff::Timestamp>().expect("a time").as_millisecond();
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
                crontab.and_then(|it| it.next(ts(ms(after)))),
                Some(ts(ms(next))),
                "{line} after {after}"
            );
        }
    }
}
