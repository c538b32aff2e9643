//! Tests that the agent acts exactly once on each request for extra checks to confirm a failure.

use crate::link::agent::TestHost;
use crate::link::control_plane::{MockControlPlane, confirmation_frame, now_ms};
use crate::link::world::{healthy_monitor, monitor};
use bytes::Bytes;
use ed25519_dalek::SigningKey;
use hyperverge_protocol::wire::{Assignment, BurstOrder};

/// Returns a monitor with a one-hour interval, so that any result during a test comes from a
/// confirmation check.
fn hourly_monitor(id: u128, name: &str) -> Assignment {
    let spec =
        format!(r#"{{"name": "{name}", "target": "https://example.com/", "interval": "1h"}}"#);
    let anchor_ms = now_ms() - 1_000;
    let spec_json = Bytes::from(spec);
    Assignment {
        spec_json,
        anchor_ms,
        interval_ms: 3_600_000,
        first_slot: 1,
        ..healthy_monitor(id)
    }
}

fn confirmation_request(id: u128, monitor: u128, required_failures: u32) -> BurstOrder {
    BurstOrder {
        burst_id: Bytes::copy_from_slice(&id.to_be_bytes()),
        monitor_id: Bytes::copy_from_slice(&monitor.to_be_bytes()),
        revision: 1,
        failures: required_failures,
        asked_ms: now_ms(),
        expires_ms: now_ms() + 60_000,
        ..BurstOrder::default()
    }
}

fn outcomes(server: &MockControlPlane, id: u128) -> Vec<(u32, String)> {
    let rows = server.state().confirmation_rows(id);
    rows.into_iter().map(|row| (row.burst_index, row.reason)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn confirmation_check_runs_immediately_and_repeats_on_failure() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let agent_key = host.key();
    let signer = &server.assignment_key;
    server.state().initial_frames = [
        server.assignment_frames(
            &agent_key,
            1,
            vec![hourly_monitor(1, "down"), hourly_monitor(2, "good")],
        ),
        vec![
            confirmation_frame(signer, &agent_key, confirmation_request(7, 1, 3)),
            confirmation_frame(signer, &agent_key, confirmation_request(8, 2, 3)),
        ],
    ]
    .concat();

    let agent = host.run();
    server
        .wait_until("three failures and a success", |state| {
            state.confirmation_rows(7).len() == 3 && !state.confirmation_rows(8).is_empty()
        })
        .await;
    agent.stop().await;

    let state = server.state();
    assert!(state.hellos[0].capabilities.contains(&"burst:1".to_owned()));
    let failures = state.confirmation_rows(7);
    for (index, row) in (1..).zip(&failures) {
        assert_eq!((row.burst_index, row.reason.as_str()), (index, "connect_refused"));
        assert_eq!(
            (row.slot, row.due_us),
            (0, row.started_us),
            "slot 0 is not ours, yet the newest"
        );
    }

    let gaps = failures.windows(2).map(|pair| pair[1].started_us - pair[0].ended_us);
    // Allow slightly less than one second, because the clock offset may change between checks.
    assert!(gaps.min() >= Some(900_000));
    let successes: Vec<_> = state.confirmation_rows(8).iter().map(|row| row.burst_index).collect();
    assert_eq!(successes, [1], "one success is enough");
    assert!(
        state.rows().is_empty()
            && state.decoded_batches().iter().all(|batch| batch.missed.is_empty())
    );
    assert_eq!(state.violations, Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_confirmation_requests_are_ignored() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let agent_key = host.key();
    let signer = &server.assignment_key;
    let forged_key = SigningKey::from_bytes(&[66; 32]);
    let other_agent_key = SigningKey::from_bytes(&[67; 32]);
    let mut tampered_frame = confirmation_frame(signer, &agent_key, confirmation_request(3, 1, 1));
    let last_index = tampered_frame.len() - 1;
    tampered_frame[last_index] ^= 1;
    let expired_request = BurstOrder { expires_ms: now_ms() - 1, ..confirmation_request(4, 1, 1) };
    let distant_expiry =
        BurstOrder { expires_ms: now_ms() + 86_400_000, ..confirmation_request(5, 1, 1) };
    let unknown_revision = BurstOrder { revision: 2, ..confirmation_request(6, 1, 1) };
    let invalid_id =
        BurstOrder { burst_id: Bytes::from_static(b"short"), ..confirmation_request(7, 1, 1) };
    server.state().initial_frames = [
        server.assignment_frames(&agent_key, 1, vec![hourly_monitor(1, "down")]),
        vec![
            confirmation_frame(&forged_key, &agent_key, confirmation_request(1, 1, 1)),
            confirmation_frame(signer, &other_agent_key, confirmation_request(2, 1, 1)),
            tampered_frame,
            confirmation_frame(signer, &agent_key, expired_request),
            confirmation_frame(signer, &agent_key, distant_expiry),
            confirmation_frame(signer, &agent_key, unknown_revision),
            confirmation_frame(signer, &agent_key, invalid_id),
            confirmation_frame(signer, &agent_key, confirmation_request(8, 9, 1)),
            confirmation_frame(signer, &agent_key, confirmation_request(9, 1, 1)),
        ],
    ]
    .concat();

    let agent = host.run();
    server.wait_until("the last one", |state| !state.confirmation_rows(9).is_empty()).await;
    agent.stop().await;
    let rows = server.state().decoded_batches().into_iter().flat_map(|batch| batch.rows);
    assert_eq!(rows.count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicate_confirmation_request_runs_once() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let agent_key = host.key();
    let signer = &server.assignment_key;
    let first_request = confirmation_frame(signer, &agent_key, confirmation_request(1, 1, 1));
    let assignment_frames =
        server.assignment_frames(&agent_key, 1, vec![hourly_monitor(1, "down")]);
    server.state().initial_frames =
        [assignment_frames.clone(), vec![first_request.clone(), first_request.clone()]].concat();
    let agent = host.run();
    server.wait_until("its answer", |state| !state.confirmation_rows(1).is_empty()).await;

    server.state().initial_frames =
        vec![first_request, confirmation_frame(signer, &agent_key, confirmation_request(2, 1, 1))];
    server.go_offline();
    server.go_online();
    server
        .wait_until("the answer of another", |state| !state.confirmation_rows(2).is_empty())
        .await;
    agent.stop().await;

    for id in [1, 2] {
        assert_eq!(outcomes(&server, id), [(1, "connect_refused".to_owned())]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_checks_are_reported_once_while_confirming_failure() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let agent_key = host.key();
    let signer = &server.assignment_key;
    let assignment = monitor(1, "down", "https://example.com/");
    server.state().initial_frames = [
        server.assignment_frames(&agent_key, 1, vec![assignment]),
        vec![confirmation_frame(signer, &agent_key, confirmation_request(1, 1, 4))],
    ]
    .concat();

    let agent = host.run();
    server
        .wait_until("the burst and its slots", |state| {
            state.confirmation_rows(1).len() == 4 && state.rows().len() >= 4
        })
        .await;
    agent.stop().await;

    let state = server.state();
    let reported_slots: Vec<i64> = state.rows().keys().map(|(_, slot)| *slot).collect();
    let (_, missed_slots) = state.slot_coverage(1);
    let first_slot = reported_slots.iter().chain(&missed_slots).min().copied().expect("rows");
    let last_slot = reported_slots.iter().max().copied().expect("rows");
    for slot in first_slot..=last_slot {
        let occurrences =
            usize::from(reported_slots.contains(&slot)) + usize::from(missed_slots.contains(&slot));
        assert_eq!(occurrences, 1, "slot {slot}");
    }
}
