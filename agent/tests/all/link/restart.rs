//! Tests that kill or stop the agent binary. No persisted batch may be lost, no sequence number may
//! be reused for different data, and every scheduled check must be accounted for.

use crate::link::agent::{TestHost, wait_for};
use crate::link::control_plane::{MockControlPlane, MockState, now_ms};
use crate::link::world::closed_port_monitor;
use hyperverge_protocol::wire::{Assignment, ResultBatch};
use std::collections::BTreeSet;

/// Asserts that every check scheduled up to `complete_through_ms` either has exactly one result or
/// is reported as missed.
fn assert_all_slots_reported(state: &MockState, assignment: &Assignment) {
    assert_eq!(state.violations, Vec::<String>::new());
    let monitor = u128::from_be_bytes(assignment.monitor_id[..].try_into().expect("16 bytes"));
    let complete_through_ms = state
        .decoded_batches()
        .iter()
        .filter_map(|batch: &ResultBatch| batch.complete_through_ms)
        .max();
    let last_slot = (complete_through_ms.expect("said") - assignment.anchor_ms).div_euclid(1_000);
    let (rows, missed_slots) = state.slot_coverage(monitor);

    assert!(last_slot > assignment.first_slot, "some time passed");
    for slot in assignment.first_slot..=last_slot {
        match rows.get(&slot) {
            Some(count) => assert_eq!(*count, 1, "slot {slot} has one row"),
            None => {
                assert!(missed_slots.contains(&slot), "slot {slot} is neither there nor missed")
            }
        }
    }
    let double_reported: Vec<_> =
        missed_slots.iter().filter(|slot| rows.contains_key(slot)).collect();
    assert_eq!(double_reported, Vec::<&i64>::new(), "a slot with a row is not missed");
}

#[tokio::test(flavor = "multi_thread")]
async fn persisted_batches_are_delivered_after_crash() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let monitor = closed_port_monitor(1);
    {
        let mut state = server.state();
        state.initial_frames = server.assignment_frames(&host.key(), 1, vec![monitor.clone()]);
        state.ignore_batches = true;
    }

    let mut process = host.spawn();
    server.wait_until("three batches", |state| state.received_batches.len() >= 3).await;
    process.kill().await.expect("killed");
    let persisted_batches: BTreeSet<_> = server.state().received_batches.keys().copied().collect();

    server.state().ignore_batches = false;
    let mut process = host.spawn();
    server
        .wait_until("they are stored", |state| {
            persisted_batches.iter().all(|key| state.stored_batches.contains_key(key))
                && state.rows().len() >= 5
        })
        .await;
    let ack_log_line = wait_for("the log says so", async || {
        host.read_log().lines().find(|line| line.contains("batch acknowledged")).map(str::to_owned)
    })
    .await;
    process.kill().await.expect("killed");

    let state = server.state();
    assert_all_slots_reported(&state, &monitor);
    assert!(state.rows().values().all(|row| row.reason == "connect_refused"));
    let event: serde_json::Value = serde_json::from_str(&ack_log_line).expect("JSON");
    assert!(event["lane"].is_string() && event["number"].is_u64() && event["stored"].is_u64());
    let slots: Vec<(uuid::Uuid, u64, i64)> =
        serde_json::from_str(event["slots"].as_str().expect("text")).expect("JSON in it");
    assert!(slots.iter().all(|(id, revision, _)| id.as_u128() == 1 && *revision == 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn agent_keeps_checking_after_offline_restart() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let monitor = closed_port_monitor(1);
    server.state().initial_frames = server.assignment_frames(&host.key(), 4, vec![monitor.clone()]);
    let mut process = host.spawn();
    server.wait_until("rows", |state| state.rows().len() >= 2).await;
    wait_for("the clock is kept", async || {
        host.config.state_dir.join("clock.json").exists().then_some(())
    })
    .await;

    server.go_offline();
    process.kill().await.expect("killed");
    let mut process = host.spawn();
    let address = host.wait_for_address(2).await;
    wait_for("backlog", async || {
        let metrics = host.get(address, "/metrics").await;
        let line = metrics
            .lines()
            .find(|line| line.starts_with("agent_batches_sealed_total{lane=\"backlog\"}"));
        line.and_then(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
            .filter(|count| *count >= 3)
    })
    .await;
    assert!(host.get(address, "/ready").await.starts_with("HTTP/1.1 200"), "spooling is work");

    server.go_online();
    server
        .wait_until("backlog and live rows", |state| {
            let non_empty_batches = |lane| {
                state
                    .decoded_batches()
                    .iter()
                    .filter(|batch| batch.lane == lane && !batch.rows.is_empty())
                    .count()
            };
            non_empty_batches(2) >= 2 && non_empty_batches(1) >= 3
        })
        .await;
    process.kill().await.expect("killed");

    let state = server.state();
    assert_all_slots_reported(&state, &monitor);
    assert!(state.decoded_batches().iter().all(|batch| !batch.undated), "the same boot can date");
    assert_eq!(state.hellos.last().expect("came back").set_version, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn results_use_boot_clock_after_reboot_while_offline() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let monitor = closed_port_monitor(1);
    server.state().initial_frames = server.assignment_frames(&host.key(), 4, vec![monitor.clone()]);
    let mut process = host.spawn();
    server.wait_until("rows", |state| state.rows().len() >= 2).await;
    let clock_file = host.config.state_dir.join("clock.json");
    wait_for("the clock is kept", async || clock_file.exists().then_some(())).await;
    server.go_offline();
    process.kill().await.expect("killed");

    // Simulate a reboot by assigning the saved clock offset to a different boot ID.
    let saved_json = std::fs::read_to_string(&clock_file).expect("there");
    let mut saved_clock: serde_json::Value = serde_json::from_str(&saved_json).expect("JSON");
    saved_clock["boot_id"] = vec![0u8; 16].into();
    std::fs::write(&clock_file, saved_clock.to_string()).expect("written");

    let mut process = host.spawn();
    let address = host.wait_for_address(2).await;
    wait_for("probes run", async || {
        let metrics = host.get(address, "/metrics").await;
        let line =
            metrics.lines().find(|line| line.contains("checks_executed_total{outcome=\"fail\"}"));
        line.and_then(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
            .filter(|count| *count >= 3)
    })
    .await;

    server.go_online();
    server
        .wait_until("dated rows again", |state| {
            let batches = state.decoded_batches();
            let undated_rows: usize =
                batches.iter().filter(|batch| batch.undated).map(|batch| batch.rows.len()).sum();
            let complete_through_ms =
                batches.iter().filter_map(|batch| batch.complete_through_ms).max();
            undated_rows >= 2
                && state.hellos.len() >= 2
                && complete_through_ms > Some(now_ms() - 3_000)
                && state.rows().len() >= 7
        })
        .await;
    terminate(&mut process).await;

    let state = server.state();
    assert_eq!(state.violations, Vec::<String>::new());
    let (undated_batches, dated_batches): (Vec<_>, Vec<_>) =
        state.decoded_batches().into_iter().partition(|batch| batch.undated);
    assert!(
        undated_batches
            .iter()
            .all(|batch| batch.complete_through_ms.is_none() && batch.missed.is_empty())
    );
    let first_slot = monitor.first_slot;
    let due_times = |batches: &[ResultBatch]| -> Vec<i64> {
        batches.iter().flat_map(|batch| &batch.rows).map(|row| row.due_us / 1_000).collect()
    };
    assert!(
        due_times(&undated_batches).iter().all(|due_ms| *due_ms < monitor.anchor_ms),
        "boot time"
    );
    assert!(
        due_times(&dated_batches)
            .iter()
            .all(|due_ms| *due_ms >= monitor.anchor_ms + first_slot * 1_000)
    );

    let mut stored_batches = state.stored_batches.clone();
    stored_batches.retain(|_, payload| !decode(payload).undated);
    let dated_state = MockState { stored_batches, ..MockState::default() };
    assert_all_slots_reported(&dated_state, &monitor);
}

fn decode(payload: &bytes::Bytes) -> ResultBatch {
    prost::Message::decode(payload.clone()).expect("a batch")
}

#[tokio::test(flavor = "multi_thread")]
async fn every_scheduled_check_is_accounted_for_after_repeated_crashes() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let monitors = vec![closed_port_monitor(1), closed_port_monitor(2), closed_port_monitor(3)];
    server.state().initial_frames = server.assignment_frames(&host.key(), 1, monitors.clone());
    for crash_number in 1..=6 {
        let mut process = host.spawn();
        let initial_count = server.state().batch_arrivals.len();
        // Vary the crash point by waiting for one, two or three more batches.
        let target_count = initial_count + 1 + crash_number % 3;
        server.wait_until("batches", |state| state.batch_arrivals.len() >= target_count).await;
        process.kill().await.expect("killed");
    }

    let mut process = host.spawn();
    let initial_count = server.state().batch_arrivals.len();
    server
        .wait_until("the last round", |state| state.batch_arrivals.len() >= initial_count + 4)
        .await;
    terminate(&mut process).await;
    let state = server.state();
    monitors.iter().for_each(|monitor| assert_all_slots_reported(&state, monitor));
    assert_eq!(state.goodbye_count, 1);
}

/// Sends SIGTERM and asserts that the process exits successfully.
async fn terminate(process: &mut tokio::process::Child) {
    let pid = rustix::process::Pid::from_raw(process.id().expect("runs") as i32).expect("a pid");
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("sent");
    let status = tokio::time::timeout(std::time::Duration::from_secs(15), process.wait()).await;
    assert!(status.expect("in time").expect("waited for").success());
}
