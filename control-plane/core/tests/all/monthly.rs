//! Tests monthly maintenance windows against known calendar dates.

use crate::units::ts;
use hyperverge_control_core::notification::month_day::MonthDay;
use hyperverge_control_core::notification::repeat::Recurrence;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use serde_json::{from_value, json};
use std::ops::Range;

fn parse_range(from: &str, to: &str) -> Range<Timestamp> {
    let parse_time = |text: &str| text.parse::<jiff::Timestamp>().expect("a time").as_millisecond();
    ts(parse_time(from))..ts(parse_time(to))
}

fn monthly_schedule(day: &str, zone: &str) -> Recurrence {
    from_value(json!({ "on": [], "monthly": [day], "time_zone": zone })).expect("a schedule")
}

/// Formats the first three occurrences in the Berlin time zone, each as its UTC start time and
/// duration in minutes.
fn format_occurrences(day: &str, requested: &Range<Timestamp>) -> String {
    let schedule = monthly_schedule(day, "Europe/Berlin");
    let first_occurrence =
        schedule.first_occurrence(requested, requested.start).expect("an occurrence");
    let times = schedule.occurrences(
        &first_occurrence,
        &(requested.start..requested.start + TimeDelta::from_days(200)),
    );
    let format_range = |time: &Range<Timestamp>| {
        let start = jiff::Timestamp::from_millisecond(time.start.as_millis()).expect("a time");
        format!(
            "{} {}",
            start.strftime("%m-%d %H:%M"),
            (time.end - time.start) / TimeDelta::from_mins(1)
        )
    };
    times.iter().take(3).map(format_range).collect::<Vec<_>>().join(", ")
}

#[test]
fn monthly_schedule_uses_local_dates_and_clamps_to_month_end() {
    let night = parse_range("2028-01-01T00:30+01:00", "2028-01-01T01:30+01:00");
    for (day, expected) in [
        ("first sunday", "01-01 23:30 60, 02-05 23:30 60, 03-04 23:30 60"),
        ("last friday", "01-27 23:30 60, 02-24 23:30 60, 03-30 22:30 60"),
        ("fourth friday", "01-27 23:30 60, 02-24 23:30 60, 03-23 23:30 60"),
        ("30", "01-29 23:30 60, 02-28 23:30 60, 03-29 22:30 60"),
    ] {
        assert_eq!(format_occurrences(day, &night), expected, "{day}");
    }
}

#[test]
fn dst_change_does_not_drop_or_shift_occurrences() {
    let spring = parse_range("2027-03-01T02:00+01:00", "2027-03-01T03:00+01:00");
    assert_eq!(
        format_occurrences("last sunday", &spring),
        "03-28 01:00 60, 04-25 00:00 60, 05-30 00:00 60"
    );
    let autumn = parse_range("2027-10-01T02:00+02:00", "2027-10-01T03:00+02:00");
    assert_eq!(
        format_occurrences("last sunday", &autumn),
        "10-31 00:00 120, 11-28 01:00 60, 12-26 01:00 60"
    );
}

#[test]
fn monthly_schedule_occurs_twelve_times_per_year() {
    for (zone, offset) in
        [("Europe/Berlin", "+01"), ("America/New_York", "-05"), ("Australia/Lord_Howe", "+11")]
    {
        let first_occurrence =
            parse_range(&format!("2027-01-01T02:00{offset}"), &format!("2027-01-01T02:30{offset}"));
        let years =
            parse_range(&format!("2027-01-01T00:00{offset}"), &format!("2037-01-01T00:00{offset}"));
        for day in ["1", "29", "31", "first sunday", "second sunday", "last sunday"] {
            assert_eq!(
                monthly_schedule(day, zone).occurrences(&first_occurrence, &years).len(),
                120,
                "{day} in {zone}"
            );
        }
    }
}

#[test]
fn month_day_accepts_common_spellings() {
    let input = json!([" First  Sunday", "2nd tuesday", "last_friday", 15, "3rd", 31]);
    let parsed: Vec<MonthDay> = from_value(input).expect("days");
    assert_eq!(
        json!(parsed),
        json!(["first sunday", "second tuesday", "last friday", "15", "3", "last day"])
    );
    for invalid in ["", "0", "-1", "32", "sunday", "fifth sunday", "5th sunday"] {
        assert!(from_value::<MonthDay>(json!(invalid)).is_err(), "{invalid}");
    }
}
