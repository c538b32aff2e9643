//! Decides when each check starts (step 3 in `ARCHITECTURE.md`).
//!
//! A *slot* is one scheduled run of a monitor. Slot `k` is due at `anchor + k * interval`, in
//! control plane time. Every slot is either started or reported as missed, exactly once:
//!
//! - A slot can wait until the next slot is due, up to [`MAX_SLOT_WAIT_MS`], after which it is
//!   missed. A monitor therefore has at most one running and one waiting slot.
//! - A slot is queued if the monitor's previous check is still running, or a limit in
//!   `admission.rs` is reached. A newer slot inherits its predecessor's queue position, so no
//!   monitor starves under overload.
//! - Slots that are late because of a suspend, clock step or agent downtime go into a separate,
//!   paced queue. If the next slot is far away, they wait for their turn instead of being missed.
//!   See `overdue.rs`.
//! - When the assignment set changes, unchanged assignments keep their timing. A removed or revised
//!   assignment runs until its successor's first slot.
//! - Confirmation checks take priority over slots. See `confirmation.rs`.
//!
//! Call [`Schedule::handle_timeout`] at [`Schedule::next_wakeup`], then drain
//! [`Schedule::poll_effect`]. Each such call is a *tick*. The next tick may start once every
//! spawned check has been polled. If the schedule [is throttled](Schedule::is_throttled) at that
//! point, first report how long that took with [`Schedule::record_tick_duration`].
//!
//! `now` may jump in either direction. If control plane time moves back by more than
//! [`CLOCK_JUMP_THRESHOLD_MS`], the affected slots run again, so that monitoring does not pause.

mod admission;
mod confirmation;
mod entry;
mod overdue;
mod set;
mod slot;
#[cfg(test)]
mod tests;
mod waiting;

use crate::limits::{
    CLOCK_JUMP_THRESHOLD_MS, MAX_IN_FLIGHT_PER_MONITOR, MAX_SLOT_WAIT_MS, SLOW_CHECK_THRESHOLD_MS,
};
use crate::missed::{MissedRange, MissedReason};
pub use admission::ConcurrencyLimits;
use admission::{AdmissionControl, StartDecision};
use confirmation::Confirmations;
pub use confirmation::{ConfirmationCheck, ConfirmationError, ConfirmationRound};
pub use slot::{AssignedMonitor, DueCheck, Effect, Now, ResumeState, Ticket};

use entry::{Entry, Queue, WaitingSlot};
use hyperverge_protocol::outcome::Outcome;
use overdue::OverdueQueue;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};
use std::sync::Arc;
use uuid::Uuid;

/// A monitor ID and revision. Scheduled checks are numbered separately for each such pair.
type SeriesKey = (Uuid, u64);

#[derive(Debug)]
struct RunningCheck {
    monitor: Uuid,
    revision: u64,
    slot: i64,
    due_ms: i64,
    /// Set if this is an extra check to confirm a failure, rather than a regularly scheduled check.
    confirmation: Option<ConfirmationCheck>,
    started_boot_ms: i64,
    /// Whether the check counts against the quota for slow monitors.
    is_slow: bool,
    host: Arc<str>,
    /// Index of the check's target, or `None` if the target is no longer assigned.
    target_index: Option<usize>,
    /// Whether [`Schedule::reset`] was called after this check started. If so, the check's number
    /// in the schedule is no longer valid.
    is_stale: bool,
    /// Index of the monitor's entry, or `None` if the monitor is no longer assigned.
    entry_index: Option<usize>,
}

/// A state machine that decides when to start each check. See the module documentation.
#[derive(Debug)]
pub struct Schedule<C> {
    entries: Vec<Entry<C>>,
    /// Min-heap of `(due time, entry index)` for each monitor's next scheduled check.
    upcoming_checks: BinaryHeap<Reverse<(i64, usize)>>,
    admission: AdmissionControl,
    overdue_queue: OverdueQueue,
    /// `(deadline, entry index, ticket)` of each check that is waiting to start, in deadline order.
    /// Checks that are no longer waiting are removed lazily from the front.
    wait_deadlines: VecDeque<(i64, usize, Ticket)>,
    running_checks: BTreeMap<Ticket, RunningCheck>,
    confirmations: Confirmations,
    /// Whether a confirmation check is waiting only because the scheduler has already started as
    /// many checks as one tick allows.
    is_confirmation_throttled: bool,
    /// `(due time, ticket)` of each due check that has neither finished nor been reported as
    /// missed. Omits overdue checks that have waited past their deadline.
    outstanding_checks: BTreeSet<(i64, Ticket)>,
    effects: VecDeque<Effect<C>>,
    resume_state: ResumeState,
    next_ticket: u64,
    last_tick_ms: Option<i64>,
    /// All checks due up to this time have been started, queued or reported as missed.
    processed_through_ms: Option<i64>,
    /// When the monitor assignments expire, on the boot clock.
    expires_boot_ms: i64,
    idle: bool,
    stopped: bool,
}

impl<C: Clone> Schedule<C> {
    /// Creates a schedule with no assignments.
    pub fn new(limits: ConcurrencyLimits, resume_state: ResumeState) -> Self {
        Self {
            entries: Vec::new(),
            upcoming_checks: BinaryHeap::new(),
            admission: AdmissionControl::new(limits),
            overdue_queue: OverdueQueue::default(),
            wait_deadlines: VecDeque::new(),
            running_checks: BTreeMap::new(),
            confirmations: Confirmations::default(),
            is_confirmation_throttled: false,
            outstanding_checks: BTreeSet::new(),
            effects: VecDeque::new(),
            resume_state,
            next_ticket: 0,
            last_tick_ms: None,
            processed_through_ms: None,
            expires_boot_ms: i64::MIN,
            idle: true,
            stopped: false,
        }
    }

    /// Queues all checks that have become due, and starts as many as the limits allow.
    pub fn handle_timeout(&mut self, now: Now) {
        let clock_jumped =
            self.last_tick_ms.is_some_and(|last| now.control_ms - last > CLOCK_JUMP_THRESHOLD_MS);
        self.last_tick_ms = Some(now.control_ms);
        if now.boot_ms >= self.expires_boot_ms && !self.idle {
            self.go_idle();
        }
        if self
            .processed_through_ms
            .is_some_and(|processed_ms| processed_ms - now.control_ms > CLOCK_JUMP_THRESHOLD_MS)
        {
            self.rewind(now.control_ms);
        }
        if self.idle || self.stopped {
            return;
        }

        if clock_jumped {
            // Extend the deadlines of waiting checks, so that the clock jump doesn't make them
            // expire.
            self.clamp_deadlines(now.control_ms.saturating_add(MAX_SLOT_WAIT_MS), i64::MAX);
        }
        let reason = if clock_jumped { MissedReason::Suspend } else { MissedReason::Overload };
        self.queue_due_slots(now.control_ms, reason);
        self.processed_through_ms = self.processed_through_ms.max(Some(now.control_ms));

        self.admission.start_tick();
        self.start_ready_checks(now);
        self.expire_waiting_slots(now.control_ms);
    }

    /// Accepts a request to confirm a monitor's failure with extra checks. The caller must have
    /// verified the request's signature.
    pub fn handle_confirmation(
        &mut self,
        round: ConfirmationRound,
        now: Now,
    ) -> Result<(), ConfirmationError> {
        let matches_round = |entry: &Entry<C>| {
            let is_assigned = entry.last_slot.is_none();
            is_assigned && entry.assignment.series_key() == (round.monitor, round.revision)
        };
        let is_active = !self.idle && !self.stopped;
        let entry = if is_active { self.entries.iter().position(matches_round) } else { None };
        self.confirmations.accept(round, entry, now.control_ms)?;
        self.start_ready_checks(now);
        Ok(())
    }

    /// Reports how long it took for all spawned checks to be polled. Call this before
    /// [`Self::handle_timeout`] whenever [`Self::is_throttled`] returns `true`.
    pub fn record_tick_duration(&mut self, elapsed_us: i64) {
        self.admission.record_tick_duration(elapsed_us);
    }

    /// Returns `true` if checks are blocked only by the per-tick start limit.
    pub fn is_throttled(&self) -> bool {
        self.is_confirmation_throttled || self.admission.is_throttled()
    }

    /// Returns `true` if the result should be sent promptly, because it is from a confirmation
    /// check or differs from the monitor's previous result.
    ///
    /// Must be called before [`Self::handle_finished`].
    pub fn is_urgent(&self, ticket: Ticket, outcome: Outcome) -> bool {
        self.running_checks.get(&ticket).is_some_and(|running| {
            let entry = running.entry_index.and_then(|entry_index| self.entries.get(entry_index));
            running.confirmation.is_some()
                || entry.is_some_and(|entry| entry.is_failing == is_success(outcome))
        })
    }

    /// Returns `true` if nobody is waiting for the result, because it is one more success of a
    /// healthy monitor with a long interval.
    ///
    /// Must be called before [`Self::handle_finished`].
    pub fn is_routine(&self, ticket: Ticket, outcome: Outcome) -> bool {
        let Some(running) = self.running_checks.get(&ticket) else { return false };
        let Some(entry_index) = running.entry_index else { return false };
        let entry = &self.entries[entry_index];
        outcome == Outcome::Ok
            && running.confirmation.is_none()
            && entry.checks_until_routine == 0
            && entry.assignment.interval_ms >= crate::limits::MIN_ROUTINE_INTERVAL_MS
    }

    /// Records that a check has finished. Its result must already have been added to the next
    /// batch.
    pub fn handle_finished(&mut self, ticket: Ticket, outcome: Outcome, now: Now) {
        if let Some(running) = self.running_checks.get(&ticket)
            && let Some(entry_index) = running.entry_index
        {
            let remaining = &mut self.entries[entry_index].checks_until_routine;
            *remaining = if outcome == Outcome::Ok && running.confirmation.is_none() {
                remaining.saturating_sub(1)
            } else {
                crate::limits::CHECKS_BEFORE_ROUTINE
            };
        }
        self.finish(ticket, Some(is_success(outcome)), now);
    }

    /// Releases a check's capacity. `succeeded` is `None` if the check was abandoned.
    fn finish(&mut self, ticket: Ticket, succeeded: Option<bool>, now: Now) {
        let Some(running_check) = self.running_checks.remove(&ticket) else { return };
        match running_check.confirmation {
            Some(check) => self.confirmations.on_check_finished(
                check,
                succeeded.unwrap_or(false),
                now.control_ms,
            ),
            None => {
                self.outstanding_checks.remove(&(running_check.due_ms, ticket));
            }
        }

        self.admission.on_check_finished(running_check.target_index, running_check.is_slow);
        if let Some(entry_index) = running_check.entry_index {
            let is_slow = now.boot_ms.saturating_sub(running_check.started_boot_ms)
                >= SLOW_CHECK_THRESHOLD_MS;
            self.entries[entry_index].on_check_finished(
                running_check.started_boot_ms,
                is_slow,
                succeeded,
            );
            self.enqueue(entry_index);
        }
        if !self.stopped {
            self.start_ready_checks(now);
        }
    }

    /// Records that a started check will produce no result. If it was a scheduled check, reports it
    /// as missed.
    pub fn handle_abandoned(&mut self, ticket: Ticket, reason: MissedReason, now: Now) {
        let owns_slot =
            |running: &&RunningCheck| !running.is_stale && running.confirmation.is_none();
        if let Some(running) = self.running_checks.get(&ticket).filter(owns_slot) {
            let missed =
                MissedRange::single(running.monitor, running.revision, running.slot, reason);
            self.effects.push_back(Effect::Missed(missed));
        }
        self.finish(ticket, None, now);
    }

    /// Stops starting new checks. Checks that are already running may still finish.
    pub fn stop(&mut self) {
        if !self.stopped {
            self.go_idle();
            self.stopped = true;
        }
    }

    /// Discards all assignments without reporting their checks as missed. Call this when switching
    /// to a different time source. Running checks may still finish.
    pub fn reset(&mut self, resume: ResumeState) {
        let running_checks = std::mem::take(&mut self.running_checks);
        let mut confirmations = std::mem::take(&mut self.confirmations);
        confirmations.cancel_all();
        let ticket = self.next_ticket;
        let stopped = self.stopped;

        *self = Self::new(self.admission.limits(), resume);
        self.next_ticket = ticket;
        self.stopped = stopped;
        self.running_checks = running_checks;
        self.confirmations = confirmations;
        for running in self.running_checks.values_mut() {
            running.entry_index = None;
            running.target_index = None;
            running.is_stale = true;
            self.admission.restore_in_flight(running.is_slow);
        }
    }

    /// Returns the next effect for the caller to carry out.
    pub fn poll_effect(&mut self) -> Option<Effect<C>> {
        self.effects.pop_front()
    }

    /// Returns the control plane time at which [`Self::handle_timeout`] should next be called.
    pub fn next_wakeup(&self) -> Option<i64> {
        if self.idle || self.stopped {
            return None;
        }
        let next_due_ms = self.upcoming_checks.peek().map(|Reverse((due_ms, _))| *due_ms);
        let wait_deadline = self.wait_deadlines.front().map(|(until_ms, _, _)| *until_ms);
        let can_start_overdue = !self.overdue_queue.is_empty() && self.admission.has_capacity();
        let next_overdue_ms = can_start_overdue.then_some(self.overdue_queue.next_start_ms());
        // Only set a timer for future confirmation checks. Those that are already due start when
        // another check finishes.
        let next_confirmation_ms = self.confirmations.next_wakeup_after(self.last_tick_ms);
        [next_due_ms, wait_deadline, next_overdue_ms, next_confirmation_ms]
            .into_iter()
            .flatten()
            .min()
    }

    /// Returns the latest time, up to `now_ms`, through which every due check has finished or been
    /// reported as missed, apart from overdue checks that are still catching up. Returns `None`
    /// until the first assignments are applied.
    pub fn complete_through(&self, now_ms: i64) -> Option<i64> {
        let processed_through = self.processed_through_ms?.min(now_ms);
        let upper_bound_ms =
            self.outstanding_checks.first().map(|(due_ms, _)| due_ms.saturating_sub(1));
        Some(upper_bound_ms.map_or(processed_through, |limit| limit.min(processed_through)))
    }

    /// Returns the tickets of all running checks.
    pub fn in_flight(&self) -> impl ExactSizeIterator<Item = Ticket> + '_ {
        self.running_checks.keys().copied()
    }

    /// Returns the number of monitors currently assigned to this agent.
    pub fn assignment_count(&self) -> usize {
        self.entries.iter().filter(|entry| entry.last_slot.is_none()).count()
    }

    fn go_idle(&mut self) {
        self.idle = true;
        self.confirmations.cancel_all();
        self.is_confirmation_throttled = false;
        self.admission.clear_queues();
        self.overdue_queue.clear();
        self.wait_deadlines.clear();
        for entry_index in 0..self.entries.len() {
            self.entries[entry_index].leave_all_queues();
            self.drop_waiting_slot(entry_index, MissedReason::Stopped);
        }
    }

    fn start_ready_checks(&mut self, now: Now) {
        self.start_confirmations(now);
        self.promote_overdue_checks(now.control_ms);
        while let Some(entry_index) = self.admission.pop_ready(&self.entries) {
            match self.entries[entry_index].leave_queue(Queue::Ready) {
                Some(waiting) => self.start_slot(entry_index, waiting, now),
                None => self.admission.unpark(self.entries[entry_index].target_index),
            }
        }
    }

    fn start_slot(&mut self, entry_index: usize, waiting_slot: WaitingSlot, now: Now) {
        self.entries[entry_index].waiting_slot = None;
        let WaitingSlot { slot, due_ms, ticket, .. } = waiting_slot;
        self.launch(entry_index, ticket, slot, due_ms, None, now);
    }

    /// Starts any due confirmation checks that the limits allow. They take priority over regularly
    /// scheduled checks.
    fn start_confirmations(&mut self, now: Now) {
        self.is_confirmation_throttled = false;
        self.confirmations.remove_expired(now.control_ms);
        for round_index in 0..self.confirmations.active_rounds().len() {
            let active_round = self.confirmations.active_rounds()[round_index];
            let entry = &self.entries[active_round.entry_index];
            if !active_round.is_due(now.control_ms) || entry.in_flight >= MAX_IN_FLIGHT_PER_MONITOR
            {
                continue;
            }
            // Only overlap with a running check if that check appears to be hanging.
            let elapsed_ms = now.boot_ms.saturating_sub(entry.started_boot_ms);
            if entry.in_flight > 0
                && self.confirmations.defer_if_too_soon(round_index, elapsed_ms, now.control_ms)
            {
                continue;
            }
            match self.admission.admit_confirmation(entry.target_index) {
                StartDecision::Now => {
                    let slot = entry.assignment.slot_at(now.control_ms);
                    let check = self.confirmations.on_check_started(round_index, now.control_ms);
                    let ticket = self.allocate_ticket();
                    self.launch(
                        active_round.entry_index,
                        ticket,
                        slot,
                        now.control_ms,
                        Some(check),
                        now,
                    );
                }
                StartDecision::NextTick => self.is_confirmation_throttled = true,
                StartDecision::AtCapacity => {}
            }
        }
    }

    fn allocate_ticket(&mut self) -> Ticket {
        let ticket = Ticket(self.next_ticket);
        self.next_ticket += 1;
        ticket
    }

    fn launch(
        &mut self,
        entry_index: usize,
        ticket: Ticket,
        slot: i64,
        due_ms: i64,
        confirmation: Option<ConfirmationCheck>,
        now: Now,
    ) {
        let entry = &mut self.entries[entry_index];
        entry.on_check_started(now.boot_ms);
        let monitor = entry.assignment.monitor;
        let revision = entry.assignment.revision;
        let check = entry.assignment.check.clone();
        let target = entry.target_index;
        let is_slow = entry.is_slow;
        self.admission.on_check_started(target, is_slow);

        let running_check = RunningCheck {
            monitor,
            revision,
            slot,
            due_ms,
            confirmation,
            started_boot_ms: now.boot_ms,
            is_slow,
            host: entry.assignment.target.clone(),
            target_index: Some(target),
            is_stale: false,
            entry_index: Some(entry_index),
        };
        self.running_checks.insert(ticket, running_check);
        let due_check = DueCheck { ticket, monitor, revision, slot, due_ms, confirmation, check };
        self.effects.push_back(Effect::Start(due_check));
    }
}

fn is_success(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::Ok | Outcome::Degraded)
}
