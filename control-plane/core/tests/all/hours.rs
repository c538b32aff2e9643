//! Tests time zone handling in routes' active hours and in notification messages.

use crate::units::ts;
use hyperverge_control_core::notification::route::Route;
use hyperverge_control_core::notification::{Message, in_time_zone};
use serde_json::{Value, json};

fn route(more: Value) -> Route {
    let mut route = json!({ "name": "day", "channels": ["chat"] });
    route
        .as_object_mut()
        .expect("the example is valid")
        .extend(more.as_object().expect("the example is valid").clone());
    serde_json::from_value(route).expect("the example is valid")
}

fn since(hours: Value, now: &str) -> Option<String> {
    let now = now.parse::<jiff::Timestamp>().expect("the example is valid").as_millisecond();
    let since = route(json!({ "hours": hours })).applies_since(ts(now))?;
    Some(
        jiff::Timestamp::from_millisecond(since.as_millis())
            .expect("the example is valid")
            .to_string(),
    )
}

#[test]
fn night_belongs_to_the_day_on_which_it_begins() {
    let night = json!([{ "on": ["saturday"], "from": "22:00", "until": "6:00", "time_zone": "europe/berlin" }]);
    // Daylight saving time ends during this night.
    for (now, wanted) in [
        ("2026-10-24T19:59:59Z", None),
        ("2026-10-24T20:00:00Z", Some("2026-10-24T20:00:00Z")),
        ("2026-10-25T04:59:59Z", Some("2026-10-24T20:00:00Z")),
        ("2026-10-25T05:00:00Z", None),
        ("2026-10-25T22:00:00Z", None),
    ] {
        assert_eq!(since(night.clone(), now).as_deref(), wanted, "{now}");
    }
}

#[test]
fn whole_days_in_a_row_are_one_span() {
    let weekend = json!([{ "on": ["saturday", "sunday"], "time_zone": "UTC" }]);
    assert_eq!(since(weekend, "2026-06-07T23:59:00Z").as_deref(), Some("2026-06-06T00:00:00Z"));
}

#[test]
fn wrong_hours_and_steps_name_their_fields() {
    let wrong = route(json!({
        "hours": [{ "from": "9am", "until": "24:01", "time_zone": "Berlin" }],
        "escalate": [{ "after": "10m", "channels": [] }, { "after": "5m", "channels": ["a"] }],
    }));
    let fields: Vec<String> = wrong.check().into_iter().map(|problem| problem.field).collect();
    let wanted = [
        "escalate[0].channels",
        "escalate[1].after",
        "hours[0].from",
        "hours[0].until",
        "hours[0].time_zone",
    ];
    assert_eq!(fields, wanted);
}

#[test]
fn message_shows_times_in_the_zone_of_its_channel() {
    let mut message = Message {
        headline: "é UTC".into(),
        lead: "from 2026-01-02 23:30:00 UTC to 2026-07-02 03:04:05 UTC.".into(),
        notes: Vec::new(),
        facts: Vec::new(),
        regions: Vec::new(),
        members: Vec::new(),
        link: String::new(),
        actions: Vec::new(),
    };
    in_time_zone(&mut message, "Europe/Berlin");
    assert_eq!(message.lead, "from 2026-01-03 00:30:00 CET to 2026-07-02 05:04:05 CEST.");
    assert_eq!(message.headline, "é UTC");
}
