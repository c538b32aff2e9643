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
//!   rate-limited queue. Monitors whose next slot is furthest away go first, so that a daily check
//!   is not skipped.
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
mod burst;
mod entry;
mod set;
mod slot;
#[cfg(test)]
mod tests;
mod waiting;

use crate::limits::{HOLD_MS, JUMP_MS, LATE_PER_SECOND, MONITOR_IN_FLIGHT, SLOW_MS};
use crate::missed::{Missed, MissedReason};
pub use admission::Caps;
use admission::{Admission, Admits};
use burst::Bursts;
pub use burst::{Burst, BurstCheck, BurstRefusal};
pub use slot::{Assigned, Due, Effect, Now, Resume, Ticket};

use entry::{Entry, Queue, Waiting};
use hyperverge_protocol::outcome::Outcome;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};
use std::sync::Arc;
use uuid::Uuid;

/// A monitor ID and revision, which together identify one sequence of slot numbers.
type Series = (Uuid, u64);

#[derive(Debug)]
struct Running {
    monitor: Uuid,
    revision: u64,
    slot: i64,
    due_ms: i64,
    /// Set if this is a confirmation check, which does not own a slot.
    burst: Option<BurstCheck>,
    started_boot_ms: i64,
    /// Whether the check counts against the quota for slow monitors.
    slow: bool,
    host: Arc<str>,
    /// Index of the check's target, or `None` if the target is no longer assigned.
    target: Option<usize>,
    /// Whether the check started before a [`Schedule::reset`], which invalidates its slot number.
    outdated: bool,
    /// Index of the monitor's entry, or `None` if the monitor is no longer assigned.
    entry: Option<usize>,
}

/// A state machine that decides when to start each check. See the module documentation.
#[derive(Debug)]
pub struct Schedule<C> {
    entries: Vec<Entry<C>>,
    /// Min-heap of `(due time, entry index)` for each entry's next slot.
    heap: BinaryHeap<Reverse<(i64, usize)>>,
    admission: Admission,
    /// Entries with a late slot, ordered so that the entry whose next slot is furthest away comes
    /// first.
    late: BTreeSet<(Reverse<i64>, usize)>,
    /// When the next late slot may start.
    late_next_ms: i64,
    /// Delay between starting late slots of infrequent monitors.
    late_pace_ms: i64,
    /// `(deadline, entry index, ticket)` of each waiting slot, in deadline order. Slots that are no
    /// longer waiting are removed lazily from the front.
    holds: VecDeque<(i64, usize, Ticket)>,
    running: BTreeMap<Ticket, Running>,
    bursts: Bursts,
    /// Whether a confirmation check is blocked only by the per-tick start limit.
    burst_held: bool,
    /// `(due time, ticket)` of each due slot that has neither finished nor been missed.
    open: BTreeSet<(i64, Ticket)>,
    effects: VecDeque<Effect<C>>,
    resume: Resume,
    next_ticket: u64,
    last_look_ms: Option<i64>,
    /// All slots due up to this time have been started, queued or reported as missed.
    frontier_ms: Option<i64>,
    expires_boot_ms: i64,
    idle: bool,
    stopped: bool,
}

impl<C: Clone> Schedule<C> {
    /// Creates a schedule with no assignments.
    pub fn new(caps: Caps, resume: Resume) -> Self {
        Self {
            entries: Vec::new(),
            heap: BinaryHeap::new(),
            admission: Admission::new(caps),
            late: BTreeSet::new(),
            late_next_ms: i64::MIN,
            late_pace_ms: 1_000 / LATE_PER_SECOND,
            holds: VecDeque::new(),
            running: BTreeMap::new(),
            bursts: Bursts::default(),
            burst_held: false,
            open: BTreeSet::new(),
            effects: VecDeque::new(),
            resume,
            next_ticket: 0,
            last_look_ms: None,
            frontier_ms: None,
            expires_boot_ms: i64::MIN,
            idle: true,
            stopped: false,
        }
    }

    /// Queues all slots that have become due, and starts as many as the limits allow.
    pub fn handle_timeout(&mut self, now: Now) {
        let jumped = self.last_look_ms.is_some_and(|last| now.control_ms - last > JUMP_MS);
        self.last_look_ms = Some(now.control_ms);
        if now.boot_ms >= self.expires_boot_ms && !self.idle {
            self.go_idle();
        }
        if self.frontier_ms.is_some_and(|frontier| frontier - now.control_ms > JUMP_MS) {
            self.step_back(now.control_ms);
        }
        if self.idle || self.stopped {
            return;
        }

        if jumped {
            // Extend the deadlines of waiting slots, so that the jump doesn't make them expire.
            self.hold_again((now.control_ms.saturating_add(HOLD_MS), i64::MAX));
        }
        let reason = if jumped { MissedReason::Suspend } else { MissedReason::Overload };
        self.open_due(now.control_ms, reason);
        self.frontier_ms = self.frontier_ms.max(Some(now.control_ms));

        self.admission.next_turn();
        self.release(now);
        self.give_up(now.control_ms);
    }

    /// Accepts an order for confirmation checks. The caller must have verified its signature.
    pub fn handle_burst(&mut self, burst: Burst, now: Now) -> Result<(), BurstRefusal> {
        let holds = |entry: &Entry<C>| {
            let held = entry.last_slot.is_none();
            held && entry.assigned.series() == (burst.monitor, burst.revision)
        };
        let works = !self.idle && !self.stopped;
        let entry = if works { self.entries.iter().position(holds) } else { None };
        self.bursts.take(burst, entry, now.control_ms)?;
        self.release(now);
        Ok(())
    }

    /// Reports how long it took for all spawned checks to be polled. Call this before
    /// [`Self::handle_timeout`] whenever [`Self::is_throttled`] returns `true`.
    pub fn handle_turn(&mut self, took_us: i64) {
        self.admission.note_turn(took_us);
    }

    /// Returns `true` if checks are blocked only by the per-tick start limit.
    pub fn is_held(&self) -> bool {
        self.burst_held || self.admission.is_held()
    }

    /// Returns `true` if the result should be sent promptly, because it is from a confirmation
    /// check or differs from the monitor's previous result.
    ///
    /// Must be called before [`Self::handle_finished`].
    pub fn is_news(&self, ticket: Ticket, outcome: Outcome) -> bool {
        self.running.get(&ticket).is_some_and(|running| {
            let entry = running.entry.and_then(|position| self.entries.get(position));
            running.burst.is_some() || entry.is_some_and(|e| e.failing == is_success(outcome))
        })
    }

    /// Records that a check has finished. Its row must already have been added to the next batch.
    pub fn handle_finished(&mut self, ticket: Ticket, outcome: Outcome, now: Now) {
        self.finish(ticket, Some(is_success(outcome)), now);
    }

    /// Releases a check's capacity. `succeeded` is `None` if the check was abandoned.
    fn finish(&mut self, ticket: Ticket, succeeded: Option<bool>, now: Now) {
        let Some(running) = self.running.remove(&ticket) else { return };
        match running.burst {
            Some(check) => self.bursts.ended(check, succeeded.unwrap_or(false), now.control_ms),
            None => {
                self.open.remove(&(running.due_ms, ticket));
            }
        }

        self.admission.ended(running.target, running.slow);
        if let Some(position) = running.entry {
            let slow = now.boot_ms.saturating_sub(running.started_boot_ms) >= SLOW_MS;
            self.entries[position].has_ended(running.started_boot_ms, slow, succeeded);
            self.enqueue(position);
        }
        if !self.stopped {
            self.release(now);
        }
    }

    /// Records that a started check will produce no result, and reports its slot (if any) as
    /// missed.
    pub fn handle_abandoned(&mut self, ticket: Ticket, reason: MissedReason, now: Now) {
        let owns_slot = |running: &&Running| !running.outdated && running.burst.is_none();
        if let Some(running) = self.running.get(&ticket).filter(owns_slot) {
            let missed = Missed::one(running.monitor, running.revision, running.slot, reason);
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

    /// Discards all assignments without reporting their slots as missed. Call this when switching
    /// to a different time source. Running checks may still finish.
    pub fn reset(&mut self, resume: Resume) {
        let running = std::mem::take(&mut self.running);
        let mut bursts = std::mem::take(&mut self.bursts);
        bursts.end_all();
        let ticket = self.next_ticket;
        let stopped = self.stopped;

        *self = Self::new(self.admission.caps(), resume);
        self.next_ticket = ticket;
        self.stopped = stopped;
        self.running = running;
        self.bursts = bursts;
        for running in self.running.values_mut() {
            running.entry = None;
            running.target = None;
            running.outdated = true;
            self.admission.resume(running.slow);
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
        let due = self.heap.peek().map(|Reverse((due_ms, _))| *due_ms);
        let hold = self.holds.front().map(|(until_ms, _, _)| *until_ms);
        let paced = !self.late.is_empty() && self.admission.has_room();
        let late = paced.then_some(self.late_next_ms);
        // Confirmation checks that were already due need no timer: they start when another check
        // finishes.
        let burst = self.bursts.next_after(self.last_look_ms);
        [due, hold, late, burst].into_iter().flatten().min()
    }

    /// Returns the latest time, up to `now_ms`, through which every due slot has finished or been
    /// reported as missed. Returns `None` until the first assignment set is applied.
    pub fn complete_through(&self, now_ms: i64) -> Option<i64> {
        let frontier = self.frontier_ms?.min(now_ms);
        let held_back = self.open.first().map(|(due_ms, _)| due_ms.saturating_sub(1));
        Some(held_back.map_or(frontier, |held| held.min(frontier)))
    }

    /// Returns the tickets of all running checks.
    pub fn in_flight(&self) -> impl ExactSizeIterator<Item = Ticket> + '_ {
        self.running.keys().copied()
    }

    /// Returns `true` if there is no valid assignment set.
    pub fn is_idle(&self) -> bool {
        self.idle
    }

    /// Returns the number of assignments in the current set.
    pub fn assignments(&self) -> usize {
        self.entries.iter().filter(|entry| entry.last_slot.is_none()).count()
    }

    fn go_idle(&mut self) {
        self.idle = true;
        self.bursts.end_all();
        self.burst_held = false;
        self.admission.dismiss();
        self.late.clear();
        self.holds.clear();
        for position in 0..self.entries.len() {
            self.entries[position].leave_queues();
            self.close(position, MissedReason::Stopped);
        }
    }

    fn release(&mut self, now: Now) {
        self.release_bursts(now);
        self.admit_late(now.control_ms);
        while let Some(position) = self.admission.next(&self.entries) {
            match self.entries[position].leave(Queue::Ready) {
                Some(waiting) => self.start(position, waiting, now),
                None => self.admission.unpark(self.entries[position].target),
            }
        }
    }

    fn start(&mut self, position: usize, waiting: Waiting, now: Now) {
        self.entries[position].waiting = None;
        let Waiting { slot, due_ms, ticket, .. } = waiting;
        self.launch(position, ticket, (slot, due_ms), None, now);
    }

    /// Starts any due confirmation checks that the limits allow. They take priority over scheduled
    /// slots.
    fn release_bursts(&mut self, now: Now) {
        self.burst_held = false;
        self.bursts.end_expired(now.control_ms);
        for place in 0..self.bursts.active().len() {
            let active = self.bursts.active()[place];
            let entry = &self.entries[active.entry];
            if !active.is_due(now.control_ms) || entry.in_flight >= MONITOR_IN_FLIGHT {
                continue;
            }
            // Only overlap with a running check if that check appears to be hanging.
            let ran_ms = now.boot_ms.saturating_sub(entry.started_boot_ms);
            if entry.in_flight > 0 && self.bursts.is_too_soon(place, ran_ms, now.control_ms) {
                continue;
            }
            match self.admission.admits(entry.target) {
                Admits::Now => {
                    let slot = entry.assigned.slot_at(now.control_ms);
                    let check = self.bursts.started(place, now.control_ms);
                    let ticket = self.ticket();
                    self.launch(active.entry, ticket, (slot, now.control_ms), Some(check), now);
                }
                Admits::NextTurn => self.burst_held = true,
                Admits::Later => {}
            }
        }
    }

    fn ticket(&mut self) -> Ticket {
        let ticket = Ticket(self.next_ticket);
        self.next_ticket += 1;
        ticket
    }

    fn launch(
        &mut self,
        position: usize,
        ticket: Ticket,
        (slot, due_ms): (i64, i64),
        burst: Option<BurstCheck>,
        now: Now,
    ) {
        let entry = &mut self.entries[position];
        entry.has_started(now.boot_ms);
        let (monitor, revision) = (entry.assigned.monitor, entry.assigned.revision);
        let check = entry.assigned.check.clone();
        let (target, slow) = (entry.target, entry.slow);
        self.admission.started(target, slow);

        let running = Running {
            monitor,
            revision,
            slot,
            due_ms,
            burst,
            started_boot_ms: now.boot_ms,
            slow,
            host: entry.assigned.target.clone(),
            target: Some(target),
            outdated: false,
            entry: Some(position),
        };
        self.running.insert(ticket, running);
        let due = Due { ticket, monitor, revision, slot, due_ms, burst, check };
        self.effects.push_back(Effect::Start(due));
    }
}

fn is_success(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::Ok | Outcome::Degraded)
}
