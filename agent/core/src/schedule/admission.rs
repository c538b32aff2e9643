//! Admission control: decides which waiting slot starts next.
//!
//! Due slots wait in a FIFO queue. Three limits can delay a slot, without blocking the slots behind
//! it:
//!
//! - **Per-target limit.** Concurrent checks of one host are limited, so that a host with thousands
//!   of monitors doesn't receive thousands of connections, and a hanging host can't exhaust the
//!   agent. Excess slots are parked at the target, and regain their queue position when one of its
//!   checks finishes. Slow and fast monitors are parked separately and one of each is unparked, so
//!   that a slow monitor that is blocked by the slow quota can't hold up a fast monitor.
//! - **Slow quota.** A hanging check occupies capacity until it times out, about a thousand times
//!   longer than a normal check. Monitors whose last check was slow may therefore use only part of
//!   the capacity. If half of all targets hang, the other half is back on schedule after one round.
//! - **Starts per tick.** Checks that all start at once would queue inside the runtime with their
//!   timers running. Each tick therefore starts only a few, and lasts until they have all been
//!   polled. The rest wait here, where a long delay results in a missed slot rather than a skewed
//!   measurement. The limit shrinks when ticks are long and grows when they are short, so an
//!   overloaded agent sheds load evenly across monitors.

use super::entry::Entry;
use crate::limits::{
    SLOW_EIGHTHS, STARTS_PER_TURN, STARTS_PER_TURN_LEAST, STARTS_PER_TURN_MOST, TURN_US,
};
use std::collections::BTreeMap;

/// Maximum number of concurrent checks, in total and per target. Both are at least 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Caps {
    pub in_flight: usize,
    pub per_target: usize,
}

/// When a confirmation check, which bypasses the queue, is allowed to start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Admits {
    Now,
    /// There is capacity, but this tick's start limit has been reached.
    NextTurn,
    /// A concurrency limit has been reached, so another check must finish first.
    Later,
}

/// Admission state for one target host.
#[derive(Debug, Default)]
struct Target {
    in_flight: usize,
    /// Entries that are blocked by the per-target limit.
    parked: Lines,
}

/// Entry indices keyed by queue position, split by whether the monitor's last check was slow.
#[derive(Debug, Default)]
struct Lines {
    quick: BTreeMap<u64, usize>,
    slow: BTreeMap<u64, usize>,
}

impl Lines {
    fn of(&mut self, slow: bool) -> &mut BTreeMap<u64, usize> {
        if slow { &mut self.slow } else { &mut self.quick }
    }

    fn clear(&mut self) {
        self.quick.clear();
        self.slow.clear();
    }
}

/// Enforces concurrency limits on starting checks. See the module documentation.
#[derive(Debug)]
pub(super) struct Admission {
    caps: Caps,
    in_flight: usize,
    slow_in_flight: usize,
    targets: Vec<Target>,
    line: Lines,
    next_place: u64,
    per_turn: usize,
    left_this_turn: usize,
}

impl Admission {
    pub(super) fn new(caps: Caps) -> Self {
        let caps = Caps { in_flight: caps.in_flight.max(1), per_target: caps.per_target.max(1) };
        Self {
            caps,
            in_flight: 0,
            slow_in_flight: 0,
            targets: Vec::new(),
            line: Lines::default(),
            next_place: 0,
            per_turn: STARTS_PER_TURN,
            left_this_turn: STARTS_PER_TURN,
        }
    }

    pub(super) fn caps(&self) -> Caps {
        self.caps
    }

    /// Clears the queue and per-target state for a new assignment set.
    ///
    /// Running checks still count towards the global limit. Call [`Self::restore_target_in_flight`]
    /// for each running check whose target is in the new set.
    pub(super) fn clear(&mut self, targets: usize) {
        self.line.clear();
        self.targets.clear();
        self.targets.resize_with(targets, Target::default);
    }

    /// Accounts for a check that is still running from before a reset.
    pub(super) fn resume(&mut self, slow: bool) {
        self.in_flight += 1;
        self.slow_in_flight += usize::from(slow);
    }

    /// Counts a check that is still running from the previous assignment set against `target`.
    pub(super) fn adopt(&mut self, target: usize) {
        self.targets[target].in_flight += 1;
    }

    /// Removes all waiting entries. Running checks still count against their targets.
    pub(super) fn dismiss(&mut self) {
        self.line.clear();
        self.targets.iter_mut().for_each(|target| target.parked.clear());
    }

    /// Queues an entry at its previous position, or at the back if it has none. Returns the
    /// position.
    pub(super) fn join(&mut self, position: usize, had: Option<u64>, slow: bool) -> u64 {
        let place = had.unwrap_or_else(|| {
            self.next_place += 1;
            self.next_place
        });
        self.line.of(slow).insert(place, position);
        place
    }

    /// Resets the start limit for a new tick.
    pub(super) fn next_turn(&mut self) {
        self.left_this_turn = self.per_turn;
    }

    /// Adapts the start limit to the duration of a tick that left checks waiting.
    pub(super) fn note_turn(&mut self, took_us: i64) {
        if took_us > TURN_US {
            self.per_turn = (self.per_turn / 2).max(STARTS_PER_TURN_LEAST);
        } else if took_us < TURN_US / 2 {
            let more = (self.per_turn / 8).max(1);
            self.per_turn = (self.per_turn + more).min(STARTS_PER_TURN_MOST);
        }
    }

    /// Returns `true` if the global concurrency limit allows another check.
    pub(super) fn has_room(&self) -> bool {
        self.in_flight < self.caps.in_flight
    }

    /// Returns `true` if a slot is blocked only by the per-tick start limit.
    pub(super) fn is_held(&self) -> bool {
        self.left_this_turn == 0 && self.has_room() && self.front().is_some()
    }

    /// Decides whether a confirmation check of `target` can start ahead of the queued slots.
    pub(super) fn admits(&self, target: usize) -> Admits {
        if !self.has_room() || self.targets[target].in_flight >= self.caps.per_target {
            return Admits::Later;
        }
        if self.left_this_turn == 0 { Admits::NextTurn } else { Admits::Now }
    }

    /// Dequeues the next entry that is allowed to start, and returns its index.
    pub(super) fn next<C>(&mut self, entries: &[Entry<C>]) -> Option<usize> {
        while self.left_this_turn > 0 && self.has_room() {
            let (place, slow) = self.front()?;
            let position = self.line.of(slow).remove(&place)?;
            let target = &mut self.targets[entries[position].target];
            if target.in_flight < self.caps.per_target {
                return Some(position);
            }
            target.parked.of(slow).insert(place, position);
        }
        None
    }

    /// Returns the first queue position that isn't blocked by the slow quota, and whether its
    /// monitor is slow.
    fn front(&self) -> Option<(u64, bool)> {
        let quick = self.line.quick.first_key_value().map(|(place, _)| (*place, false));
        let slow = self.line.slow.first_key_value().map(|(place, _)| (*place, true));
        let first_slow_allowed = if self.slow_in_flight < self.slow_share() { slow } else { None };
        [quick, first_slow_allowed].into_iter().flatten().min()
    }

    fn slow_share(&self) -> usize {
        (self.caps.in_flight * SLOW_EIGHTHS / 8).max(1)
    }

    /// Counts a newly started check against the limits.
    pub(super) fn started(&mut self, target: usize, slow: bool) {
        self.left_this_turn = self.left_this_turn.saturating_sub(1);
        self.in_flight += 1;
        self.slow_in_flight += usize::from(slow);
        self.targets[target].in_flight += 1;
    }

    /// Releases a finished check's capacity. `target` is `None` if the target is no longer
    /// assigned.
    pub(super) fn ended(&mut self, target: Option<usize>, slow: bool) {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.slow_in_flight = self.slow_in_flight.saturating_sub(usize::from(slow));
        if let Some(target) = target {
            let in_flight = &mut self.targets[target].in_flight;
            *in_flight = in_flight.saturating_sub(1);
            self.unpark(target);
        }
    }

    /// Moves the first parked fast and slow entries of `target` back to the queue.
    ///
    /// Called when the target gains capacity, or when an unparked entry didn't use that capacity.
    pub(super) fn unpark(&mut self, target: usize) {
        for slow in [false, true] {
            if let Some((place, position)) = self.targets[target].parked.of(slow).pop_first() {
                self.line.of(slow).insert(place, position);
            }
        }
    }
}
