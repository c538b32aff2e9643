//! Converts between UTC dates and milliseconds since the Unix epoch.
//!
//! These functions use jiff's civil time, because the range of its `Timestamp` ends a day before
//! 9999-12-31, which users and registries write to mean "never".

use jiff::SignedDuration;
use jiff::civil::DateTime;
use jiff::fmt::temporal::Pieces;

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);
const SECS_PER_DAY: i32 = 86_400;

/// Converts Unix milliseconds to a UTC date and time, saturating at the end of the year 9999.
pub fn utc(ms: i64) -> DateTime {
    EPOCH.saturating_add(SignedDuration::from_millis(ms))
}

/// Converts a UTC date and time to Unix milliseconds.
pub fn millis(utc: DateTime) -> i64 {
    let since_epoch = utc.duration_since(EPOCH);
    since_epoch.as_secs() * 1_000 + i64::from(since_epoch.subsec_millis())
}

/// Formats Unix milliseconds as RFC 3339 in UTC, for example `2026-01-31T12:00:00.000Z`.
pub fn rfc3339(ms: i64) -> String {
    format!("{:.3}Z", utc(ms))
}

/// Parses an RFC 3339 timestamp into Unix milliseconds, truncating any finer precision.
pub fn parse_rfc3339(text: &str) -> Option<i64> {
    let text = text.to_ascii_uppercase().replacen(' ', "T", 1);
    let (time, offset) = text.split_at(text.rfind(['Z', '+', '-'])?);
    let (datetime, fraction) = time.split_once('.').unwrap_or((time, "0"));

    // Validate the format here, because jiff accepts other ISO 8601 forms and rejects fractions
    // longer than nine digits.
    let digit_pattern = |text: &str| text.replace(|c: char| c.is_ascii_digit(), "0");
    if digit_pattern(datetime) != "0000-00-00T00:00:00"
        || !fraction.bytes().all(|byte| byte.is_ascii_digit())
        || !["Z", "+00:00", "-00:00"].contains(&digit_pattern(offset).as_str())
    {
        return None;
    }

    let text = format!("{datetime}.{fraction:.3}{offset}");
    let pieces = Pieces::parse(&text).ok()?;
    let offset_secs =
        Some(pieces.to_numeric_offset()?.seconds()).filter(|secs| secs.abs() < SECS_PER_DAY)?;
    // jiff clamps a leap second to 59, so add the second back.
    let leap_secs = i32::from(datetime.ends_with("60"));
    let local_ms = millis(pieces.date().to_datetime(pieces.time()?));
    Some(local_ms + i64::from(leap_secs - offset_secs) * 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_day_of_year_9999_round_trips() {
        let max_date = "9999-12-31T23:59:59.000Z";
        assert_eq!(parse_rfc3339(max_date).map(rfc3339).as_deref(), Some(max_date));
        assert_eq!(rfc3339(i64::MAX), "9999-12-31T23:59:59.999Z");
    }

    #[test]
    fn parser_accepts_only_rfc3339() {
        for (text, ms) in [
            ("1970-01-01t01:00:00.0019999999999+01:00", Some(1)),
            ("1970-01-01 00:00:60z", Some(60_000)),
            ("1970-01-01T00:00:00", None),
            ("1970-01-01T00:00Z", None),
            ("19700101T000000Z", None),
            ("1970-01-01T00:00:00.Z", None),
            ("1970-01-01T00:00:00+24:00", None),
            ("1970-01-01T00:00:00Z[UTC]", None),
        ] {
            assert_eq!(parse_rfc3339(text), ms, "{text}");
        }
    }
}
