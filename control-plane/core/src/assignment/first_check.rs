//! Brings first checks forward, as far as the pacer allows.
//!
//! A check whose regular time comes first takes no turn. A host's queue is therefore never longer
//! than the interval, and first checks are never slower than the host's scheduled rate.

use super::slots::LEAD_TIME;
use super::timing::{FirstCheck, Timing};
use super::{Monitor, Slots};
use crate::ids::MonitorId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::pacing::{Pacer, SPACING_MS};
use std::collections::BTreeMap;

/// A first check only takes a turn if that saves more than this much time.
const MIN_TIME_SAVED: TimeDelta = TimeDelta::from_secs(2);
/// How far the alignment to ticks can move a schedule that is otherwise unchanged.
const TICK_TOLERANCE: TimeDelta = TimeDelta::from_millis(50);
/// The bucket that all hosts share, so that importing thousands of hosts doesn't overload agents.
const ALL_HOSTS: &str = "*";
const ALL_HOSTS_SPACING_MS: i64 = 10;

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
    pub(super) fn expedite(&mut self, monitor: &Monitor, timing: Timing) -> Timing {
        let regular_at = timing.slots.due_at(timing.first_slot);
        let latest_at = match timing.first_check {
            FirstCheck::New { latest_at } => latest_at.map(|at| at.max(self.earliest_at)),
            FirstCheck::Resumed => None,
            FirstCheck::Regular => return timing,
        };
        let latest_at = latest_at.filter(|at| regular_at - *at > TICK_TOLERANCE);
        let turn = self.take_turn_before(monitor, latest_at.unwrap_or(regular_at - MIN_TIME_SAVED));
        let Some(due_at) = turn.or(latest_at) else { return timing };

        let slots = Slots { first_due_ms: Some(due_at), ..timing.slots };
        Timing { first_slot: timing.first_slot - 1, slots, ..timing }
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
