//! Paces the checks that are overdue after a restart, a suspend or a clock step.
//!
//! Each host gets the pacer's rate, or its scheduled rate if that is higher. A second limit for all
//! hosts together protects the agent. Monitors whose next scheduled check is furthest away go first,
//! and both rates are raised for them if necessary, so that a daily check isn't skipped.

use super::{AssignedMonitor, Entry, Queue};
use crate::limits::{
    CATCH_UP_WINDOW_MS, LATE_STARTS_PER_SECOND, LONG_INTERVAL_MS, MAX_SLOT_WAIT_MS,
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
    /// The time of each monitor's next scheduled check, and its entry index.
    monitors: BTreeSet<(Reverse<i64>, usize)>,
    pacer: Pacer,
    next_start_ms: i64,
    /// The load when the queue last grew, or `None` if it has yet to be measured.
    load: Option<Load>,
}

#[derive(Debug, Default)]
struct Load {
    hosts: BTreeMap<Arc<str>, HostLoad>,
    /// The number of queued checks that must not be skipped.
    infrequent_count: usize,
    /// The time that is left for starting them.
    catch_up_ms: i64,
}

#[derive(Debug, Clone, Copy, Default)]
struct HostLoad {
    checks_per_day: usize,
    infrequent_count: usize,
}

impl OverdueQueue {
    pub(super) fn is_empty(&self) -> bool {
        self.monitors.is_empty()
    }

    /// Returns when to call [`Self::pop`] again.
    pub(super) fn next_start_ms(&self) -> i64 {
        self.next_start_ms
    }

    pub(super) fn push(&mut self, entry_index: usize, next_check_ms: i64) {
        self.monitors.insert((Reverse(next_check_ms), entry_index));
        self.load = None;
    }

    /// Empties the queue, without giving hosts their turns back.
    pub(super) fn clear(&mut self) {
        self.monitors.clear();
    }

    /// Keeps a suspend or clock step from causing either a burst of starts or a long wait.
    pub(super) fn clamp_next_start(&mut self, now_ms: i64) {
        self.next_start_ms =
            self.next_start_ms.clamp(now_ms - DEFAULT_SPACING_MS, now_ms + DEFAULT_SPACING_MS);
    }

    /// Removes and returns the next entry whose turn has come, or that no longer needs a turn.
    pub(super) fn pop<C>(&mut self, entries: &[Entry<C>], now_ms: i64) -> Option<usize> {
        if self.monitors.is_empty() || self.next_start_ms > now_ms {
            return None;
        }

        self.pacer.advance_to(now_ms);
        let needs_turn = |index: usize| entries[index].startable_slot(Queue::Overdue).is_some();
        let can_leave = |(_, index): &(Reverse<i64>, usize)| {
            !needs_turn(*index)
                || self.pacer.next_turn_ms(&entries[*index].assignment.paced_host) <= now_ms
        };
        let Some((next_check, entry_index)) = self.monitors.iter().copied().find(can_leave) else {
            self.next_start_ms = now_ms + DEFAULT_SPACING_MS;
            return None;
        };

        if needs_turn(entry_index) {
            let load = self.load.take().unwrap_or_else(|| self.measure_load(entries, now_ms));
            let monitor = &entries[entry_index].assignment;
            self.take_turn(monitor, &load, is_infrequent(next_check, now_ms), now_ms);
            self.load = Some(load);
        }
        self.monitors.remove(&(next_check, entry_index));
        Some(entry_index)
    }

    fn take_turn<C>(
        &mut self,
        monitor: &AssignedMonitor<C>,
        load: &Load,
        is_infrequent: bool,
        now_ms: i64,
    ) {
        let host = &monitor.paced_host;
        let host_load = load.hosts.get(host).copied().unwrap_or_default();
        let mut host_spacing_ms = spacing_to_fit(host_load.checks_per_day, DAY_MS) * monitor.cost;
        let mut spacing_ms = DEFAULT_SPACING_MS;
        if is_infrequent {
            let catch_up_spacing = |count: usize| (load.catch_up_ms / count.max(1) as i64).max(1);
            host_spacing_ms = host_spacing_ms.min(catch_up_spacing(host_load.infrequent_count));
            spacing_ms = spacing_ms.min(catch_up_spacing(load.infrequent_count));
        }
        self.pacer.reserve(host, now_ms, host_spacing_ms);
        self.next_start_ms += spacing_ms;
    }

    fn measure_load<C>(&self, entries: &[Entry<C>], now_ms: i64) -> Load {
        let mut load = Load { catch_up_ms: CATCH_UP_WINDOW_MS, ..Load::default() };
        for (next_check, index) in &self.monitors {
            let entry = &entries[*index];
            let host_load = load.hosts.entry(Arc::clone(&entry.assignment.paced_host)).or_default();
            if let Some(waiting) = entry.waiting_slot.filter(|_| is_infrequent(*next_check, now_ms))
            {
                let waited_ms = now_ms - (waiting.deadline_ms - MAX_SLOT_WAIT_MS);
                load.catch_up_ms = load.catch_up_ms.min(CATCH_UP_WINDOW_MS - waited_ms);
                load.infrequent_count += 1;
                host_load.infrequent_count += 1;
            }
        }
        for Entry { assignment, .. } in entries {
            if let Some(host_load) = load.hosts.get_mut(&assignment.paced_host) {
                host_load.checks_per_day += (DAY_MS / assignment.interval_ms.max(1)) as usize;
            }
        }
        load
    }
}

/// Returns `true` if the monitor's next scheduled check is so far away that its overdue check
/// shouldn't be skipped.
fn is_infrequent(Reverse(next_check_ms): Reverse<i64>, now_ms: i64) -> bool {
    next_check_ms.saturating_sub(now_ms) > LONG_INTERVAL_MS
}
