//! Converts the times in a message to its channel's time zone.
//!
//! Summaries are stored with UTC times long before the channel is known, so the conversion is
//! applied to the finished message.

use super::Message;
use super::repeat::{ZONE_RULE, zone};
use hyperverge_protocol::problem::FieldProblem;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// The time format produced by [`crate::time_text::utc`].
const FORMAT: &str = "%Y-%m-%d %H:%M:%S";
const FORMAT_BYTES: usize = "2026-01-02 03:04:05".len();
const UTC: &str = " UTC";

/// Validates a channel's `time_zone`.
pub fn check_time_zone(name: &str) -> Option<FieldProblem> {
    zone(name).is_none().then(|| FieldProblem::new("time_zone", ZONE_RULE))
}

/// Converts every UTC time in `message` to the named time zone.
pub fn in_time_zone(message: &mut Message, name: &str) {
    let Some(zone) = zone(name) else { return };
    let Message { headline, lead, notes, facts, regions, members, .. } = message;
    let lists = notes.iter_mut().chain(regions).chain(members);
    for text in
        [headline, lead].into_iter().chain(lists).chain(facts.iter_mut().map(|it| &mut it.text))
    {
        *text = text
            .split_inclusive(UTC)
            .map(|part| converted(part, &zone).unwrap_or_else(|| part.to_owned()))
            .collect();
    }
}

/// Converts the UTC time at the end of `part` to `zone`. Returns `None` if `part` doesn't end with
/// a time.
fn converted(part: &str, zone: &TimeZone) -> Option<String> {
    let text = part.strip_suffix(UTC)?;
    let (before, time) = text.split_at_checked(text.len().checked_sub(FORMAT_BYTES)?)?;
    let time = DateTime::strptime(FORMAT, time).ok()?.to_zoned(TimeZone::UTC).ok()?;
    let local = time.with_time_zone(zone.clone());
    Some(format!("{before}{} {}", local.strftime(FORMAT), local.strftime("%Z")))
}
