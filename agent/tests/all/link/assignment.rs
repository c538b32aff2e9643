//! Tests that the agent only accepts assignment sets that are addressed to it, correctly signed and
//! newer than its current set.

use crate::link::agent::TestHost;
use crate::link::control_plane::MockControlPlane;
use crate::link::world::{healthy_monitor, monitor};
use bytes::Bytes;
use ed25519_dalek::SigningKey;
use hyperverge_protocol::wire::{Assignment, Outcome};

#[tokio::test(flavor = "multi_thread")]
async fn agent_reports_signed_result_for_every_scheduled_check() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    server.state().initial_frames =
        server.assignment_frames(&host.key(), 7, vec![healthy_monitor(1), healthy_monitor(2)]);

    let agent = host.run();
    server.wait_until("six rows", |state| state.rows().len() >= 6).await;
    agent.stop().await;

    let state = server.state();
    assert_eq!(state.violations, Vec::<String>::new());
    assert_eq!(state.accepted_versions, [7]);
    assert_eq!(state.goodbye_count, 1);
    let batches = state.decoded_batches();
    let numbers: Vec<_> = state
        .stored_batches
        .keys()
        .filter(|(lane, _)| *lane == 1)
        .map(|(_, number)| *number)
        .collect();
    assert_eq!(numbers, (1..=numbers.len() as u64).collect::<Vec<_>>());
    assert!(batches.iter().all(|batch| !batch.undated && batch.set_version <= 7));

    let complete_through_ms = batches.iter().filter_map(|batch| batch.complete_through_ms).max();
    let complete_through_ms = complete_through_ms.expect("said");
    for assignment in [healthy_monitor(1), healthy_monitor(2)] {
        let monitor = u128::from_be_bytes(assignment.monitor_id[..].try_into().expect("16"));
        let rows: Vec<_> = state.rows().into_iter().filter(|((id, _), _)| *id == monitor).collect();
        let slots: Vec<_> = rows.iter().map(|((_, slot), _)| *slot).collect();
        let expected_slots: Vec<_> = (slots[0]..slots[0] + slots.len() as i64).collect();
        assert_eq!(slots, expected_slots, "no slot twice, none left out");
        for (_, row) in &rows {
            assert_eq!(row.outcome, Outcome::Ok as i32);
            let delay_us = row.started_us - row.due_us;
            assert!(
                (-5_000..500_000).contains(&delay_us),
                "started {delay_us} us after it was due"
            );
            assert!(row.ended_us >= row.started_us);
        }
        let last_due_ms = rows.last().expect("rows").1.due_us / 1_000;
        assert!(last_due_ms <= complete_through_ms || complete_through_ms + 1_000 > last_due_ms);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hung_panicking_and_unsupported_monitors_do_not_affect_others() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let unknown_spec = Assignment {
        spec_json: Bytes::from_static(br#"{"name": "x", "target": "https://a.b/", "quantum": 1}"#),
        ..healthy_monitor(4)
    };
    let assignments = vec![
        healthy_monitor(1),
        monitor(2, "hung", "https://example.com/"),
        monitor(3, "crash", "https://example.com/"),
        unknown_spec,
    ];
    server.state().initial_frames = server.assignment_frames(&host.key(), 1, assignments);

    let agent = host.run();
    server
        .wait_until("rows of all four", |state| {
            let rows = state.rows();
            let count = |id| rows.keys().filter(|(monitor_id, _)| *monitor_id == id).count();
            count(1) >= 4 && count(2) >= 1 && count(3) >= 2 && count(4) >= 2
        })
        .await;
    agent.stop().await;

    let state = server.state();
    let reasons = |id: u128| -> Vec<(i32, String)> {
        let rows = state.rows().into_iter().filter(|((monitor_id, _), _)| *monitor_id == id);
        rows.map(|(_, row)| (row.outcome, row.reason)).collect()
    };
    let unsupported = Outcome::Unsupported as i32;
    assert!(reasons(1).iter().all(|(outcome, _)| *outcome == Outcome::Ok as i32));
    for id in [2, 3] {
        assert!(reasons(id).iter().all(|result| *result == (unsupported, "agent_fault".into())));
    }
    assert!(reasons(4).iter().all(|result| *result == (unsupported, "unsupported_spec".into())));
    let missed = state.decoded_batches().iter().flat_map(|batch| batch.missed.clone()).count();
    assert!(missed >= 1, "the hung monitor's later slots are listed");
}

#[tokio::test(flavor = "multi_thread")]
async fn forged_or_outdated_assignments_are_ignored() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let forged_key = SigningKey::from_bytes(&[66; 32]);
    let agent_key = host.key();
    let other_agent_key = SigningKey::from_bytes(&[67; 32]);
    let mut tampered_frames = server.assignment_frames(&agent_key, 12, vec![healthy_monitor(5)]);
    let last_index = tampered_frames[1].len() - 1;
    tampered_frames[1][last_index] ^= 1;
    server.state().initial_frames = [
        server.assignment_frames(&agent_key, 10, vec![healthy_monitor(1)]),
        server.assignment_frames(&agent_key, 9, vec![healthy_monitor(2)]),
        server.assignment_frames_signed_by(&forged_key, &agent_key, 11, vec![healthy_monitor(3)]),
        server.assignment_frames(&other_agent_key, 11, vec![healthy_monitor(4)]),
        tampered_frames,
    ]
    .concat();

    let agent = host.run();
    server.wait_until("rows", |state| state.rows().len() >= 3).await;
    agent.stop().await;

    let state = server.state();
    assert_eq!(state.accepted_versions, [10]);
    assert!(state.rows().keys().all(|(monitor, _)| *monitor == 1), "{:?}", state.rows().keys());
}
