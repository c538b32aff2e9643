//! Tests for the `trace` and `trace_url` fields, and for the trace IDs that agents and the control
//! plane derive.

use hyperverge_protocol::monitor::{MonitorSpec, sends_traceparent, to_agent_json};
use hyperverge_protocol::trace_context::TraceSeed;
use hyperverge_protocol::wire::Details;
use prost::Message;
use uuid::Uuid;

#[test]
fn trace_id_derivation_is_stable() {
    let details = Details { trace_seed: 7, http_version: "2".into(), ..Details::default() };
    let seed = TraceSeed::from_details(&details.encode_to_vec()).expect("a seed");
    assert_eq!(
        seed.context_for_check(5, Uuid::from_u128(9), 2).traceparent(),
        "00-08a1a3530e2c93ed78275354bbc9120b-d680caf37e5acd06-01"
    );
    // A scheduled check's trace context must not depend on the confirmation ID. That field is
    // reused for the agent's boot ID when a result has no reliable timestamp.
    assert_eq!(
        seed.context_for_check(5, Uuid::from_u128(9), 0),
        seed.context_for_check(5, Uuid::nil(), 0)
    );
    assert_eq!(TraceSeed::from_details(&[]), None);
}

#[test]
fn traced_monitor_is_compatible_with_older_agents() {
    let trace_url = Some("https://a.test/{trace_id}".to_owned());
    let spec = MonitorSpec { trace: true, trace_url, ..MonitorSpec::http("a", "https://a.test/") };
    let json = serde_json::to_string(&spec).expect("JSON");
    assert!(sends_traceparent(&json));
    assert!(spec.required_capabilities().is_empty());
    assert!(!to_agent_json(json).contains("trace"));
    assert!(!sends_traceparent(r#"{"expect":{"schema":{"trace":true}}}"#));
}
