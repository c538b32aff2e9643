//! Brings first checks forward, as far as the pacer allows.
//!
//! A check whose regular time comes first takes no turn. A host's queue is therefore never longer
//! than the interval, and first checks are never slower than the host's scheduled rate.

use super::slots::LEAD_TIME;
use super::timing::{FirstCheck, Timing};
use super::{Agent, Monitor, Slots};
use crate::ids::MonitorId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::FIRST_CHECK_CAPABILITY;
use hyperverge_protocol::pacing::{Pacer, SPACING_MS};
use std::collections::BTreeMap;

/// A first check only takes a turn if that saves more than this much time.
const MIN_TIME_SAVED: TimeDelta = TimeDelta::from_secs(2);
/// How far the alignment to ticks can move a schedule that is otherwise unchanged.
const TICK_TOLERANCE: TimeDelta = TimeDelta::from_millis(50);
/// The bucket that all hosts share, so that importing thousands of hosts doesn't overload agents.
const ALL_HOSTS: &str = "*";
const ALL_HOSTS_SPACING_MS: i64 = 10;

impl Agent {
    pub(super) fn supports_first_check(&self) -> bool {
        self.capabilities.contains(FIRST_CHECK_CAPABILITY)
    }
}

/// The first checks of one plan.
pub(super) struct FirstChecks {
    pacer: Pacer,
    /// The earliest time by which a new assignment has reached its agent.
    earliest_at: Timestamp,
    /// The turns that this plan has reserved. Each covers all of a monitor's regions.
    turns: BTreeMap<MonitorId, Timestamp>,
}

impl FirstChecks {
    pub(super) fn new(mut pacer: Pacer, now: Timestamp) -> Self {
        let earliest_at = now + LEAD_TIME + TimeDelta::MILLISECOND;
        pacer.advance_to(earliest_at.as_millis());
        Self { pacer, earliest_at, turns: BTreeMap::new() }
    }

    /// Returns the pacer, if any turn was reserved.
    pub(super) fn into_changed_pacer(self) -> Option<Pacer> {
        (!self.turns.is_empty()).then_some(self.pacer)
    }

    /// Returns `timing` with an earlier first check, if the region needs one.
    pub(super) fn expedite(&mut self, monitor: &Monitor, agent: &Agent, timing: Timing) -> Timing {
        let regular_at = timing.slots.due_at(timing.first_slot);
        let latest_at = match timing.first_check {
            FirstCheck::New { latest_at } => latest_at.map(|at| at.max(self.earliest_at)),
            FirstCheck::Resumed if agent.supports_first_check() => None,
            FirstCheck::Resumed | FirstCheck::Regular => return timing,
        };
        let latest_at = latest_at.filter(|at| regular_at - *at > TICK_TOLERANCE);
        let turn = self.take_turn_before(monitor, latest_at.unwrap_or(regular_at - MIN_TIME_SAVED));
        let Some(due_at) = turn.or(latest_at) else { return timing };

        if agent.supports_first_check() {
            let slots = Slots { first_due_ms: Some(due_at), ..timing.slots };
            return Timing { first_slot: timing.first_slot - 1, slots, ..timing };
        }

        // Older agents only follow the anchor. A later plan moves it to the monitor's phase.
        let interval = timing.slots.interval_ms;
        let slots = Slots::new(Timestamp::UNIX_EPOCH + due_at.rem_euclid(interval), interval)
            .align_to_tick(1);
        let first_slot = slots.first_after(due_at - TimeDelta::MILLISECOND);
        Timing { first_slot, slots, is_spread: false, ..timing }
    }

    fn take_turn_before(&mut self, monitor: &Monitor, limit: Timestamp) -> Option<Timestamp> {
        if let Some(&turn) = self.turns.get(&monitor.id) {
            return (turn < limit).then_some(turn);
        }

        let shared_turn_ms = self.pacer.next_turn_ms(ALL_HOSTS);
        let turn =
            Timestamp::from_millis(self.pacer.next_turn_ms(&monitor.host).max(shared_turn_ms));
        if turn >= limit {
            return None;
        }
        self.pacer.reserve(ALL_HOSTS, shared_turn_ms, ALL_HOSTS_SPACING_MS);
        self.pacer.reserve(&monitor.host, turn.as_millis(), SPACING_MS * monitor.cost);
        self.turns.insert(monitor.id, turn);
        Some(turn)
    }
}
