//! Timestamps in API requests and responses. Responses use RFC 3339 in UTC, with millisecond
//! precision.

use hyperverge_control_core::calendar::Calendar;
use hyperverge_control_core::time;
use hyperverge_protocol::date;
use jiff::civil::DateTime;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt;

/// A timestamp in UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(value_type = String, format = DateTime, example = "2026-01-31T12:00:00.000Z"))]
pub struct Timestamp(pub i64);

impl From<time::Timestamp> for Timestamp {
    fn from(at: time::Timestamp) -> Self {
        Self(at.as_millis())
    }
}

impl From<Timestamp> for time::Timestamp {
    fn from(at: Timestamp) -> Self {
        Self::from_millis(at.0)
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&date::rfc3339(self.0))
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// The error message for an invalid timestamp.
pub const INVALID_TIMESTAMP_MESSAGE: &str =
    "must be a time such as 2026-01-31T12:00:00Z or 2026-01-31 12:00 (UTC)";

/// Accepted formats without an offset, which default to UTC. Leading zeros are optional.
const FORMATS_WITHOUT_OFFSET: [&str; 3] = ["%Y-%m-%dT%H:%M:%S%.f", "%Y-%m-%dT%H:%M", "%Y-%m-%d"];

/// Accepted Unix timestamps, covering the years 2001 to 5138. The ranges for seconds and
/// milliseconds do not overlap, so the unit can be inferred.
const UNIX_SECONDS: std::ops::Range<u64> = 1_000_000_000..100_000_000_000;
const UNIX_MILLIS: std::ops::Range<u64> = 1_000_000_000_000..100_000_000_000_000;

/// Converts a Unix timestamp in either seconds or milliseconds to milliseconds.
fn unix_to_millis(number: u64) -> Option<i64> {
    let millis = match number {
        seconds if UNIX_SECONDS.contains(&seconds) => seconds * 1_000,
        millis if UNIX_MILLIS.contains(&millis) => millis,
        _ => return None,
    };
    i64::try_from(millis).ok()
}

/// Parses an RFC 3339 timestamp with an optional offset, a date (as midnight) or a Unix timestamp.
///
/// Returns milliseconds since the Unix epoch, or `None` if the input is invalid or before 1970.
pub fn parse(text: &str) -> Option<i64> {
    // Accept the Unicode minus sign, which appears in text copied from typeset documents.
    let text = text.trim().to_ascii_uppercase().replace('\u{2212}', "-");
    if let Ok(number) = text.parse() {
        return unix_to_millis(number);
    }

    let text = match text.strip_suffix("UTC").or_else(|| text.strip_suffix("GMT")) {
        Some(time) => format!("{}Z", time.trim_end()),
        None => text,
    };

    // Restore the offset's `+`, which is decoded as a space if it was not escaped in a query
    // string.
    let text = match text.rsplit_once(' ') {
        Some((time, offset)) if time.contains('T') => format!("{time}+{offset}"),
        _ => text.replacen(' ', "T", 1),
    };

    // Add the seconds and the colon in the offset, which RFC 3339 requires but users often omit.
    let text = match text.split_at_checked("2026-01-31T12:00".len()) {
        Some((minutes, offset)) if offset.starts_with(['Z', '+', '-']) => {
            format!("{minutes}:00{offset}")
        }
        _ => text,
    };
    let text = match text.split_at_checked(text.len().saturating_sub("+0200".len())) {
        Some((time, offset)) if time.contains(':') && is_offset_without_colon(offset) => {
            format!("{time}{}:{}", &offset[..3], &offset[3..])
        }
        _ => text,
    };

    let parse_without_offset = || {
        FORMATS_WITHOUT_OFFSET.into_iter().find_map(|format| DateTime::strptime(format, &text).ok())
    };
    date::parse_rfc3339(&text)
        .or_else(|| date::parse_rfc3339(&format!("{text}Z")))
        .or_else(|| parse_without_offset().map(date::millis))
        .filter(|ms| *ms >= 0)
}

/// Like [`parse`], but interprets a time without an offset in the calendar's time zone.
pub fn parse_in(text: &str, calendar: &Calendar) -> Option<i64> {
    let normalised = text.trim().to_ascii_uppercase().replacen(' ', "T", 1);
    let local_time = FORMATS_WITHOUT_OFFSET
        .into_iter()
        .find_map(|format| DateTime::strptime(format, &normalised).ok());
    local_time
        .map(|local_time| calendar.to_timestamp(local_time).as_millis())
        .or_else(|| parse(text))
        .filter(|ms| *ms >= 0)
}

/// Returns `true` if `text` is an offset without a colon, such as the `+0200` printed by
/// `date +%z`.
fn is_offset_without_colon(text: &str) -> bool {
    text.strip_prefix(['+', '-']).is_some_and(|rest| rest.bytes().all(|b| b.is_ascii_digit()))
}

impl std::str::FromStr for Timestamp {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse(text).map(Self).ok_or(INVALID_TIMESTAMP_MESSAGE)
    }
}

impl<'de> Deserialize<'de> for Timestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(TimestampVisitor)
    }
}

struct TimestampVisitor;

impl de::Visitor<'_> for TimestampVisitor {
    type Value = Timestamp;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(INVALID_TIMESTAMP_MESSAGE.trim_start_matches("must be "))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Timestamp, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Timestamp, E> {
        unix_to_millis(number).map(Timestamp).ok_or_else(|| E::custom(INVALID_TIMESTAMP_MESSAGE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn serialisation_always_includes_milliseconds() {
        let json = |ms| serde_json::to_string(&Timestamp(ms)).expect("serialises");
        assert_eq!(json(1_769_860_800_000), "\"2026-01-31T12:00:00.000Z\"");
        assert_eq!(json(1), "\"1970-01-01T00:00:00.001Z\"");
    }

    #[test]
    fn display_clamps_to_end_of_year_9999() {
        let far_future: Timestamp = "9999-12-31T23:30:00-01:00".parse().unwrap();
        assert_eq!(far_future.to_string(), "9999-12-31T23:59:59.999Z");
    }

    #[test]
    fn parses_common_timestamp_formats() {
        const NOON: i64 = 1_769_860_800_000;
        for text in [
            "2026-01-31T12:00:00.000Z",
            "2026-01-31t12:00:00z",
            "2026-01-31T13:30:00.0009+01:30",
            "2026-01-31T13:30:00 01:30",
            "2026-01-31 12:00:00Z",
            "2026-01-31T13:00+01:00",
            "2026-01-31T12:00:00",
            " 2026-01-31 12:00 ",
            "2026-01-31T14:00:00+0200",
            "2026-01-31 12:00 UTC",
            "2026-1-31 12:00",
            "2026-01-31T11:00:00\u{2212}01:00",
            "1769860800",
            "1769860800000",
        ] {
            assert_eq!(parse(text), Some(NOON), "{text}");
        }
        assert_eq!(parse("2026-01-31"), Some(NOON - 12 * 3_600_000));
        for text in ["", "now", "31.01.2026", "01/02/2026", "2026-02-30", "20260131", "1900-01-01"]
        {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
