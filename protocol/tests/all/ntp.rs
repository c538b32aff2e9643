//! Tests for NTP monitors: validation, and the encoding of their result details between the agent
//! and the API.

use hyperverge_protocol::expression::{Expression, Facts};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::outcome::{Details, Observation, Outcome, Reason};
use hyperverge_protocol::probes::FactValue::{Number, Text};
use hyperverge_protocol::probes::ntp;
use hyperverge_protocol::wire;
use prost::Message;
use serde_json::{Value, json};

fn parse_monitor(overrides: Value) -> Result<MonitorSpec, Vec<String>> {
    let mut spec = json!({ "name": "clock", "kind": "ntp", "target": "time.example.com" });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    MonitorSpec::from_json(spec.to_string().as_bytes())
        .map_err(|problems| problems.iter().map(ToString::to_string).collect())
}

#[test]
fn ntp_target_must_be_host_with_optional_port() {
    for target in ["time.example.com", "192.0.2.1:1123", "2001:db8::1", "[2001:db8::1]:123"] {
        assert!(parse_monitor(json!({ "target": target })).is_ok(), "{target}");
    }
    let url_errors =
        parse_monitor(json!({ "target": "ntp://time.example.com" })).expect_err("a URL");
    assert_eq!(url_errors, ["target must be a host, such as example.com, not a URL"]);
    let metadata_errors =
        parse_monitor(json!({ "target": "169.254.169.254" })).expect_err("metadata");
    assert_eq!(metadata_errors, ["target must not be a cloud metadata service"]);
}

#[test]
fn out_of_range_thresholds_are_rejected() {
    for (limits, problem) in [
        (
            json!({ "expect": { "offset": "0s" } }),
            "ntp.expect.offset must be greater than 0, not 0s",
        ),
        (json!({ "warn": { "offset": "0s" } }), "ntp.warn.offset must be greater than 0, not 0s"),
        (
            json!({ "expect": { "stratum": 0 } }),
            "ntp.expect.stratum must be between 1 and 15, not 0",
        ),
        (json!({ "warn": { "stratum": 16 } }), "ntp.warn.stratum must be between 1 and 15, not 16"),
        (
            json!({ "expect": { "ofset": "1s" } }),
            "ntp.expect.ofset is not a known field; did you mean `offset`?",
        ),
    ] {
        assert_eq!(parse_monitor(json!({ "ntp": limits })).expect_err("refused"), [problem]);
    }
}

/// Default sections must be omitted, because older agents reject sections that they don't
/// recognise.
#[test]
fn default_ntp_section_is_not_serialised() {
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
        let serialised = serde_json::to_value(&spec).expect("JSON");
        assert_eq!(serialised.get("ntp"), None, "{kind:?}");
    }
}

fn sample_details() -> Details {
    let mut details = Details::default();
    details.facts.add(&ntp::OFFSET, Number(-1_500));
    details.facts.add(&ntp::STRATUM, Number(1));
    details.facts.add(&ntp::REFERENCE, Text("GPS".to_owned()));
    details
}

#[test]
fn ntp_details_convert_from_wire_format_to_json() {
    let encoded = sample_details().to_wire().encode_to_vec();
    let decoded = wire::Details::decode(&*encoded).expect("a message");
    let actual = serde_json::to_value(Details::from_wire(&decoded)).expect("JSON");
    let expected = json!({ "ntp": { "offset_us": -1_500, "stratum": 1, "reference": "GPS" } });
    assert_eq!(actual, expected);
}

#[test]
fn unknown_or_mistyped_detail_fields_are_dropped() {
    let fact = |name: &str, value| wire::Fact { name: name.to_owned(), value };
    let long_text = "x\n".repeat(1_000);
    let facts = vec![
        fact("ntp.newer", Some(wire::fact::Value::Number(1))),
        fact("ntp.offset", Some(wire::fact::Value::Text("soon".to_owned()))),
        fact("ntp.stratum", None),
        fact("ntp.reference", Some(wire::fact::Value::Text(long_text))),
    ];

    let decoded = Details::from_wire(&wire::Details { facts, ..wire::Details::default() });
    let actual = serde_json::to_value(decoded).expect("JSON");
    assert_eq!(actual, json!({ "ntp": { "reference": "x".repeat(128) } }));
}

#[test]
fn assertions_read_ntp_offset_in_milliseconds() {
    let mut observation = Observation::new(Outcome::Ok, None, "");
    *observation.details_mut() = sample_details();
    let evaluate = |source: &str| {
        let expression = Expression::parse(source, Kind::Ntp).expect(source);
        expression.check(&Facts::new(&observation, &[], b"", false, 0))
    };

    assert_eq!(evaluate("ntp.offset == -1.5 && ntp.stratum == 1"), Ok(()));
    assert_eq!(evaluate("ntp.reference == 'GPS' && !has(ntp.round_trip)"), Ok(()));
    let message = evaluate("ntp.stratum == 2").expect_err("another one");
    assert_eq!(message, "`ntp.stratum == 2` is false: ntp.stratum is 1");
    let wrong_kind_error =
        Expression::parse("ntp.stratum == 1", Kind::Tcp).expect_err("of another kind");
    assert_eq!(
        wrong_kind_error.to_string(),
        "uses `ntp.stratum`, which is not available for tcp checks"
    );
}

#[test]
fn ntp_failure_reason_round_trips_through_string() {
    let reason = Reason::Of(&ntp::UNSYNCHRONISED);
    assert_eq!(reason.as_str(), "ntp_unsynchronised");
    assert_eq!(Reason::parse("ntp_unsynchronised"), Some(reason));
    assert_eq!(Reason::parse("ntp_newer"), None);
}
