//! Tests that a test run of an unsaved monitor executes once and produces only a direct response.

use crate::link::agent::TestHost;
use crate::link::control_plane::{MockControlPlane, now_ms, test_run_frame};
use bytes::Bytes;
use ed25519_dalek::SigningKey;
use hyperverge_protocol::wire::{ResultRow, TrialOrder};
use prost::Message;

fn test_run_request(id: u128, expires_ms: i64) -> TrialOrder {
    TrialOrder {
        trial_id: Bytes::copy_from_slice(&id.to_be_bytes()),
        region: "eu-test".into(),
        spec_json: Bytes::from_static(br#"{"name": "down", "target": "https://example.com/"}"#),
        expires_ms,
        ..TrialOrder::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unsaved_monitor_runs_once_without_storing_results() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let agent_key = host.key();
    let signer = &server.assignment_key;
    let forged_key = SigningKey::from_bytes(&[66; 32]);
    let expires_ms = now_ms() + 60_000;
    server.state().initial_frames = vec![
        test_run_frame(&forged_key, &agent_key, test_run_request(1, expires_ms)),
        test_run_frame(signer, &agent_key, test_run_request(2, now_ms() - 1)),
        test_run_frame(signer, &agent_key, test_run_request(3, expires_ms)),
    ];

    let agent = host.run();
    server.wait_until("an answer", |state| !state.test_run_results.is_empty()).await;
    agent.stop().await;

    let state = server.state();
    assert!(state.hellos[0].capabilities.contains(&"trial:1".to_owned()));
    assert_eq!(
        state.test_run_results.len(),
        1,
        "neither forged nor expired orders are carried out"
    );
    assert_eq!(state.test_run_results[0].trial_id[..], 3u128.to_be_bytes());
    let row = ResultRow::decode(state.test_run_results[0].row.clone()).expect("a row");
    assert_eq!((row.reason.as_str(), row.slot), ("connect_refused", 0));
    assert!(state.rows().is_empty());
}
