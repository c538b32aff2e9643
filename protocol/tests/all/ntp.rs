//! Tests for NTP monitors: validation, and the encoding of their facts between the agent and the
//! API.

use hyperverge_protocol::expression::{Expression, Facts};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::outcome::{Details, Observation, Outcome, Reason};
use hyperverge_protocol::probes::FactValue::{Number, Text};
use hyperverge_protocol::probes::ntp;
use hyperverge_protocol::wire;
use prost::Message;
use serde_json::{Value, json};

fn read(more: Value) -> Result<MonitorSpec, Vec<String>> {
    let mut spec = json!({ "name": "clock", "kind": "ntp", "target": "time.example.com" });
    for (key, value) in more.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    MonitorSpec::from_json(spec.to_string().as_bytes())
        .map_err(|problems| problems.iter().map(ToString::to_string).collect())
}

#[test]
fn a_target_may_name_a_port() {
    for target in ["time.example.com", "192.0.2.1:1123", "2001:db8::1", "[2001:db8::1]:123"] {
        assert!(read(json!({ "target": target })).is_ok(), "{target}");
    }
    let url = read(json!({ "target": "ntp://time.example.com" })).expect_err("a URL");
    assert_eq!(url, ["target must be a host, such as example.com, not a URL"]);
    let metadata = read(json!({ "target": "169.254.169.254" })).expect_err("metadata");
    assert_eq!(metadata, ["target must not be a cloud metadata service"]);
}

#[test]
fn a_limit_out_of_range_is_refused() {
    for (limits, problem) in [
        (json!({ "expect": { "offset": "0s" } }), "ntp.expect.offset must be more than 0"),
        (json!({ "warn": { "offset": "0s" } }), "ntp.warn.offset must be more than 0"),
        (json!({ "expect": { "stratum": 0 } }), "ntp.expect.stratum must be 1 to 15"),
        (json!({ "warn": { "stratum": 16 } }), "ntp.warn.stratum must be 1 to 15"),
        (
            json!({ "expect": { "ofset": "1s" } }),
            "ntp.expect.ofset is not a known field; did you mean `offset`?",
        ),
    ] {
        assert_eq!(read(json!({ "ntp": limits })).expect_err("refused"), [problem]);
    }
}

/// Default sections must be omitted, because older agents reject sections that they don't
/// recognise.
#[test]
fn a_default_section_is_not_written() {
    for kind in Kind::ALL {
        let target = if kind == Kind::Http { "https://a.example" } else { "a.example" };
        let target = match kind {
            Kind::Tcp | Kind::Tls | Kind::Grpc | Kind::Udp => "a.example:443",
            Kind::Websocket => "wss://a.example",
            Kind::Flow => "https://a.example",
            _ => target,
        };
        let mut spec = json!({ "name": "a", "kind": kind.as_str(), "target": target });
        if kind == Kind::Udp {
            spec["udp"] = json!({ "send": "x" });
        }
        if kind == Kind::Domain {
            spec["interval"] = json!("1h");
        }
        if kind == Kind::Flow {
            spec["flow"] = json!({ "steps": [{ "name": "a", "path": "/" }] });
        }

        let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("good");
        let written = serde_json::to_value(&spec).expect("JSON");
        assert_eq!(written.get("ntp"), None, "{kind:?}");
    }
}

fn details() -> Details {
    let mut details = Details::default();
    details.facts.add(&ntp::OFFSET, Number(-1_500));
    details.facts.add(&ntp::STRATUM, Number(1));
    details.facts.add(&ntp::REFERENCE, Text("GPS".to_owned()));
    details
}

#[test]
fn facts_travel_from_the_agent_to_the_api() {
    let sent = details().to_wire().encode_to_vec();
    let received = wire::Details::decode(&*sent).expect("a message");
    let shown = serde_json::to_value(Details::from_wire(&received)).expect("JSON");
    let expected = json!({ "ntp": { "offset_us": -1_500, "stratum": 1, "reference": "GPS" } });
    assert_eq!(shown, expected);
}

#[test]
fn facts_that_are_unknown_or_of_another_type_are_left_out() {
    let fact = |name: &str, value| wire::Fact { name: name.to_owned(), value };
    let long = "x\n".repeat(1_000);
    let facts = vec![
        fact("ntp.newer", Some(wire::fact::Value::Number(1))),
        fact("ntp.offset", Some(wire::fact::Value::Text("soon".to_owned()))),
        fact("ntp.stratum", None),
        fact("ntp.reference", Some(wire::fact::Value::Text(long))),
    ];

    let read = Details::from_wire(&wire::Details { facts, ..wire::Details::default() });
    let shown = serde_json::to_value(read).expect("JSON");
    assert_eq!(shown, json!({ "ntp": { "reference": "x".repeat(128) } }));
}

#[test]
fn assertions_see_milliseconds() {
    let mut seen = Observation::bare(Outcome::Ok, None, "");
    *seen.details_mut() = details();
    let judged = |source: &str| {
        let expression = Expression::parse(source, Kind::Ntp).expect(source);
        expression.judge(&Facts::new(&seen, &[], b"", false, 0))
    };

    assert_eq!(judged("ntp.offset == -1.5 && ntp.stratum == 1"), Ok(()));
    assert_eq!(judged("ntp.reference == 'GPS' && !has(ntp.round_trip)"), Ok(()));
    let message = judged("ntp.stratum == 2").expect_err("another one");
    assert_eq!(message, "`ntp.stratum == 2` is false: ntp.stratum is 1");
    let other = Expression::parse("ntp.stratum == 1", Kind::Tcp).expect_err("of another kind");
    assert_eq!(other.to_string(), "must not use `ntp.stratum`, which kind tcp does not have");
}

#[test]
fn a_reason_of_the_kind_is_a_word_like_any_other() {
    let reason = Reason::Of(&ntp::UNSYNCHRONISED);
    assert_eq!(reason.as_str(), "ntp_unsynchronised");
    assert_eq!(Reason::parse("ntp_unsynchronised"), Some(reason));
    assert_eq!(Reason::parse("ntp_newer"), None);
}
