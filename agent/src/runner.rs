//! Step 3 of ARCHITECTURE.md, the check: runs each started check in a task of its own.
//!
//! So a check that hangs or panics does not affect others. If it exceeds its timeout by some
//! seconds, it ends as `agent_fault`, which does not count against the target.
//!
//! Checks go through the trait [`Prober`]. The agent uses `crate::probe`, and tests use their own.

use crate::clock::Moment;
use crate::engine::turn::Waiting;
use crate::limits;
use crate::metrics::Metrics;
use crate::probe::CheckId;
use crate::rows::{self, Timing};
use futures_util::FutureExt;
use hyperverge_agent_core::schedule::{BurstCheck, Due, Ticket};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::trace_context::TraceSeed;
use hyperverge_protocol::wire::{ResultRow, TraceAnswer};
use prost::Message;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// Makes checks.
pub trait Prober: Send + Sync + 'static {
    /// What all checks of one monitor share.
    type Prepared: Send + Sync + 'static;

    /// Prepares that, once for each revision.
    fn prepare(&self, spec: &MonitorSpec) -> Self::Prepared;

    /// Sets the offset: control-plane time minus boot clock, microseconds.
    fn handle_offset(&self, offset_us: i64) {
        let _ = offset_us;
    }

    /// The same prober, whose observations also have a preview of the answers.
    fn previewing(&self) -> Option<Self>
    where
        Self: Sized,
    {
        None
    }

    /// Makes one check. It should end within the monitor's timeout.
    fn run(
        &self,
        prepared: &Self::Prepared,
        check: CheckId<'_>,
    ) -> impl Future<Output = Observation> + Send;

    /// Traces the route to `target`, or says why not.
    fn trace(
        &self,
        target: SocketAddr,
    ) -> impl Future<Output = Result<TraceAnswer, String>> + Send {
        std::future::ready(Err(format!("this agent cannot trace {target}")))
    }
}

/// A monitor that is ready for checks.
#[derive(Debug)]
pub enum Check<P> {
    Ready {
        name: String,
        region: Arc<str>,
        timeout: Duration,
        /// Set if its checks send `traceparent`.
        trace_seed: Option<TraceSeed>,
        prepared: P,
    },
    /// This version cannot read the monitor. The text says why.
    Unsupported(String),
}

impl<P> Check<P> {
    pub(crate) fn trace_seed(&self) -> Option<TraceSeed> {
        match self {
            Self::Ready { trace_seed, .. } => *trace_seed,
            Self::Unsupported(_) => None,
        }
    }
}

/// A finished check.
#[derive(Debug)]
pub struct Finished {
    pub ticket: Ticket,
    pub outcome: Outcome,
    pub row: ResultRow,
    /// Encoded size of the row.
    pub bytes: usize,
    pub undated: bool,
}

/// Starts checks and sends their rows to the engine.
#[derive(Debug)]
pub struct Runner<P: Prober> {
    prober: Arc<P>,
    results: mpsc::Sender<Finished>,
    metrics: Arc<Metrics>,
}

impl<P: Prober> Runner<P> {
    /// A runner whose rows go to `results`.
    pub fn new(prober: Arc<P>, results: mpsc::Sender<Finished>, metrics: Arc<Metrics>) -> Self {
        Self { prober, results, metrics }
    }

    /// Starts one check. `offset_us` maps the boot clock to control-plane time, and is `None` while
    /// undated. `waiting` measures how long the check waits until it runs.
    pub(crate) fn start(
        &self,
        due: Due<Arc<Check<P::Prepared>>>,
        offset_us: Option<i64>,
        waiting: Waiting,
    ) {
        let prober = self.prober.clone();
        let results = self.results.clone();
        let metrics = self.metrics.clone();
        tokio::spawn(async move {
            let began = Moment::now();
            waiting.end(began.monotonic);
            let seen = check(&*prober, &due.check, due.slot, due.burst).await;
            let ended = Moment::now();
            let outcome = seen.outcome;
            metrics.observe(&seen, ended.monotonic.saturating_duration_since(began.monotonic));
            // The engine is gone only when the agent stops, and then it has reported the slot as
            // missed. The row is made when there is a place for it, because a waiting task with a
            // row would be three times as large.
            let Ok(place) = results.reserve().await else { return };
            let dated = |moment: Moment| moment.boot_us.saturating_add(offset_us.unwrap_or(0));
            let timing = Timing {
                monitor: due.monitor,
                revision: due.revision,
                slot: due.slot,
                due_us: due.due_ms.saturating_mul(1_000),
                burst: due.burst,
                started_us: dated(began),
                ended_us: dated(ended),
            };
            let row = rows::row(timing, seen, due.check.trace_seed());
            let bytes = row.encoded_len();
            let undated = offset_us.is_none();
            place.send(Finished { ticket: due.ticket, outcome, row, bytes, undated });
        });
    }
}

/// Makes one check. Ends it if it exceeds its timeout and some extra time.
pub(crate) async fn check<P: Prober>(
    prober: &P,
    check: &Check<P::Prepared>,
    slot: i64,
    burst: Option<BurstCheck>,
) -> Observation {
    let (name, region, timeout, prepared) = match check {
        Check::Ready { name, region, timeout, prepared, .. } => (name, region, *timeout, prepared),
        Check::Unsupported(rule) => {
            return Observation::bare(
                Outcome::Unsupported,
                Some(Reason::UnsupportedSpec),
                rule.clone(),
            );
        }
    };
    let trace = check.trace_seed().map(|seed| {
        let (id, index) = burst.map(|burst| (burst.id, burst.index)).unwrap_or_default();
        seed.check(slot, id, index.into())
    });
    let id = CheckId { monitor_name: name, region, slot, trace };
    let run = AssertUnwindSafe(prober.run(prepared, id)).catch_unwind();
    let fault = |says| Observation::bare(Outcome::Unsupported, Some(Reason::AgentFault), says);
    match tokio::time::timeout(timeout + limits::PROBE_OVERTIME, run).await {
        Ok(Ok(seen)) => seen,
        Ok(Err(_)) => fault("the probe crashed"),
        Err(_) => fault("the probe did not end by its timeout"),
    }
}
