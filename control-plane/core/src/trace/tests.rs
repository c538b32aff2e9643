//! Tests for traceroute summaries and scheduling.

use super::*;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Reason;

/// Builds a path from space-separated hops, where `*` is a hop that didn't reply and `?` is a
/// hidden address.
fn path(hops: &str, end: TraceEnd) -> Path {
    let hop =
        |word: &str| wire::Hop { address: word.into(), round_trip_us: (word != "*").then_some(9) };
    let hops = hops.split_whitespace().map(hop).collect();
    Path::from_wire(&TraceAnswer { hops, end: end.into(), ..TraceAnswer::default() })
}

#[test]
fn summary_names_the_last_router_and_never_the_target() {
    let last = "The last router that answered is";
    for (hops, end, words) in [
        ("::1 * ::3", TraceEnd::NoAnswer, format!("{last} ::3 (hop 3)")),
        ("::1 ?", TraceEnd::NoAnswer, format!("{last} hop 2 (address hidden)")),
        ("::1 * ::9", TraceEnd::Refused, format!("Refused at hop 3. {last} ::1 (hop 1)")),
        ("::9", TraceEnd::Refused, "Refused at hop 1".into()),
        ("::1 * ::9", TraceEnd::Connected, "Connected at hop 3".into()),
        ("", TraceEnd::NoAnswer, "Neither the target nor a router answered".into()),
    ] {
        let path = path(hops, end);
        assert_eq!(path.summary(), words);
        assert_eq!(Path::from_wire(&path.to_wire()), path);
    }
}

#[test]
fn oversized_answer_is_cut() {
    assert_eq!(path(&"::1 ".repeat(500), TraceEnd::NoAnswer).hops.len(), 30);
    let (end, message) = (TraceEnd::NotTraced.into(), "€".repeat(9_000));
    let path = Path::from_wire(&TraceAnswer { end, message, ..TraceAnswer::default() });
    assert!(path.summary().len() < 600);
}

#[test]
fn region_traces_each_address_once_unless_it_fails_later() {
    let known = |address, end| KnownTrace { address, end };
    let (good, bad) = (known("a", PathEnd::Connected), known("a", PathEnd::NoAnswer));
    for (traces, address, is_failing, needed) in [
        (vec![], "a", false, true),
        (vec![good], "b", false, false),
        (vec![good], "a", true, true),
        (vec![good, good], "a", true, false),
        (vec![bad], "a", true, false),
        (vec![known("a", PathEnd::Pending)], "a", true, false),
        (vec![bad], "b", true, true),
        (vec![bad; 4], "b", true, false),
    ] {
        assert_eq!(is_needed(&traces, address, is_failing), needed, "{traces:?} {address}");
    }
    assert!(serves(PathEnd::NoAnswer, true) && !serves(PathEnd::Connected, true));
}

#[test]
fn only_failed_tcp_connections_are_traced() {
    assert!(CONNECT_FAILURES.iter().all(|word| Reason::parse(word).is_some()));
    for (rest, by_tcp) in [
        (r#""target": "https://a.example""#, true),
        (r#""target": "https://a.example", "http": {"version": "3"}"#, false),
        (r#""target": "a.example", "kind": "icmp""#, false),
        (r#""target": "a.example", "kind": "dns""#, false),
        (r#""target": "a.example", "kind": "dns", "dns": {"transport": "tcp"}"#, true),
    ] {
        let spec =
            MonitorSpec::from_json(format!(r#"{{"name": "a", {rest}}}"#).as_bytes()).unwrap();
        assert_eq!(is_by_tcp(&spec), by_tcp, "{rest}");
    }
}
