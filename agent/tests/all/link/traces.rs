//! Tests for traceroute requests. Traces through real routers are tested in
//! `testing/harness/fleet/test_paths.py`.

use crate::link::agent::Host;
use crate::link::plane::{Plane, now_ms, trace};
use ed25519_dalek::SigningKey;
use hyperverge_protocol::wire::TraceOrder;

#[tokio::test(flavor = "multi_thread")]
async fn only_a_valid_order_for_this_agent_is_answered() {
    let plane = Plane::start();
    let host = Host::enrolled(&plane).await;
    let (agent, signer) = (host.key(), &plane.assignment_key);
    let stranger = SigningKey::from_bytes(&[66; 32]);
    let order = |id: u8, life_ms: i64| TraceOrder {
        trace_id: vec![id; 16].into(),
        address: "127.0.0.1:0".into(),
        expires_ms: now_ms() + life_ms,
        ..TraceOrder::default()
    };
    plane.state().greeting = vec![
        trace(&stranger, &agent, order(1, 60_000)),
        trace(signer, &stranger, order(2, 60_000)),
        trace(signer, &agent, order(3, -60_000)),
        trace(signer, &agent, order(4, 60_000)),
    ];

    let running = host.run();
    plane.until("an answer", |state| !state.traced.is_empty()).await;
    running.stop().await;
    let answered: Vec<u8> = plane.state().traced.iter().map(|answer| answer.trace_id[0]).collect();
    assert_eq!(answered, [4]);
}
