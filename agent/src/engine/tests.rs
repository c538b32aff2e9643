//! Tests that the engine keeps running checks during background work.

use super::*;
use crate::assignments::VerifiedAssignment;
use crate::probe::CheckId;
use crate::spool;
use hyperverge_agent_core::spool::SpoolLimits;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome};
use std::collections::BTreeMap;
use std::sync::{Condvar, Mutex};
use uuid::Uuid;

const NEW_MONITOR_COUNT: u128 = 3_000;
/// Number of times the existing monitor must be checked while the new monitors are being prepared.
const CHECKS_DURING_PREPARE: u32 = 3;
/// A generous timeout that only expires if the test is stuck.
const TEST_TIMEOUT: Duration = Duration::from_secs(20);

/// A prober that blocks preparation of the first new monitor until the existing monitor has been
/// checked several more times.
#[derive(Default)]
struct BlockingProber {
    check_count: Mutex<u32>,
    check_finished: Condvar,
    /// Number of checks of the existing monitor that ran while preparation was blocked.
    checks_while_blocked: Mutex<Option<u32>>,
    prepare_counts: Mutex<BTreeMap<String, u32>>,
}

impl Prober for BlockingProber {
    type Prepared = ();

    fn prepare(&self, spec: &MonitorSpec) {
        *self.prepare_counts.lock().expect("notes").entry(spec.name.clone()).or_default() += 1;
        if spec.name != "new-1" {
            return;
        }
        let checks = self.check_count.lock().expect("a number");
        let target_count = *checks + CHECKS_DURING_PREPARE;
        let (checks, _) = self
            .check_finished
            .wait_timeout_while(checks, TEST_TIMEOUT, |n| *n < target_count)
            .expect("a number");
        *self.checks_while_blocked.lock().expect("notes") =
            Some(CHECKS_DURING_PREPARE + *checks - target_count);
    }

    async fn run(&self, (): &(), check: CheckId<'_>) -> Observation {
        if check.monitor_name == "old" {
            *self.check_count.lock().expect("a number") += 1;
            self.check_finished.notify_all();
        }
        Observation::new(Outcome::Ok, None, "")
    }
}

fn test_assignment(monitor: u128, name: &str, interval_ms: i64) -> VerifiedAssignment {
    VerifiedAssignment {
        monitor: Uuid::from_u128(monitor),
        revision: 1,
        anchor_ms: 0,
        interval_ms,
        first_slot: 0,
        spec_json: format!(r#"{{"name": "{name}", "target": "https://example.com/"}}"#).into(),
        traceparent: false,
        first_due_ms: None,
    }
}

fn test_assignments(version: u64, new_count: u128) -> Arc<VerifiedAssignmentSet> {
    let new_assignments =
        (1..=new_count).map(|id| test_assignment(id, &format!("new-{id}"), 3_600_000));
    let assignments =
        std::iter::once(test_assignment(0, "old", 20)).chain(new_assignments).collect();
    Arc::new(VerifiedAssignmentSet {
        version,
        issued_ms: 1,
        lifetime_ms: 3_600_000,
        region: "here".into(),
        assignments,
    })
}

async fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    let poll = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, poll)
        .await
        .unwrap_or_else(|_| panic!("never: {description}"));
}

#[tokio::test]
async fn checks_keep_running_while_many_new_monitors_are_loaded() {
    let state = tempfile::tempdir().expect("a directory");
    spool::create(state.path()).expect("made");
    let boot_id = clock::kernel_boot_id();
    let metrics = Arc::new(Metrics::new());
    let status = Arc::new(Status::default());
    let key = ed25519_dalek::SigningKey::from_bytes(&[7; 32]);
    let limits = SpoolLimits { max_bytes: 64 * 1024 * 1024, max_age_ms: 3_600_000 };
    let (spool, recovered) =
        Spool::open(state.path(), limits, key.into(), boot_id, metrics.clone()).expect("a spool");
    let context = EngineContext {
        workers: Workers::default(),
        fallback: Default::default(),
        state_dir: state.path().to_owned(),
        boot_id,
        spool: spool.clone(),
        resume_state: recovered.resume_state,
        metrics,
        status: status.clone(),
        concurrency: ConcurrencyLimits { in_flight: 100, per_target: 100 },
    };

    let prober = Arc::new(BlockingProber::default());
    let (inputs, inputs_rx) = mpsc::channel(8);
    let engine = tokio::spawn(Engine::new(context, prober.clone()).run(inputs_rx));
    let send = async |version, new_count| {
        let age = AssignmentsAge::new(version, boot_id, clock::boot_ms());
        inputs
            .send(Input::AssignmentSet(test_assignments(version, new_count), age))
            .await
            .expect("the engine");
    };

    send(1, 0).await;
    wait_until("a check", || *prober.check_count.lock().expect("a number") > 0).await;
    send(2, NEW_MONITOR_COUNT).await;
    // These assignments arrive while the previous ones are being prepared, and remove half of the
    // monitors.
    send(3, NEW_MONITOR_COUNT / 2).await;
    wait_until("the last set is in force", || status.assignments_version.load(Relaxed) == 3).await;

    let (done_tx, done_rx) = oneshot::channel();
    inputs.send(Input::Stop(done_tx)).await.expect("the engine");
    done_rx.await.expect("it stops in order");
    engine.await.expect("no panic");
    spool.shut_down().await;

    let checks_while_blocked =
        prober.checks_while_blocked.lock().expect("notes").expect("prepared");
    assert!(
        checks_while_blocked >= CHECKS_DURING_PREPARE,
        "{checks_while_blocked} checks were made meanwhile"
    );
    let prepare_counts = prober.prepare_counts.lock().expect("notes");
    assert_eq!(prepare_counts.len() as u128, NEW_MONITOR_COUNT + 1);
    assert!(
        prepare_counts.values().all(|count| *count == 1),
        "what stays is kept: {prepare_counts:?}"
    );
}

#[test]
fn reused_revision_with_different_spec_is_prepared_again() {
    let prober = BlockingProber::default();
    let mut checks = BTreeMap::new();
    for name in ["lost", "restored", "restored"] {
        let mut assignments = Arc::unwrap_or_clone(test_assignments(1, 0));
        assignments.assignments = vec![test_assignment(0, name, 1_000)];
        checks = set::prepare_all(&prober, &checks, &assignments, &Default::default()).unwrap();
    }
    assert_eq!(prober.prepare_counts.lock().unwrap().get("restored"), Some(&1));
}
