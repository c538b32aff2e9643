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
mod trace;
mod trial;
pub(crate) mod turn;

use crate::assignments::store::{self, Life};
use crate::assignments::{HeldSet, Trial};
use crate::metrics::{BURST_TAKEN, FOLDED_WAITING, Metrics};
use crate::runner::{Check, Finished, Prober, Runner};
use crate::spool::{SealReport, SealRequest, Spool};
use crate::status::Status;
use crate::{clock, durable, limits};
use hyperverge_agent_core::batch::Batcher;
use hyperverge_agent_core::clock::{ControlClock, SavedOffset};
use hyperverge_agent_core::limits::CLOCK_JUMP_THRESHOLD_MS;
use hyperverge_agent_core::missed::{MissedRange, MissedReason};
use hyperverge_agent_core::schedule::{ConfirmationRound, ConfirmationError, ConcurrencyLimits, Effect, Now, ResumeState, Schedule};
use hyperverge_protocol::wire::{TraceOrder, agent_frame};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tracing::{error, info, warn};
use turn::Turn;

/// Messages to the engine.
#[derive(Debug)]
pub enum Input {
    /// A verified and saved assignment set, with its age.
    Set(Arc<HeldSet>, Life),
    /// A verified order for confirmation checks.
    Burst(ConfirmationRound),
    /// An order for a test run, and the channel for its result.
    Trial(Trial, mpsc::Sender<agent_frame::Body>),
    /// A verified order for a traceroute, and the channel for its result.
    Trace(TraceOrder, mpsc::Sender<agent_frame::Body>),
    /// A round trip to the control plane. `sent_us` and `received_us` are boot clock times.
    Sample { sent_us: i64, received_us: i64, control_ms: i64 },
    /// The control plane has revoked this agent, so all checks must stop.
    Revoked,
    /// Requests a graceful shutdown. The sender is signalled once running checks have finished and
    /// their results are spooled.
    Stop(oneshot::Sender<()>),
}

/// The engine's configuration and shared dependencies.
#[derive(Debug)]
pub struct Surroundings {
    pub state_dir: PathBuf,
    pub boot_id: [u8; 16],
    pub spool: Spool,
    pub resume: ResumeState,
    pub metrics: Arc<Metrics>,
    pub status: Arc<Status>,
    pub caps: ConcurrencyLimits,
}

/// Runs scheduled checks and spools their results. See the module documentation.
pub struct Engine<P: Prober> {
    around: Surroundings,
    prober: Arc<P>,
    runner: Runner<P>,
    results: mpsc::Receiver<Finished>,
    turn: Turn,
    schedule: Schedule<Arc<Check<P::Prepared>>>,
    batcher: Batcher,
    clock: ControlClock,
    set: Option<(set::InForce, Life)>,
    checks: Arc<set::Checks<P>>,
    preparing: Option<set::Preparing<P>>,
    /// The latest set that arrived while another set was being prepared.
    next_set: Option<(Arc<HeldSet>, Life)>,
    /// Confirmation orders deferred because their monitor may be in the set being prepared.
    bursts_waiting: Vec<ConfirmationRound>,
    /// Limits concurrent test runs.
    trials: Arc<Semaphore>,
    /// Limits concurrent traceroutes.
    traces: Arc<Semaphore>,
    sealing: Option<oneshot::Receiver<SealReport>>,
    stopping: Option<(oneshot::Sender<()>, i64)>,
    persisted_ms: i64,
}

/// The event that woke the main loop.
enum Woken<P: Prober> {
    Rows,
    Input(Option<Input>),
    Prepared(Option<Box<set::Ready<P>>>),
    Sealed(Option<SealReport>),
    Time,
}

impl<P: Prober> std::fmt::Debug for Engine<P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Engine").field("around", &self.around).finish_non_exhaustive()
    }
}

impl<P: Prober> Engine<P> {
    /// Creates an engine, restoring the saved clock offset unless the host has rebooted.
    pub fn new(around: Surroundings, prober: Arc<P>) -> Self {
        let (results_tx, results) = mpsc::channel(limits::RESULTS_QUEUE);
        let saved = load_offset(&around.state_dir);
        let boot_ms = clock::boot_ms();
        let control = ControlClock::resume(saved.as_ref(), &around.boot_id);
        control.offset_us().into_iter().for_each(|offset_us| prober.handle_offset(offset_us));
        // The resume state is in control plane time, so it can't be used until the clock is
        // synchronised.
        let resume = if control.is_synced() { around.resume.clone() } else { ResumeState::default() };
        Self {
            runner: Runner::new(prober.clone(), results_tx, around.metrics.clone()),
            prober,
            results,
            turn: Turn::default(),
            schedule: Schedule::new(around.caps, resume),
            batcher: Batcher::new(boot_ms),
            clock: control,
            set: None,
            checks: Arc::default(),
            preparing: None,
            next_set: None,
            bursts_waiting: Vec::new(),
            trials: Arc::new(Semaphore::new(limits::TRIALS)),
            traces: Arc::new(Semaphore::new(limits::TRACES)),
            sealing: None,
            stopping: None,
            persisted_ms: boot_ms,
            around,
        }
    }

    /// Runs the main loop until shutdown.
    pub async fn run(mut self, mut inputs: mpsc::Receiver<Input>) {
        let mut rows = Vec::with_capacity(limits::RESULTS_AT_ONCE);
        loop {
            let now = self.now();
            self.look(now);
            self.drain_effects(now);
            if self.finish_stopping(now) {
                return;
            }
            self.seal_if_due(now);
            self.persist_if_due(now);

            let blocked = self.is_blocked(now);
            let wait = self.wait(now, blocked);
            let (sealing, results) = (&mut self.sealing, &mut self.results);
            let woken = tokio::select! {
                biased;
                report = answered(sealing) => Woken::Sealed(report),
                input = inputs.recv() => Woken::Input(input),
                _ = results.recv_many(&mut rows, limits::RESULTS_AT_ONCE) => Woken::Rows,
                () = self.turn.over(), if blocked => Woken::Time,
                ready = set::prepared(&mut self.preparing) => Woken::Prepared(ready),
                () = tokio::time::sleep(wait) => Woken::Time,
            };

            match woken {
                Woken::Rows => rows.drain(..).for_each(|finished| self.finished(finished)),
                Woken::Prepared(ready) => self.set_prepared(ready),
                Woken::Sealed(Some(report)) => self.sealed(report),
                Woken::Sealed(None) => {
                    error!("the spool's thread is gone");
                    return;
                }
                Woken::Input(Some(input)) => self.input(input),
                // All senders have been dropped.
                Woken::Input(None) => return,
                Woken::Time => {}
            }
        }
    }

    /// Advances the schedule, unless the previous tick is still in progress.
    fn look(&mut self, now: Now) {
        if self.turn.is_under_way() {
            return;
        }
        let took = self.turn.end();
        if let Some(elapsed) = took
            && self.schedule.is_throttled()
        {
            self.schedule.record_tick_duration(i64::try_from(elapsed.as_micros()).unwrap_or(i64::MAX));
        }
        self.schedule.handle_timeout(now);
    }

    /// Returns `true` if checks are ready to start as soon as the current tick ends.
    fn is_blocked(&self, now: Now) -> bool {
        let is_due = || self.schedule.next_wakeup().is_some_and(|at| at <= now.control_ms);
        self.schedule.is_throttled() || (self.turn.is_under_way() && is_due())
    }

    fn now(&self) -> Now {
        let boot_us = clock::boot_us();
        let control_us = self.clock.control_us(boot_us).unwrap_or(boot_us);
        Now { control_ms: control_us.div_euclid(1_000), boot_ms: boot_us / 1_000 }
    }

    /// Returns control plane time, or boot time if the clock is not synchronised.
    fn now_us(&self) -> i64 {
        let boot_us = clock::boot_us();
        self.clock.control_us(boot_us).unwrap_or(boot_us)
    }

    fn wait(&self, now: Now, blocked: bool) -> Duration {
        let next_wakeup = if blocked { None } else { self.schedule.next_wakeup() };
        let due = next_wakeup.map_or(i64::MAX, |at| at.saturating_sub(now.control_ms));
        let seal = match self.sealing {
            Some(_) => i64::MAX,
            None => self.batcher.next_seal_ms().saturating_sub(now.boot_ms),
        };
        let wait = due.min(seal).clamp(0, limits::ENGINE_TICK_MS) * 1_000;
        // Subtract the time elapsed since `now`, which was rounded down to milliseconds.
        let passed = self.now_us() - now.control_ms.saturating_mul(1_000);
        Duration::from_micros(wait.saturating_sub(passed).max(0).unsigned_abs())
    }

    fn drain_effects(&mut self, now: Now) {
        let offset_us = self.clock.offset_us();
        let at = clock::monotonic();
        while let Some(effect) = self.schedule.poll_effect() {
            match effect {
                Effect::Start(due) => self.runner.start(due, offset_us, self.turn.start(at)),
                Effect::Missed(missed) => self.missed(missed, now.boot_ms),
            }
        }

        let running = self.schedule.in_flight().len();
        self.around.metrics.probes_in_flight.set(running as i64);
        self.around.status.probes_in_flight.store(running as u32, Relaxed);
    }

    fn missed(&mut self, missed: MissedRange, boot_ms: i64) {
        let reason = missed.reason.as_str();
        self.around.metrics.missed_slots_total.with_label_values(&[reason]).inc_by(missed.slot_count());
        // Before clock synchronisation, slot numbers are relative to boot and meaningless to the
        // control plane.
        if self.clock.is_synced() {
            self.batcher.handle_missed(missed, boot_ms);
        }
    }

    fn finished(&mut self, finished: Finished) {
        let now = self.now();
        let Finished { ticket, outcome, row, bytes, undated } = finished;
        if self.batcher.pending_rows() >= limits::ROWS_WAITING {
            self.around
                .metrics
                .spool
                .results_folded_total
                .with_label_values(&[FOLDED_WAITING])
                .inc();
            self.schedule.handle_abandoned(ticket, MissedReason::Overload, now);
            return;
        }

        self.batcher.handle_row(row, bytes, undated, now.boot_ms);
        if self.schedule.is_urgent(ticket, outcome) {
            self.batcher.mark_urgent(now.boot_ms);
        }
        self.schedule.handle_finished(ticket, outcome, now);
    }

    fn seal_if_due(&mut self, now: Now) {
        let last = self.stop_is_final() && !self.batcher.is_empty();
        let due = now.boot_ms >= self.batcher.next_seal_ms() || last;
        if self.sealing.is_some() || !due {
            return;
        }

        let dated = self.clock.is_synced();
        let through = if dated { self.schedule.complete_through(now.control_ms) } else { None };
        let forgotten = self.batcher.take_dropped_count();
        self.around.metrics.missed_slots_forgotten_total.inc_by(forgotten);
        let drafts = self.batcher.take(through, now.boot_ms);
        if drafts.is_empty() {
            return;
        }

        let set_version = self.set.as_ref().map_or(0, |(set, _)| set.version);
        let request = SealRequest { drafts, set_version, now_ms: dated.then_some(now.control_ms) };
        match self.around.spool.seal(request) {
            Ok(answer) => self.sealing = Some(answer),
            // The spool thread is busy, so retry later.
            Err(request) => self.batcher.requeue(request.drafts, now.boot_ms),
        }
    }

    fn sealed(&mut self, report: SealReport) {
        self.sealing = None;
        let boot_ms = clock::boot_ms();
        self.around.status.spool_failing.store(!report.missed.is_empty(), Relaxed);
        for missed in report.missed {
            self.batcher.handle_missed(missed, boot_ms);
        }
    }

    fn input(&mut self, input: Input) {
        match input {
            Input::Set(set, life) => self.take_set(set, life),
            Input::Burst(burst) => self.take_burst(burst),
            Input::Trial(trial, answers) => self.take_trial(trial, answers),
            Input::Trace(order, answers) => self.take_trace(order, answers),
            Input::Sample { sent_us, received_us, control_ms } => {
                self.sample(sent_us, received_us, control_ms);
            }
            Input::Revoked => {
                warn!("this agent was revoked; its assignments are dropped");
                self.drop_sets();
            }
            Input::Stop(done) => {
                self.schedule.stop();
                let bound = i64::try_from(limits::STOP_PROBES.as_millis()).unwrap_or(i64::MAX);
                self.stopping = Some((done, clock::boot_ms().saturating_add(bound)));
            }
        }
    }

    /// Schedules a confirmation round. Orders are ignored until the clock is synchronised, because
    /// their expiry can't be checked.
    fn take_burst(&mut self, burst: ConfirmationRound) {
        if !self.clock.is_synced() {
            return;
        }

        let now = self.now();
        let became = match self.schedule.handle_confirmation(burst, now) {
            Ok(()) => BURST_TAKEN,
            Err(ConfirmationError::NotHeld) if self.may_hold_soon() => {
                self.bursts_waiting.push(burst);
                return;
            }
            Err(refusal) => {
                let (ConfirmationRound { id, monitor, revision, .. }, reason) = (burst, refusal.as_str());
                info!(burst = %id, %monitor, revision, reason, "dropped an order for confirmation checks");
                reason
            }
        };
        self.around.metrics.burst_orders_total.with_label_values(&[became]).inc();
        self.drain_effects(now);
    }

    fn may_hold_soon(&self) -> bool {
        self.preparing.is_some() && self.bursts_waiting.len() < limits::BURSTS_WAITING
    }

    fn sample(&mut self, sent_us: i64, received_us: i64, control_ms: i64) {
        let before = self.clock.offset_us();
        self.clock.handle_sample(sent_us, received_us, control_ms);
        let Some(after) = self.clock.offset_us() else { return };
        self.prober.handle_offset(after);

        match before {
            None => {
                info!("control-plane time is known; the schedule starts");
                self.schedule.reset(self.around.resume.clone());
                self.apply_set();
                self.persist();
            }
            Some(before) if before.abs_diff(after) > CLOCK_JUMP_THRESHOLD_MS.unsigned_abs() * 1_000 => {
                warn!(step_ms = (after - before) / 1_000, "control-plane time has stepped");
                self.persist();
            }
            Some(_) => {}
        }
    }

    fn stop_is_final(&self) -> bool {
        self.stopping.is_some() && self.schedule.in_flight().len() == 0
    }

    /// Advances a graceful shutdown, abandoning checks that outlast the grace period. Returns
    /// `true` when shutdown is complete.
    fn finish_stopping(&mut self, now: Now) -> bool {
        let Some(bound_ms) = self.stopping.as_ref().map(|(_, bound_ms)| *bound_ms) else {
            return false;
        };
        if now.boot_ms >= bound_ms {
            let running: Vec<_> = self.schedule.in_flight().collect();
            for ticket in running {
                self.schedule.handle_abandoned(ticket, MissedReason::Stopped, now);
            }
            self.drain_effects(now);
        }
        if !self.stop_is_final() {
            return false;
        }

        // Results that aren't on disk by this deadline are reported as missed after the next start.
        let given_up = now.boot_ms >= bound_ms.saturating_add(STOP_SEAL_MS);
        if given_up || (self.sealing.is_none() && self.batcher.is_empty()) {
            self.persist();
            if let Some((done, _)) = self.stopping.take() {
                let _gone = done.send(());
            }
            return true;
        }
        false
    }

    fn persist_if_due(&mut self, now: Now) {
        if now.boot_ms - self.persisted_ms >= limits::PERSIST_EVERY_MS {
            self.persist();
        }
    }

    /// Saves the clock offset and the assignment set's age in the background.
    fn persist(&mut self) {
        let boot_us = clock::boot_us();
        self.persisted_ms = boot_us / 1_000;
        let saved = self.clock.to_saved(self.around.boot_id, boot_us);
        let life = self.set.as_ref().map(|(_, life)| life.at(self.around.boot_id, boot_us / 1_000));
        let state_dir = self.around.state_dir.clone();

        tokio::task::spawn_blocking(move || {
            if let Some(json) = saved.and_then(|saved| serde_json::to_vec(&saved).ok())
                && let Err(error) = durable::replace(&state_dir.join(OFFSET_FILE), &json)
            {
                warn!(%error, "the clock's offset cannot be stored");
            }
            if let Some(life) = life
                && let Err(error) = store::save_life(&state_dir, &life)
            {
                warn!(%error, "cannot store the used lifetime of the assignment set");
            }
        });
    }
}

/// Waits for the spool thread's reply. Never resolves if no request is pending.
async fn answered(sealing: &mut Option<oneshot::Receiver<SealReport>>) -> Option<SealReport> {
    match sealing {
        Some(answer) => answer.await.ok(),
        None => std::future::pending().await,
    }
}

/// Extra time allowed for spooling results after the shutdown grace period for checks.
const STOP_SEAL_MS: i64 = 2_000;
const OFFSET_FILE: &str = "clock.json";

pub(crate) fn load_offset(state_dir: &std::path::Path) -> Option<SavedOffset> {
    let json = durable::read(&state_dir.join(OFFSET_FILE), limits::SMALL_FILE_BYTES).ok()??;
    serde_json::from_slice(&json).ok()
}
