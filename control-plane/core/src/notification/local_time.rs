//! Converts the times in a message to its channel's time zone.
//!
//! Summaries are stored with UTC times long before the channel is known, so the conversion is
//! applied to the finished message.

use super::Message;
use super::repeat::{INVALID_TIME_ZONE_MESSAGE, find_time_zone};
use crate::time::Timestamp;
use crate::time_text::{
    TIME_FORMAT, TIME_WITH_SECONDS_FORMAT, format_time, format_time_with_seconds,
};
use hyperverge_protocol::date;
use hyperverge_protocol::problem::FieldProblem;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// The patterns of times in a message, each with its length. Two-digit days come first, because
/// their last digit would also parse as a day.
const TIME_PATTERNS: [(&str, usize); 5] = [
    (TIME_FORMAT, "12 Jan 2026, 03:04".len()),
    (TIME_FORMAT, "2 Jan 2026, 03:04".len()),
    (TIME_WITH_SECONDS_FORMAT, "12 Jan 2026, 03:04:05".len()),
    (TIME_WITH_SECONDS_FORMAT, "2 Jan 2026, 03:04:05".len()),
    // Summaries stored by versions up to 0.4.0.
    ("%Y-%m-%d %H:%M:%S", "2026-01-02 03:04:05".len()),
];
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
    let facts = facts.iter_mut().filter(|fact| !fact.is_quotation());
    for text in [headline, lead].into_iter().chain(lists).chain(facts.map(|fact| &mut fact.text)) {
        *text = localise_text(text, &zone);
    }
}

/// Converts every UTC time in `text` to `zone`.
pub(super) fn localise_text(text: &str, zone: &TimeZone) -> String {
    text.split_inclusive(UTC_SUFFIX)
        .map(|part| convert_trailing_time(part, zone).unwrap_or_else(|| part.to_owned()))
        .collect()
}

/// Converts the UTC time at the end of `part` to `zone`. Returns `None` if `part` doesn't end with
/// a time.
fn convert_trailing_time(part: &str, zone: &TimeZone) -> Option<String> {
    let text = part.strip_suffix(UTC_SUFFIX)?;
    TIME_PATTERNS.into_iter().find_map(|(pattern, length)| {
        let (prefix, time) = text.split_at_checked(text.len().checked_sub(length)?)?;
        if !time.starts_with(|c: char| c.is_ascii_digit()) {
            return None;
        }
        let at = Timestamp::from_millis(date::millis(DateTime::strptime(pattern, time).ok()?));
        let format = if pattern == TIME_FORMAT { format_time } else { format_time_with_seconds };
        Some(format!("{prefix}{}", format(at, zone)))
    })
}
