//! Runs each check in its own task (step 3 in ARCHITECTURE.md).
//!
//! Separate tasks prevent a check that hangs or panics from affecting others. A check that overruns
//! its timeout by several seconds is reported as `agent_fault`, which doesn't count against the
//! target.
//!
//! Checks run through the [`Prober`] trait, so that tests can replace `crate::probe` with a fake.

use crate::clock::ClockReading;
use crate::engine::tick::SpawnGuard;
use crate::limits;
use crate::metrics::Metrics;
use crate::probe::CheckId;
use crate::rows::{self, Timing};
use futures_util::FutureExt;
use hyperverge_agent_core::fallback::SendError;
use hyperverge_agent_core::schedule::{ConfirmationCheck, DueCheck, Ticket};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::trace_context::TraceSeed;
use hyperverge_protocol::wire::{RequestTemplate, ResultRow, TraceAnswer};
use prost::Message;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::mpsc;

/// Runs checks on behalf of the runner.
pub trait Prober: Send + Sync + 'static {
    /// State shared by all checks of one monitor.
    type Prepared: Send + Sync + 'static;

    /// Prepares a monitor for checking. Called once per revision.
    fn prepare(&self, spec: &MonitorSpec) -> Self::Prepared;

    /// Sets the clock offset, which is control plane time minus boot time, in microseconds.
    fn set_clock_offset(&self, offset_us: i64) {
        let _ = offset_us;
    }

    /// Returns a copy of this prober whose observations include response previews, if supported.
    fn with_previews(&self) -> Option<Self>
    where
        Self: Sized,
    {
        None
    }

    /// Runs one check, which should finish within the monitor's timeout.
    fn run(
        &self,
        prepared: &Self::Prepared,
        check: CheckId<'_>,
    ) -> impl Future<Output = Observation> + Send;

    /// Connects to a fallback receiver without sending a request.
    fn test_connection(&self, _url: &str) -> impl Future<Output = Result<(), SendError>> + Send {
        std::future::ready(Ok(()))
    }

    /// Sends a fallback message. A 2xx response is a failure if its JSON field `success_field` is
    /// false.
    fn notify(
        &self,
        _request: RequestTemplate,
        _success_field: &str,
    ) -> impl Future<Output = Result<(), SendError>> + Send {
        let message = "this agent cannot send fallback messages".to_owned();
        std::future::ready(Err(SendError { message, ..SendError::default() }))
    }

    /// Traces the route to `target`, or returns an error message if that isn't possible.
    fn trace(
        &self,
        target: SocketAddr,
    ) -> impl Future<Output = Result<TraceAnswer, String>> + Send {
        std::future::ready(Err(format!("this agent cannot run a traceroute to {target}")))
    }
}

/// A monitor that has been prepared for checking.
#[derive(Debug)]
pub enum Check<P> {
    Ready {
        name: String,
        region: Arc<str>,
        timeout: Duration,
        /// Seed for the `traceparent` header, if the monitor sends one.
        trace_seed: Option<TraceSeed>,
        prepared: P,
    },
    /// This agent version can't parse the monitor. Contains the error message.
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

/// The result of a completed check.
#[derive(Debug)]
pub struct CompletedCheck {
    pub ticket: Ticket,
    pub outcome: Outcome,
    pub row: ResultRow,
    /// Encoded size of the row.
    pub encoded_len: usize,
    /// Whether the row's timestamps use the boot clock, because the control plane's time isn't
    /// known yet.
    pub undated: bool,
}

/// Starts checks and sends their rows to the engine.
#[derive(Debug)]
pub struct Runner<P: Prober> {
    prober: Arc<P>,
    results: mpsc::Sender<CompletedCheck>,
    metrics: Arc<Metrics>,
}

impl<P: Prober> Runner<P> {
    /// Creates a runner that sends completed checks to `results`.
    pub fn new(
        prober: Arc<P>,
        results: mpsc::Sender<CompletedCheck>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self { prober, results, metrics }
    }

    /// Spawns a task to run one check.
    ///
    /// `offset_us` converts boot time to control plane time, and is `None` until the offset is
    /// known. `queue_timer` measures the delay before the task starts.
    pub(crate) fn start(
        &self,
        due_check: DueCheck<Arc<Check<P::Prepared>>>,
        offset_us: Option<i64>,
        queue_timer: SpawnGuard,
        runtime: &Handle,
    ) {
        let prober = self.prober.clone();
        let results = self.results.clone();
        let metrics = self.metrics.clone();
        runtime.spawn(async move {
            let started_at = ClockReading::now();
            queue_timer.mark_polled(started_at.monotonic);
            let observation =
                run_check(&*prober, &due_check.check, due_check.slot, due_check.confirmation).await;
            let ended_at = ClockReading::now();
            let outcome = observation.outcome;
            metrics.observe(
                &observation,
                ended_at.monotonic.saturating_duration_since(started_at.monotonic),
            );

            // Reserve channel capacity before building the row, because holding a row would triple
            // the size of a waiting task. The channel only closes on shutdown, when the engine has
            // already reported the check as missed.
            let Ok(permit) = results.reserve().await else { return };
            let to_timestamp =
                |reading: ClockReading| reading.boot_us.saturating_add(offset_us.unwrap_or(0));
            let timing = Timing {
                monitor: due_check.monitor,
                revision: due_check.revision,
                slot: due_check.slot,
                due_us: due_check.due_ms.saturating_mul(1_000),
                confirmation: due_check.confirmation,
                started_us: to_timestamp(started_at),
                ended_us: to_timestamp(ended_at),
            };

            let row = rows::build_row(timing, observation, due_check.check.trace_seed());
            let encoded_len = row.encoded_len();
            let undated = offset_us.is_none();
            permit.send(CompletedCheck {
                ticket: due_check.ticket,
                outcome,
                row,
                encoded_len,
                undated,
            });
        });
    }
}

/// Runs one check, cancelling it if it exceeds its timeout plus a grace period.
pub(crate) async fn run_check<P: Prober>(
    prober: &P,
    check: &Check<P::Prepared>,
    slot: i64,
    confirmation: Option<ConfirmationCheck>,
) -> Observation {
    let (name, region, timeout, prepared) = match check {
        Check::Ready { name, region, timeout, prepared, .. } => (name, region, *timeout, prepared),
        Check::Unsupported(message) => {
            return Observation::new(
                Outcome::Unsupported,
                Some(Reason::UnsupportedSpec),
                message.clone(),
            );
        }
    };

    let trace = check.trace_seed().map(|seed| {
        let (id, index) = confirmation
            .map(|confirmation| (confirmation.id, confirmation.index))
            .unwrap_or_default();
        seed.context_for_check(slot, id, index.into())
    });
    let id = CheckId { monitor_name: name, region, slot, trace };
    let check_future = AssertUnwindSafe(prober.run(prepared, id)).catch_unwind();
    let agent_error =
        |message| Observation::new(Outcome::Unsupported, Some(Reason::AgentFault), message);
    match tokio::time::timeout(timeout + limits::MAX_PROBE_OVERRUN, check_future).await {
        Ok(Ok(observation)) => observation,
        Ok(Err(_)) => agent_error("the check crashed (internal agent error)"),
        Err(_) => agent_error("the check did not stop at its timeout (internal agent error)"),
    }
}
