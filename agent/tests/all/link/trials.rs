//! Tests that a test run of an unsaved monitor executes once and produces only a direct response.

use crate::link::agent::Host;
use crate::link::plane::{Plane, now_ms, trial};
use bytes::Bytes;
use ed25519_dalek::SigningKey;
use hyperverge_protocol::wire::{ResultRow, TrialOrder};
use prost::Message;

fn order(id: u128, expires_ms: i64) -> TrialOrder {
    TrialOrder {
        trial_id: Bytes::copy_from_slice(&id.to_be_bytes()),
        region: "eu-test".into(),
        spec_json: Bytes::from_static(br#"{"name": "down", "target": "https://example.com/"}"#),
        expires_ms,
        ..TrialOrder::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_nobody_has_saved_is_checked_once_and_leaves_no_result() {
    let plane = Plane::start();
    let host = Host::enrolled(&plane).await;
    let (agent, signer) = (host.key(), &plane.assignment_key);
    let forger = SigningKey::from_bytes(&[66; 32]);
    let later = now_ms() + 60_000;
    plane.state().greeting = vec![
        trial(&forger, &agent, order(1, later)),
        trial(signer, &agent, order(2, now_ms() - 1)),
        trial(signer, &agent, order(3, later)),
    ];

    let running = host.run();
    plane.until("an answer", |state| !state.tried.is_empty()).await;
    running.stop().await;

    let state = plane.state();
    assert!(state.hellos[0].capabilities.contains(&"trial:1".to_owned()));
    assert_eq!(state.tried.len(), 1, "neither forged nor expired orders are carried out");
    assert_eq!(state.tried[0].trial_id[..], 3u128.to_be_bytes());
    let row = ResultRow::decode(state.tried[0].row.clone()).expect("a row");
    assert_eq!((row.reason.as_str(), row.slot), ("connect_refused", 0));
    assert!(state.rows().is_empty());
}
