//! Human-readable formatting of times, durations and percentages.

use crate::time::{Micros, TimeDelta, Timestamp};
use jiff::tz::TimeZone;

/// The `strftime` pattern of [`format_time`], without the time zone.
pub(crate) const TIME_FORMAT: &str = "%-d %b %Y, %H:%M";
/// The `strftime` pattern of [`format_time_with_seconds`], without the time zone.
pub(crate) const TIME_WITH_SECONDS_FORMAT: &str = "%-d %b %Y, %H:%M:%S";

/// Formats a time as `1 Jan 2027, 14:05 CET`.
pub fn format_time(at: Timestamp, zone: &TimeZone) -> String {
    format_in_zone(at, zone, TIME_FORMAT)
}

/// Formats a time as `1 Jan 2027, 14:05:09 CET`.
pub fn format_time_with_seconds(at: Timestamp, zone: &TimeZone) -> String {
    format_in_zone(at, zone, TIME_WITH_SECONDS_FORMAT)
}

/// Formats a time as `1 Jan 2027, 13:05 UTC`.
pub fn format_utc(at: Timestamp) -> String {
    format_time(at, &TimeZone::UTC)
}

/// Formats a time as `1 Jan 2027, 13:05:09 UTC`.
pub fn format_utc_with_seconds(at: Timestamp) -> String {
    format_time_with_seconds(at, &TimeZone::UTC)
}

fn format_in_zone(at: Timestamp, zone: &TimeZone, pattern: &str) -> String {
    let utc = hyperverge_protocol::date::utc(at.as_millis());
    // Zoned times end just before 9999-12-31, which certificates use to mean "never".
    let Ok(zoned) = utc.to_zoned_datetime(TimeZone::UTC) else {
        return format!("{} UTC", utc.strftime(pattern));
    };
    let local = zoned.with_time_zone(zone.clone());
    let abbreviation = local.strftime("%Z").to_string();
    // Many zones have no abbreviation, and a bare offset such as `-03` is easy to misread.
    let prefix = if abbreviation.starts_with(['+', '-']) { "UTC" } else { "" };
    format!("{} {prefix}{abbreviation}", local.strftime(pattern))
}

/// Formats a timestamp as RFC 3339 in UTC, such as `2026-01-02T03:04:05.000Z`.
pub fn rfc3339(at: Timestamp) -> String {
    hyperverge_protocol::date::rfc3339(at.as_millis())
}

/// Formats a duration using its two largest units, such as `45s`, `12m 5s`, `3h 20m` or `2d 4h`.
pub fn format_elapsed(duration: TimeDelta) -> String {
    let seconds = duration.as_secs().max(0);
    let parts = [
        (seconds / 86_400, "d"),
        (seconds / 3_600 % 24, "h"),
        (seconds / 60 % 60, "m"),
        (seconds % 60, "s"),
    ];

    let largest_unit_index = parts.iter().position(|(count, _)| *count > 0).unwrap_or(3);
    let formatted: Vec<String> = parts[largest_unit_index..]
        .iter()
        .take(2)
        .filter(|(count, unit)| *count > 0 || largest_unit_index == 3 && *unit == "s")
        .map(|(count, unit)| format!("{count}{unit}"))
        .collect();
    formatted.join(" ")
}

/// Formats an outage's duration, such as `12m 5s`, or `about 12m 5s` for an estimate.
pub fn format_outage_duration(duration: TimeDelta, is_estimate: bool) -> String {
    let qualifier = if is_estimate { "about " } else { "" };
    format!("{qualifier}{}", format_elapsed(duration))
}

/// Formats a response time given in microseconds, such as `0.4 ms`, `80 ms` or `2.6 s`.
pub fn format_latency(micros: Micros) -> String {
    let us = micros.as_micros();
    match us {
        ..9_950 => format!("{:.1} ms", us as f64 / 1e3),
        9_950..999_500 => format!("{:.0} ms", us as f64 / 1e3),
        _ => format!("{:.1} s", us as f64 / 1e6),
    }
}

/// Formats a fraction as a percentage, such as `99.95%`. Rounds down, so that `100%` is only shown
/// when it is exact.
pub fn format_percent(fraction: f64, decimals: u8) -> String {
    let scale = 10f64.powi(decimals.into());
    let percent = (fraction * 100.0 * scale + 1e-6).floor() / scale;
    if percent >= 100.0 { "100%".to_owned() } else { format!("{percent:.*}%", decimals.into()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_formatted_in_the_given_zone() {
        let at = Timestamp::from_millis(1_798_808_709_000);
        let zone = |name| TimeZone::get(name).unwrap();
        assert_eq!(format_time(at, &zone("Europe/Berlin")), "1 Jan 2027, 14:05 CET");
        assert_eq!(format_time(at, &zone("America/Sao_Paulo")), "1 Jan 2027, 10:05 UTC-03");
        assert_eq!(format_utc_with_seconds(at), "1 Jan 2027, 13:05:09 UTC");
        assert_eq!(format_utc(Timestamp::MAX), "31 Dec 9999, 23:59 UTC");
    }

    #[test]
    fn formatted_duration_uses_two_largest_units() {
        for (ms, expected) in [
            (0, "0s"),
            (999, "0s"),
            (1_000, "1s"),
            (45_000, "45s"),
            (725_000, "12m 5s"),
            (3_600_000, "1h"),
            (3_605_000, "1h"),
            (12_000_000, "3h 20m"),
            (187_200_000, "2d 4h"),
            (90_061_000, "1d 1h"),
            (-5, "0s"),
        ] {
            assert_eq!(format_elapsed(TimeDelta::from_millis(ms)), expected);
        }
    }
}
