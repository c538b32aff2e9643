//! Paces the checks that are overdue after a restart, a suspend or a clock step.
//!
//! Each host gets at most the pacer's rate, or its scheduled rate if that is higher. A second limit
//! for all hosts together protects the agent. Checks that will soon be replaced by a scheduled check
//! go first, because they expire. The others are spread over [`CATCH_UP_WINDOW_MS`].

use super::{Entry, Queue, WaitingSlot};
use crate::limits::{
    CATCH_UP_WINDOW_MS, LATE_STARTS_PER_SECOND, MAX_CATCH_UP_SPACING_MS, MAX_SLOT_WAIT_MS,
};
use hyperverge_protocol::pacing::{Pacer, spacing_to_fit};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Default delay between any two overdue checks. This is also the most unused time that the queue
/// can save up while idle.
const DEFAULT_SPACING_MS: i64 = 1_000 / LATE_STARTS_PER_SECOND;
const DAY_MS: i64 = 86_400_000;

#[derive(Debug, Default)]
pub(super) struct OverdueQueue {
    checks: BTreeSet<QueuedCheck>,
    pacer: Pacer,
    next_start_ms: i64,
    /// The load when the queue last grew, or `None` if it has yet to be measured.
    load: Option<BTreeMap<Arc<str>, HostLoad>>,
}

/// An overdue check. The order of the fields is the order of the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct QueuedCheck {
    must_catch_up: bool,
    next_check_ms: Reverse<i64>,
    entry_index: usize,
}

#[derive(Debug, Clone, Copy, Default)]
struct HostLoad {
    checks_per_day: usize,
    /// The number of queued checks that must catch up.
    catch_up_count: i64,
}

impl OverdueQueue {
    pub(super) fn is_empty(&self) -> bool {
        self.checks.is_empty()
    }

    /// Returns when to call [`Self::pop`] again.
    pub(super) fn next_start_ms(&self) -> i64 {
        self.next_start_ms
    }

    pub(super) fn push(&mut self, entry_index: usize, next_check_ms: i64, must_catch_up: bool) {
        let next_check_ms = Reverse(next_check_ms);
        self.checks.insert(QueuedCheck { must_catch_up, next_check_ms, entry_index });
        self.load = None;
    }

    /// Empties the queue, without giving hosts their turns back.
    pub(super) fn clear(&mut self) {
        self.checks.clear();
    }

    /// Keeps a suspend or clock step from causing either a burst of starts or a long wait.
    pub(super) fn clamp_next_start(&mut self, now_ms: i64) {
        self.next_start_ms =
            self.next_start_ms.clamp(now_ms - DEFAULT_SPACING_MS, now_ms + DEFAULT_SPACING_MS);
    }

    /// Removes and returns the next entry whose turn has come, or that no longer needs a turn.
    pub(super) fn pop<C>(&mut self, entries: &[Entry<C>], now_ms: i64) -> Option<usize> {
        if self.checks.is_empty() || self.next_start_ms > now_ms {
            return None;
        }

        self.pacer.advance_to(now_ms);
        let needs_turn = |index: usize| entries[index].startable_slot(Queue::Overdue).is_some();
        let can_leave = |QueuedCheck { entry_index, .. }: &QueuedCheck| {
            !needs_turn(*entry_index)
                || self.pacer.next_turn_ms(&entries[*entry_index].assignment.paced_host) <= now_ms
        };
        let Some(check) = self.checks.iter().copied().find(can_leave) else {
            self.next_start_ms = now_ms + DEFAULT_SPACING_MS;
            return None;
        };

        let entry = &entries[check.entry_index];
        if let Some(waiting) = entry.startable_slot(Queue::Overdue) {
            let mut load = self.load.take().unwrap_or_else(|| self.measure_load(entries));
            let host = &entry.assignment.paced_host;
            let host_load = load.entry(Arc::clone(host)).or_default();
            let spacing_ms = host_load.take_turn(waiting, entry.assignment.cost, now_ms);
            self.pacer.reserve(host, now_ms, spacing_ms);
            self.next_start_ms += DEFAULT_SPACING_MS;
            self.load = Some(load);
        }
        self.checks.remove(&check);
        Some(check.entry_index)
    }

    fn measure_load<C>(&self, entries: &[Entry<C>]) -> BTreeMap<Arc<str>, HostLoad> {
        let mut load: BTreeMap<Arc<str>, HostLoad> = BTreeMap::new();
        for check in &self.checks {
            let host = Arc::clone(&entries[check.entry_index].assignment.paced_host);
            load.entry(host).or_default().catch_up_count += i64::from(check.must_catch_up);
        }
        for Entry { assignment, .. } in entries {
            if let Some(host_load) = load.get_mut(&assignment.paced_host) {
                host_load.checks_per_day += (DAY_MS / assignment.interval_ms.max(1)) as usize;
            }
        }
        load
    }
}

impl HostLoad {
    /// Counts a check as started, and returns the time until the host's next turn.
    fn take_turn(&mut self, waiting: WaitingSlot, cost: i64, now_ms: i64) -> i64 {
        let min_spacing_ms = spacing_to_fit(self.checks_per_day, DAY_MS) * cost;
        if !waiting.must_catch_up {
            return min_spacing_ms;
        }

        let waited_ms = now_ms - (waiting.deadline_ms - MAX_SLOT_WAIT_MS);
        let even_spacing_ms = (CATCH_UP_WINDOW_MS - waited_ms) / self.catch_up_count.max(1);
        self.catch_up_count -= 1;
        even_spacing_ms.min(MAX_CATCH_UP_SPACING_MS).max(min_spacing_ms)
    }
}
