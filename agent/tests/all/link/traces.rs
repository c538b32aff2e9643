//! Tests for traceroute requests. Traces through real routers are tested in
//! `testing/harness/fleet/test_paths.py`.

use crate::link::agent::TestHost;
use crate::link::control_plane::{MockControlPlane, now_ms, trace_frame};
use ed25519_dalek::SigningKey;
use hyperverge_protocol::wire::TraceOrder;

#[tokio::test(flavor = "multi_thread")]
async fn only_valid_traceroute_requests_are_executed() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let agent_key = host.key();
    let signer = &server.assignment_key;
    let unknown_key = SigningKey::from_bytes(&[66; 32]);
    let request = |id: u8, ttl_ms: i64| TraceOrder {
        trace_id: vec![id; 16].into(),
        address: "127.0.0.1:0".into(),
        expires_ms: now_ms() + ttl_ms,
        ..TraceOrder::default()
    };
    server.state().initial_frames = vec![
        trace_frame(&unknown_key, &agent_key, request(1, 60_000)),
        trace_frame(signer, &unknown_key, request(2, 60_000)),
        trace_frame(signer, &agent_key, request(3, -60_000)),
        trace_frame(signer, &agent_key, request(4, 60_000)),
    ];

    let agent = host.run();
    server.wait_until("an answer", |state| !state.trace_results.is_empty()).await;
    agent.stop().await;
    let trace_ids: Vec<u8> =
        server.state().trace_results.iter().map(|result| result.trace_id[0]).collect();
    assert_eq!(trace_ids, [4]);
}
