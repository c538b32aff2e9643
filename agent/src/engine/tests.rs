//! Tests that the engine keeps running checks during background work.

use super::*;
use crate::assignments::HeldAssignment;
use crate::probe::CheckId;
use crate::spool;
use hyperverge_agent_core::spool::SpoolLimits;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome};
use std::collections::BTreeMap;
use std::sync::{Condvar, Mutex};
use uuid::Uuid;

const NEW: u128 = 3_000;
/// Number of times the existing monitor must be checked while the new monitors are being prepared.
const MEANWHILE: u32 = 3;
/// A generous timeout that only expires if the test is stuck.
const NEVER: Duration = Duration::from_secs(20);

/// A prober that blocks preparation of the first new monitor until the existing monitor has been
/// checked several more times.
#[derive(Default)]
struct Patient {
    checks: Mutex<u32>,
    checked: Condvar,
    /// Number of checks of the existing monitor that ran while preparation was blocked.
    waited_for: Mutex<Option<u32>>,
    prepared: Mutex<BTreeMap<String, u32>>,
}

impl Prober for Patient {
    type Prepared = ();

    fn prepare(&self, spec: &MonitorSpec) {
        *self.prepared.lock().expect("notes").entry(spec.name.clone()).or_default() += 1;
        if spec.name != "new-1" {
            return;
        }
        let checks = self.checks.lock().expect("a number");
        let wanted = *checks + MEANWHILE;
        let (checks, _) =
            self.checked.wait_timeout_while(checks, NEVER, |n| *n < wanted).expect("a number");
        *self.waited_for.lock().expect("notes") = Some(MEANWHILE + *checks - wanted);
    }

    async fn run(&self, (): &(), check: CheckId<'_>) -> Observation {
        if check.monitor_name == "old" {
            *self.checks.lock().expect("a number") += 1;
            self.checked.notify_all();
        }
        Observation::new(Outcome::Ok, None, "")
    }
}

fn held(monitor: u128, name: &str, interval_ms: i64) -> HeldAssignment {
    HeldAssignment {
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

fn set(version: u64, new: u128) -> Arc<HeldSet> {
    let new = (1..=new).map(|id| held(id, &format!("new-{id}"), 3_600_000));
    let assignments = std::iter::once(held(0, "old", 20)).chain(new).collect();
    Arc::new(HeldSet {
        version,
        issued_ms: 1,
        lifetime_ms: 3_600_000,
        region: "here".into(),
        assignments,
    })
}

async fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let asking = async {
        while !is_so() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(NEVER, asking).await.unwrap_or_else(|_| panic!("never: {what}"));
}

#[tokio::test]
async fn a_set_of_thousands_is_prepared_beside_the_checks_that_are_due() {
    let state = tempfile::tempdir().expect("a directory");
    spool::create(state.path()).expect("made");
    let boot_id = clock::kernel_boot_id();
    let (metrics, status) = (Arc::new(Metrics::new()), Arc::new(Status::default()));
    let key = ed25519_dalek::SigningKey::from_bytes(&[7; 32]);
    let limits = SpoolLimits { bytes: 64 * 1024 * 1024, age_ms: 3_600_000 };
    let (spool, found) =
        Spool::open(state.path(), limits, key.into(), boot_id, metrics.clone()).expect("a spool");
    let around = Surroundings {
        state_dir: state.path().to_owned(),
        boot_id,
        spool: spool.clone(),
        resume: found.resume,
        metrics,
        status: status.clone(),
        caps: ConcurrencyLimits { in_flight: 100, per_target: 100 },
    };

    let prober = Arc::new(Patient::default());
    let (inputs, received) = mpsc::channel(8);
    let engine = tokio::spawn(Engine::new(around, prober.clone()).run(received));
    let send = async |version, new| {
        let life = Life::begin(version, boot_id, clock::boot_ms());
        inputs.send(Input::Set(set(version, new), life)).await.expect("the engine");
    };

    send(1, 0).await;
    until("a check", || *prober.checks.lock().expect("a number") > 0).await;
    send(2, NEW).await;
    // This set arrives while the previous set is being prepared, and removes half of its monitors.
    send(3, NEW / 2).await;
    until("the last set is in force", || status.set_version.load(Relaxed) == 3).await;

    let (done, stopped) = oneshot::channel();
    inputs.send(Input::Stop(done)).await.expect("the engine");
    stopped.await.expect("it stops in order");
    engine.await.expect("no panic");
    spool.shut_down().await;

    let waited_for = prober.waited_for.lock().expect("notes").expect("prepared");
    assert!(waited_for >= MEANWHILE, "{waited_for} checks were made meanwhile");
    let prepared = prober.prepared.lock().expect("notes");
    assert_eq!(prepared.len() as u128, NEW + 1);
    assert!(prepared.values().all(|times| *times == 1), "what stays is kept: {prepared:?}");
}
