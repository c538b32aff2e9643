//! Tests the engine under several times more load than its threads can handle.
//!
//! Excess checks must be skipped before they start, evenly across monitors, and every scheduled
//! check must be accounted for. Checks that do run must still report correct outcomes and timings.

use hyperverge_agent::assignments::store::AssignmentsAge;
use hyperverge_agent::assignments::{VerifiedAssignment, VerifiedAssignmentSet};
use hyperverge_agent::clock;
use hyperverge_agent::engine::{Engine, EngineContext, Input};
use hyperverge_agent::metrics::Metrics;
use hyperverge_agent::probe::{CheckId, PreparedMonitor, ProbeContext, ProbeSettings};
use hyperverge_agent::runner::Prober;
use hyperverge_agent::spool::{self, Spool};
use hyperverge_agent::status::Status;
use hyperverge_agent::workers::Workers;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::schedule::ConcurrencyLimits;
use hyperverge_agent_core::spool::SpoolLimits;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome};
use hyperverge_protocol::wire::{Envelope, ResultBatch};
use prost::Message;
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use uuid::Uuid;

const MONITOR_COUNT: u128 = 600;
const INTERVAL_MS: i64 = 300;
/// Average number of checks per monitor to run before the test stops.
const CHECKS_PER_MONITOR: usize = 4;
/// CPU time added to each check. This limits a thread to a few hundred of the 2,000 checks due per
/// second.
const CPU_TIME_PER_CHECK: Duration = Duration::from_millis(2);
/// Time that the target takes to respond.
const RESPONSE_DELAY: Duration = Duration::from_millis(20);

/// Wraps the real prober to add CPU load and record each observation.
struct CpuBoundProber {
    context: ProbeContext,
    observations: Mutex<Vec<(String, Observation)>>,
}

impl Prober for CpuBoundProber {
    type Prepared = PreparedMonitor;

    fn prepare(&self, spec: &MonitorSpec) -> PreparedMonitor {
        PreparedMonitor::new(&self.context, spec)
    }

    async fn run(&self, prepared_monitor: &PreparedMonitor, check: CheckId<'_>) -> Observation {
        let started_at = clock::monotonic();
        while started_at.elapsed() < CPU_TIME_PER_CHECK {
            std::hint::spin_loop();
        }
        let observation = prepared_monitor.run(&self.context, &check).await;
        self.observations
            .lock()
            .expect("the notes")
            .push((check.monitor_name.to_owned(), observation.clone()));
        observation
    }
}

/// Starts a server that responds after [`RESPONSE_DELAY`], using one thread per connection.
fn start_target() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("bound");
    std::thread::spawn(move || {
        while let Ok((mut stream, _)) = listener.accept() {
            std::thread::spawn(move || {
                let read_result = stream.read(&mut [0; 4096]);
                delay(RESPONSE_DELAY);
                if read_result.is_ok() {
                    // Ignore errors, because the agent stops while checks are still in flight.
                    drop(stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"));
                }
            });
        }
    });
    address
}

#[expect(clippy::disallowed_methods, reason = "delays are what this is about")]
fn delay(time: Duration) {
    std::thread::sleep(time);
}

/// Builds the agent's assignments, with each monitor's first check due within one interval of
/// `start_ms`.
fn assignment_set(address: SocketAddr, start_ms: i64) -> VerifiedAssignmentSet {
    let assignments = (0..MONITOR_COUNT).map(|index| {
        let spec = format!(r#"{{"name": "m{index}", "target": "http://{address}/"}}"#);
        VerifiedAssignment {
            monitor: Uuid::from_u128(index),
            revision: 1,
            anchor_ms: start_ms + anchor_offset_ms(index),
            interval_ms: INTERVAL_MS,
            first_slot: 0,
            spec_json: spec.into(),
            traceparent: false,
            first_due_ms: None,
        }
    });
    VerifiedAssignmentSet {
        version: 1,
        issued_ms: 0,
        lifetime_ms: 3_600_000,
        region: "here".to_owned(),
        assignments: assignments.collect(),
    }
}

fn anchor_offset_ms(monitor: u128) -> i64 {
    i64::try_from(monitor).expect("small") % INTERVAL_MS
}

/// The results of running an overloaded engine.
struct OverloadRun {
    observations: Vec<(String, Observation)>,
    max_in_flight: i64,
    batches: Vec<ResultBatch>,
    start_ms: i64,
}

impl OverloadRun {
    /// Runs the engine until each monitor has been checked several times, however slow the machine
    /// is.
    async fn run() -> Self {
        let state_dir = tempfile::tempdir().expect("a directory");
        spool::create(state_dir.path()).expect("made");
        let boot_id = clock::kernel_boot_id();
        let metrics = Arc::new(Metrics::new());
        let key = ed25519_dalek::SigningKey::from_bytes(&[7; 32]);
        let limits = SpoolLimits { max_bytes: 64 * 1024 * 1024, max_age_ms: 3_600_000 };
        let (spool, contents) =
            Spool::open(state_dir.path(), limits, key.into(), boot_id, metrics.clone())
                .expect("a spool");

        let mut settings = ProbeSettings::default();
        settings.egress.allow = vec!["127.0.0.0/8".parse().expect("a network")];
        let prober = Arc::new(CpuBoundProber {
            context: ProbeContext::new(settings).expect("a context"),
            observations: Mutex::default(),
        });
        let engine_context = EngineContext {
            workers: Workers::default(),
            fallback: Default::default(),
            state_dir: state_dir.path().to_owned(),
            boot_id,
            spool: spool.clone(),
            resume_state: contents.resume_state,
            metrics: metrics.clone(),
            status: Arc::new(Status::default()),
            concurrency: ConcurrencyLimits { in_flight: 2_000, per_target: 2_000 },
        };

        let (input_tx, input_rx) = mpsc::channel(8);
        let engine = tokio::spawn(Engine::new(engine_context, prober.clone()).run(input_rx));
        let start_ms = 1_000_000_000_000;
        let boot_us = clock::boot_us();
        let sample =
            Input::ClockSample { sent_us: boot_us, received_us: boot_us, control_ms: start_ms };
        input_tx.send(sample).await.expect("the engine");
        let assignments_age = AssignmentsAge::new(1, boot_id, clock::boot_ms());
        input_tx
            .send(Input::AssignmentSet(
                Arc::new(assignment_set(start_target(), start_ms)),
                assignments_age,
            ))
            .await
            .expect("the engine");

        let required_checks = CHECKS_PER_MONITOR * usize::try_from(MONITOR_COUNT).expect("small");
        let mut max_in_flight = 0;
        while prober.observations.lock().expect("the notes").len() < required_checks {
            tokio::time::sleep(Duration::from_millis(20)).await;
            max_in_flight = max_in_flight.max(metrics.probes_in_flight.get());
        }

        let (stopped_tx, stopped_rx) = oneshot::channel();
        input_tx.send(Input::Stop(stopped_tx)).await.expect("the engine");
        stopped_rx.await.expect("it stops in order");
        engine.await.expect("no panic");

        let mut batches = Vec::new();
        while let Some(bytes) = spool.read(Lane::Backlog, batches.len() as u64 + 1).await {
            let envelope = Envelope::decode(bytes).expect("an envelope");
            batches.push(ResultBatch::decode(envelope.payload).expect("a batch"));
        }
        spool.shut_down().await;
        let observations = std::mem::take(&mut *prober.observations.lock().expect("the notes"));
        Self { observations, max_in_flight, batches, start_ms }
    }

    fn assert_checks_skipped_evenly(&self) {
        let mut check_counts: BTreeMap<&str, u32> = BTreeMap::new();
        for (monitor, _) in &self.observations {
            *check_counts.entry(monitor).or_default() += 1;
        }
        let mut histogram: BTreeMap<u32, u32> = BTreeMap::new();
        check_counts.values().for_each(|count| *histogram.entry(*count).or_default() += 1);
        let min = check_counts.values().min();
        let max = check_counts.values().max();
        let spread = max.zip(min).map(|(max, min)| max - min);
        assert_eq!(check_counts.len() as u128, MONITOR_COUNT);
        assert!(spread <= Some(2), "monitors by how often they had their turn: {histogram:?}");

        // Excess checks must wait in the queue, where they can still be skipped, rather than being
        // started.
        let max_in_flight = self.max_in_flight;
        assert!(
            max_in_flight < MONITOR_COUNT as i64 / 2,
            "{max_in_flight} checks were under way at once"
        );
    }

    /// Asserts that every scheduled check either ran or was reported as missed, exactly once.
    fn assert_all_slots_reported(&self) {
        let mut report_counts: BTreeMap<(u128, i64), u32> = BTreeMap::new();
        let mut completed_count = 0;
        let mut missed_count = 0;
        let id = |bytes: &[u8]| u128::from_be_bytes(bytes.try_into().expect("16 bytes"));
        for batch in &self.batches {
            for row in &batch.rows {
                completed_count += 1;
                *report_counts.entry((id(&row.monitor_id), row.slot)).or_default() += 1;
            }
            for gap in &batch.missed {
                for slot in gap.first_slot..=gap.last_slot {
                    missed_count += 1;
                    *report_counts.entry((id(&gap.monitor_id), slot)).or_default() += 1;
                }
            }
        }
        assert!(missed_count > 0, "nothing was shed, so there was no overload");
        assert_eq!(
            completed_count,
            self.observations.len(),
            "every check that was made has its row"
        );

        let complete_through_ms =
            self.batches.iter().filter_map(|batch| batch.complete_through_ms).max();
        let elapsed_ms = complete_through_ms.expect("said") - self.start_ms;
        let due_checks = (0..MONITOR_COUNT).flat_map(|monitor| {
            let last_slot = (elapsed_ms - anchor_offset_ms(monitor)).div_euclid(INTERVAL_MS);
            (0..=last_slot).map(move |slot| ((monitor, slot), 1))
        });
        let due_checks: BTreeMap<_, _> = due_checks.collect();
        let is_mismatch = |(slot, count): &(_, _)| due_checks.get(slot) != Some(count);
        let mismatches: Vec<_> =
            report_counts.iter().map(|(slot, count)| (*slot, *count)).filter(is_mismatch).collect();
        assert!(mismatches.is_empty(), "made or missed more than once, or not due: {mismatches:?}");
        assert_eq!(completed_count + missed_count, due_checks.len(), "made and missed, and due");
    }

    fn assert_results_accurate(&self) {
        for (_, observation) in &self.observations {
            assert_eq!(observation.outcome, Outcome::Ok, "{observation:?}");
        }
        let processing_times =
            self.observations.iter().filter_map(|(_, observation)| observation.phases.processing);
        let mut processing_times: Vec<_> = processing_times.collect();
        processing_times.sort();
        let median = processing_times[processing_times.len() / 2];
        assert!(median >= RESPONSE_DELAY - Duration::from_millis(1), "{median:?}");
        assert!(median < RESPONSE_DELAY + Duration::from_millis(10), "{median:?}");
    }
}

#[tokio::test]
async fn overloaded_single_threaded_agent_skips_checks_fairly() {
    let run = OverloadRun::run().await;
    run.assert_checks_skipped_evenly();
    run.assert_all_slots_reported();
    run.assert_results_accurate();
}

/// Uses the same runtime as the released agent on a multi-core host.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn overloaded_multi_threaded_agent_skips_checks_fairly() {
    let run = OverloadRun::run().await;
    run.assert_checks_skipped_evenly();
    run.assert_all_slots_reported();
    run.assert_results_accurate();
}
