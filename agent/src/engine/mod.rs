//! The agent's main loop, which starts due checks, collects their results and spools them in
//! batches (steps 3 and 4 in `ARCHITECTURE.md`).
//!
//! A single task owns both the schedule and the current batch. A row is therefore batched before
//! its slot counts as done, so `complete_through` never covers a missing row.
//!
//! Until the first contact with the control plane after boot, slots are counted from boot time and
//! results are marked `undated`. The first clock sample restarts the schedule in control plane
//! time.
//!
//! Checks are started in ticks (see `tick.rs`). A tick ends once the runtime has polled every check
//! that it spawned. If more checks were due, the tick's duration is fed back to the schedule.

mod set;
#[cfg(test)]
mod tests;
pub(crate) mod tick;
mod trace;
mod trial;

use crate::assignments::store::{self, AssignmentsAge};
use crate::assignments::{TestRunRequest, VerifiedAssignmentSet};
use crate::fallback::FallbackHandle;
use crate::metrics::{CONFIRMATION_ACCEPTED, DROPPED_BUFFER_FULL, Metrics};
use crate::runner::{Check, CompletedCheck, Prober, Runner};
use crate::spool::{SealReport, SealRequest, Spool};
use crate::status::Status;
use crate::workers::Workers;
use crate::{clock, durable, limits};
use hyperverge_agent_core::batch::Batcher;
use hyperverge_agent_core::clock::{ControlClock, SavedOffset};
use hyperverge_agent_core::limits::CLOCK_JUMP_THRESHOLD_MS;
use hyperverge_agent_core::missed::{MissedRange, MissedReason};
use hyperverge_agent_core::schedule::{
    ConcurrencyLimits, ConfirmationError, ConfirmationRound, Effect, Now, ResumeState, Schedule,
};
use hyperverge_platform::atomic_file;
use hyperverge_protocol::wire::{TraceOrder, agent_frame};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tick::Tick;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tracing::{error, info, warn};

/// Messages to the engine.
#[derive(Debug)]
pub enum Input {
    /// A verified and saved assignment set, with its age.
    AssignmentSet(Arc<VerifiedAssignmentSet>, AssignmentsAge),
    /// A verified request for confirmation checks.
    Confirmation(ConfirmationRound),
    /// A request for a test run, and the channel for its result.
    TestRun(TestRunRequest, mpsc::Sender<agent_frame::Body>),
    /// A verified request for a traceroute, and the channel for its result.
    Traceroute(TraceOrder, mpsc::Sender<agent_frame::Body>),
    /// A round trip to the control plane. `sent_us` and `received_us` are boot clock times.
    ClockSample { sent_us: i64, received_us: i64, control_ms: i64 },
    /// The control plane has revoked this agent, so all checks must stop.
    Revoked,
    /// Requests a graceful shutdown. The sender is signalled once running checks have finished and
    /// their results are spooled.
    Stop(oneshot::Sender<()>),
}

/// The engine's configuration and shared dependencies.
#[derive(Debug)]
pub struct EngineContext {
    pub state_dir: PathBuf,
    pub boot_id: [u8; 16],
    pub spool: Spool,
    pub resume_state: ResumeState,
    pub metrics: Arc<Metrics>,
    pub status: Arc<Status>,
    pub concurrency: ConcurrencyLimits,
    pub workers: Workers,
    pub fallback: FallbackHandle,
}

/// Runs scheduled checks and spools their results. See the module documentation.
pub struct Engine<P: Prober> {
    context: EngineContext,
    prober: Arc<P>,
    runner: Runner<P>,
    results: mpsc::Receiver<CompletedCheck>,
    tick: Tick,
    schedule: Schedule<Arc<Check<P::Prepared>>>,
    batcher: Batcher,
    clock: ControlClock,
    active_assignments: Option<(set::ActiveAssignments, AssignmentsAge)>,
    checks: Arc<set::PreparedChecks<P>>,
    prepare_task: Option<set::PrepareTask<P>>,
    /// The latest assignments that arrived while earlier assignments were still being prepared.
    queued_assignments: Option<(Arc<VerifiedAssignmentSet>, AssignmentsAge)>,
    /// Requests for confirmation checks that arrived while new assignments were being prepared.
    /// They wait here, because they may refer to a newly assigned monitor.
    deferred_confirmations: Vec<ConfirmationRound>,
    /// Limits concurrent test runs.
    test_run_permits: Arc<Semaphore>,
    /// Limits concurrent traceroutes.
    traceroute_permits: Arc<Semaphore>,
    pending_spool_write: Option<oneshot::Receiver<SealReport>>,
    shutdown: Option<(oneshot::Sender<()>, i64)>,
    last_persisted_ms: i64,
}

/// The event that woke the main loop.
enum Wakeup<P: Prober> {
    Results,
    Input(Option<Input>),
    AssignmentsPrepared(Option<Box<set::PreparedAssignments<P>>>),
    BatchWritten(Option<SealReport>),
    Timer,
}

impl<P: Prober> std::fmt::Debug for Engine<P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Engine").field("context", &self.context).finish_non_exhaustive()
    }
}

impl<P: Prober> Engine<P> {
    /// Creates an engine, restoring the saved clock offset unless the host has rebooted.
    pub fn new(context: EngineContext, prober: Arc<P>) -> Self {
        let (results_tx, results) = mpsc::channel(limits::RESULT_QUEUE_CAPACITY);
        let saved_offset = load_offset(&context.state_dir);
        let boot_ms = clock::boot_ms();
        let control_clock = ControlClock::resume(saved_offset.as_ref(), &context.boot_id);
        control_clock
            .offset_us()
            .into_iter()
            .for_each(|offset_us| prober.set_clock_offset(offset_us));
        // The resume state is in control plane time, so it can't be used until the clock is
        // synchronised.
        let resume_state = if control_clock.is_synced() {
            context.resume_state.clone()
        } else {
            ResumeState::default()
        };
        Self {
            runner: Runner::new(prober.clone(), results_tx, context.metrics.clone()),
            prober,
            results,
            tick: Tick::default(),
            schedule: Schedule::new(context.concurrency, resume_state),
            batcher: Batcher::new(boot_ms),
            clock: control_clock,
            active_assignments: None,
            checks: Arc::default(),
            prepare_task: None,
            queued_assignments: None,
            deferred_confirmations: Vec::new(),
            test_run_permits: Arc::new(Semaphore::new(limits::MAX_CONCURRENT_TEST_RUNS)),
            traceroute_permits: Arc::new(Semaphore::new(limits::MAX_CONCURRENT_TRACEROUTES)),
            pending_spool_write: None,
            shutdown: None,
            last_persisted_ms: boot_ms,
            context,
        }
    }

    /// Runs the main loop until shutdown.
    pub async fn run(mut self, mut inputs: mpsc::Receiver<Input>) {
        let mut rows = Vec::with_capacity(limits::RESULT_BATCH_SIZE);
        loop {
            let now = self.now();
            self.advance_schedule(now);
            self.drain_effects(now);
            if self.poll_shutdown(now) {
                return;
            }
            self.flush_batch_if_due(now);
            self.persist_if_due(now);

            let has_waiting_checks = self.is_blocked(now);
            let wait = self.sleep_duration(now, has_waiting_checks);
            let pending_spool_write = &mut self.pending_spool_write;
            let results = &mut self.results;
            let wakeup = tokio::select! {
                biased;
                report = wait_for_spool_write(pending_spool_write) => Wakeup::BatchWritten(report),
                input = inputs.recv() => Wakeup::Input(input),
                _ = results.recv_many(&mut rows, limits::RESULT_BATCH_SIZE) => Wakeup::Results,
                () = self.tick.wait_until_polled(), if has_waiting_checks => Wakeup::Timer,
                ready = set::wait_for_prepared(&mut self.prepare_task) => Wakeup::AssignmentsPrepared(ready),
                () = tokio::time::sleep(wait) => Wakeup::Timer,
            };

            match wakeup {
                Wakeup::Results => {
                    rows.drain(..).for_each(|finished| self.handle_finished(finished))
                }
                Wakeup::AssignmentsPrepared(ready) => self.handle_assignments_prepared(ready),
                Wakeup::BatchWritten(Some(report)) => self.handle_batch_written(report),
                Wakeup::BatchWritten(None) => {
                    error!("the result buffer's writer stopped unexpectedly");
                    return;
                }
                Wakeup::Input(Some(input)) => self.handle_input(input),
                // All senders have been dropped.
                Wakeup::Input(None) => return,
                Wakeup::Timer => {}
            }
        }
    }

    /// Advances the schedule, unless some checks spawned by the previous call haven't been polled
    /// yet.
    fn advance_schedule(&mut self, now: Now) {
        if self.tick.is_in_progress() {
            return;
        }
        let elapsed = self.tick.finish();
        if let Some(elapsed) = elapsed
            && self.schedule.is_throttled()
        {
            self.schedule
                .record_tick_duration(i64::try_from(elapsed.as_micros()).unwrap_or(i64::MAX));
        }
        self.schedule.handle_timeout(now);
    }

    /// Returns `true` if more checks are ready to start as soon as the already spawned checks have
    /// been polled.
    fn is_blocked(&self, now: Now) -> bool {
        let is_due = || self.schedule.next_wakeup().is_some_and(|at| at <= now.control_ms);
        self.schedule.is_throttled() || (self.tick.is_in_progress() && is_due())
    }

    fn now(&self) -> Now {
        let boot_us = clock::boot_us();
        let control_us = self.clock.to_control_plane_us(boot_us).unwrap_or(boot_us);
        Now { control_ms: control_us.div_euclid(1_000), boot_ms: boot_us / 1_000 }
    }

    /// Returns control plane time, or boot time if the clock is not synchronised.
    fn now_us(&self) -> i64 {
        let boot_us = clock::boot_us();
        self.clock.to_control_plane_us(boot_us).unwrap_or(boot_us)
    }

    fn sleep_duration(&self, now: Now, has_waiting_checks: bool) -> Duration {
        let next_wakeup = if has_waiting_checks { None } else { self.schedule.next_wakeup() };
        let until_next_check_ms =
            next_wakeup.map_or(i64::MAX, |at| at.saturating_sub(now.control_ms));
        let until_flush_ms = match self.pending_spool_write {
            Some(_) => i64::MAX,
            None => self.batcher.next_seal_ms().saturating_sub(now.boot_ms),
        };
        let max_wait_ms = match self.shutdown {
            Some(_) => limits::SHUTDOWN_POLL_INTERVAL_MS,
            None => limits::MAX_ENGINE_SLEEP_MS,
        };
        let wait_us = until_next_check_ms.min(until_flush_ms).clamp(0, max_wait_ms) * 1_000;
        // Subtract the time elapsed since `now`, which was rounded down to milliseconds.
        let elapsed_us = self.now_us() - now.control_ms.saturating_mul(1_000);
        Duration::from_micros(wait_us.saturating_sub(elapsed_us).max(0).unsigned_abs())
    }

    fn drain_effects(&mut self, now: Now) {
        let offset_us = self.clock.offset_us();
        let spawned_at = clock::monotonic();
        let runtime = self.context.workers.select(spawned_at);
        while let Some(effect) = self.schedule.poll_effect() {
            match effect {
                Effect::Start(due) => {
                    self.runner.start(due, offset_us, self.tick.track_spawn(spawned_at), &runtime)
                }
                Effect::Missed(missed) => self.handle_missed(missed, now.boot_ms),
            }
        }

        let running_count = self.schedule.in_flight().len();
        self.context.metrics.probes_in_flight.set(running_count as i64);
        self.context.status.probes_in_flight.store(running_count as u32, Relaxed);
    }

    fn handle_missed(&mut self, missed_range: MissedRange, boot_ms: i64) {
        let reason = missed_range.reason.as_str();
        self.context
            .metrics
            .missed_slots_total
            .with_label_values(&[reason])
            .inc_by(missed_range.slot_count());
        // Only report missed checks once the clock is synchronised. Before that, they are numbered
        // from boot time, which means nothing to the control plane.
        if self.clock.is_synced() {
            self.batcher.handle_missed(missed_range, boot_ms);
        }
    }

    fn handle_finished(&mut self, completed_check: CompletedCheck) {
        let now = self.now();
        let CompletedCheck { ticket, outcome, row, encoded_len, undated } = completed_check;
        if let Some(name) = self.monitor_name(&row) {
            self.context.fallback.record_result(name, &row);
        }
        if self.batcher.pending_rows() >= limits::MAX_PENDING_ROWS {
            self.context
                .metrics
                .spool
                .results_dropped_total
                .with_label_values(&[DROPPED_BUFFER_FULL])
                .inc();
            self.schedule.handle_abandoned(ticket, MissedReason::Overload, now);
            return;
        }

        if self.schedule.is_routine(ticket, outcome) {
            self.batcher.handle_routine_row(row, encoded_len, undated, now.boot_ms);
        } else {
            self.batcher.handle_row(row, encoded_len, undated, now.boot_ms);
        }
        if self.schedule.is_urgent(ticket, outcome) {
            self.batcher.mark_urgent(now.boot_ms);
        }
        self.schedule.handle_finished(ticket, outcome, now);
    }

    fn flush_batch_if_due(&mut self, now: Now) {
        let is_final_flush = self.is_drained() && !self.batcher.is_empty();
        let is_due = now.boot_ms >= self.batcher.next_seal_ms() || is_final_flush;
        if self.pending_spool_write.is_some() || !is_due {
            return;
        }

        let is_synced = self.clock.is_synced();
        let complete_through_ms =
            if is_synced { self.schedule.complete_through(now.control_ms) } else { None };
        let dropped_slots = self.batcher.take_dropped_count();
        self.context.metrics.missed_slots_dropped_total.inc_by(dropped_slots);
        let drafts = self.batcher.take(complete_through_ms, now);
        if drafts.is_empty() {
            return;
        }

        let assignments_version =
            self.active_assignments.as_ref().map_or(0, |(set, _)| set.version);
        let request = SealRequest {
            drafts,
            assignments_version,
            now_ms: is_synced.then_some(now.control_ms),
        };
        match self.context.spool.seal(request) {
            Ok(reply) => self.pending_spool_write = Some(reply),
            // The spool thread is busy, so retry later.
            Err(request) => self.batcher.requeue(request.drafts, now.boot_ms),
        }
    }

    fn handle_batch_written(&mut self, report: SealReport) {
        self.pending_spool_write = None;
        let boot_ms = clock::boot_ms();
        self.context.status.spool_failing.store(!report.missed.is_empty(), Relaxed);
        for missed in report.missed {
            self.batcher.handle_missed(missed, boot_ms);
        }
    }

    fn handle_input(&mut self, input: Input) {
        match input {
            Input::AssignmentSet(set, age) => self.handle_assignment_set(set, age),
            Input::Confirmation(round) => self.handle_confirmation(round),
            Input::TestRun(test_run, reply_tx) => self.handle_test_run(test_run, reply_tx),
            Input::Traceroute(order, reply_tx) => self.handle_traceroute(order, reply_tx),
            Input::ClockSample { sent_us, received_us, control_ms } => {
                self.handle_clock_sample(sent_us, received_us, control_ms);
            }
            Input::Revoked => {
                warn!("this agent was revoked; stopping all checks");
                self.clear_assignments();
            }
            Input::Stop(done) => {
                self.schedule.stop();
                let grace_ms =
                    i64::try_from(limits::SHUTDOWN_GRACE_PERIOD.as_millis()).unwrap_or(i64::MAX);
                self.shutdown = Some((done, clock::boot_ms().saturating_add(grace_ms)));
            }
        }
    }

    /// Schedules the requested confirmation checks. Requests are ignored until the clock is
    /// synchronised, because their expiry can't be checked.
    fn handle_confirmation(&mut self, round: ConfirmationRound) {
        if !self.clock.is_synced() {
            return;
        }

        let now = self.now();
        let result_label = match self.schedule.handle_confirmation(round, now) {
            Ok(()) => CONFIRMATION_ACCEPTED,
            Err(ConfirmationError::NotHeld) if self.can_defer_confirmation() => {
                self.deferred_confirmations.push(round);
                return;
            }
            Err(error) => {
                let ConfirmationRound { id, monitor, revision, .. } = round;
                let reason = error.as_str();
                info!(burst = %id, %monitor, revision, reason, "dropped a confirmation check request");
                reason
            }
        };
        self.context.metrics.confirmation_requests_total.with_label_values(&[result_label]).inc();
        self.drain_effects(now);
    }

    fn can_defer_confirmation(&self) -> bool {
        self.prepare_task.is_some()
            && self.deferred_confirmations.len() < limits::MAX_DEFERRED_CONFIRMATIONS
    }

    fn handle_clock_sample(&mut self, sent_us: i64, received_us: i64, control_ms: i64) {
        let old_offset = self.clock.offset_us();
        self.clock.handle_sample(sent_us, received_us, control_ms);
        let Some(new_offset) = self.clock.offset_us() else { return };
        self.prober.set_clock_offset(new_offset);
        self.context.fallback.set_clock_offset(new_offset);

        match old_offset {
            None => {
                info!("clock synchronised with the control plane; starting checks");
                self.schedule.reset(self.context.resume_state.clone());
                self.apply_assignments();
                self.persist();
            }
            Some(old_offset)
                if old_offset.abs_diff(new_offset)
                    > CLOCK_JUMP_THRESHOLD_MS.unsigned_abs() * 1_000 =>
            {
                warn!(
                    step_ms = (new_offset - old_offset) / 1_000,
                    "the control plane's clock jumped"
                );
                self.persist();
            }
            Some(_) => {}
        }
    }

    fn is_drained(&self) -> bool {
        self.shutdown.is_some() && self.schedule.in_flight().len() == 0
    }

    /// Advances a graceful shutdown, abandoning checks that outlast the grace period. Returns
    /// `true` when shutdown is complete.
    fn poll_shutdown(&mut self, now: Now) -> bool {
        let Some(deadline_ms) = self.shutdown.as_ref().map(|(_, deadline_ms)| *deadline_ms) else {
            return false;
        };
        if now.boot_ms >= deadline_ms {
            let running_tickets: Vec<_> = self.schedule.in_flight().collect();
            for ticket in running_tickets {
                self.schedule.handle_abandoned(ticket, MissedReason::Stopped, now);
            }
            self.drain_effects(now);
        }
        if !self.is_drained() {
            return false;
        }

        // Results that aren't on disk by this deadline are reported as missed after the next start.
        let timed_out = now.boot_ms >= deadline_ms.saturating_add(SHUTDOWN_FLUSH_TIMEOUT_MS);
        if timed_out || (self.pending_spool_write.is_none() && self.batcher.is_empty()) {
            self.persist();
            if let Some((done, _)) = self.shutdown.take() {
                let _result = done.send(());
            }
            return true;
        }
        false
    }

    fn persist_if_due(&mut self, now: Now) {
        if now.boot_ms - self.last_persisted_ms >= limits::PERSIST_INTERVAL_MS {
            self.persist();
        }
    }

    /// Saves the clock offset and the assignment set's age in the background.
    fn persist(&mut self) {
        let boot_us = clock::boot_us();
        self.last_persisted_ms = boot_us / 1_000;
        let saved_offset = self.clock.to_saved(self.context.boot_id, boot_us);
        let age = self
            .active_assignments
            .as_ref()
            .map(|(_, age)| age.advanced_to(self.context.boot_id, boot_us / 1_000));
        let state_dir = self.context.state_dir.clone();

        tokio::task::spawn_blocking(move || {
            if let Some(json) = saved_offset.and_then(|saved| serde_json::to_vec(&saved).ok())
                && let Err(error) = atomic_file::replace(&state_dir.join(OFFSET_FILE), &json)
            {
                warn!(%error, "cannot save the clock offset");
            }
            if let Some(age) = age
                && let Err(error) = store::save_age(&state_dir, &age)
            {
                warn!(%error, "cannot save the age of the monitor assignments");
            }
        });
    }
}

/// Waits for the spool thread's reply. Never resolves if no request is pending.
async fn wait_for_spool_write(
    pending_write: &mut Option<oneshot::Receiver<SealReport>>,
) -> Option<SealReport> {
    match pending_write {
        Some(reply) => reply.await.ok(),
        None => std::future::pending().await,
    }
}

/// Extra time allowed for spooling results after the shutdown grace period for checks.
const SHUTDOWN_FLUSH_TIMEOUT_MS: i64 = 2_000;
const OFFSET_FILE: &str = "clock.json";

pub(crate) fn load_offset(state_dir: &std::path::Path) -> Option<SavedOffset> {
    let json = durable::read(&state_dir.join(OFFSET_FILE), limits::MAX_STATE_FILE_BYTES).ok()??;
    serde_json::from_slice(&json).ok()
}
