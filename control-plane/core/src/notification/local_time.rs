//! Converts the times in a message to its channel's time zone.
//!
//! Summaries are stored with UTC times long before the channel is known, so the conversion is
//! applied to the finished message.

use super::Message;
use super::repeat::{INVALID_TIME_ZONE_MESSAGE, find_time_zone};
use hyperverge_protocol::problem::FieldProblem;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// The time format produced by [`crate::time_text::format_utc`].
const FORMAT: &str = "%Y-%m-%d %H:%M:%S";
const FORMATTED_LEN: usize = "2026-01-02 03:04:05".len();
const UTC_SUFFIX: &str = " UTC";

/// Validates a channel's `time_zone`.
pub fn validate_time_zone(name: &str) -> Option<FieldProblem> {
    find_time_zone(name)
        .is_none()
        .then(|| FieldProblem::new("time_zone", INVALID_TIME_ZONE_MESSAGE))
}

/// Converts every UTC time in `message` to the named time zone.
pub fn localise_times(message: &mut Message, zone_name: &str) {
    let Some(zone) = find_time_zone(zone_name) else { return };
    let Message { headline, lead, notes, facts, regions, members, .. } = message;
    let lists = notes.iter_mut().chain(regions).chain(members);
    for text in
        [headline, lead].into_iter().chain(lists).chain(facts.iter_mut().map(|fact| &mut fact.text))
    {
        *text = text
            .split_inclusive(UTC_SUFFIX)
            .map(|part| convert_trailing_time(part, &zone).unwrap_or_else(|| part.to_owned()))
            .collect();
    }
}

/// Converts the UTC time at the end of `part` to `zone`. Returns `None` if `part` doesn't end with
/// a time.
fn convert_trailing_time(part: &str, zone: &TimeZone) -> Option<String> {
    let text = part.strip_suffix(UTC_SUFFIX)?;
    let (prefix, time) = text.split_at_checked(text.len().checked_sub(FORMATTED_LEN)?)?;
    let time = DateTime::strptime(FORMAT, time).ok()?.to_zoned(TimeZone::UTC).ok()?;
    let local = time.with_time_zone(zone.clone());
    Some(format!("{prefix}{} {}", local.strftime(FORMAT), local.strftime("%Z")))
}
