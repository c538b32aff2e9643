//! Plans which assignments to start and end.

use super::placement::Placement;
use super::slots::first_due;
use super::{Agent, Assign, Current, End, Ended, Input, Monitor, Plan, Reason, Region, Slots};
use crate::ids::{MonitorId, RegionId};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::FIRST_CHECK_CAPABILITY;
use hyperverge_protocol::limits::ASSIGNMENT_LEAD_TIME;
use std::collections::{BTreeMap, BTreeSet};

const LEAD_MS: TimeDelta = TimeDelta::from_millis(ASSIGNMENT_LEAD_TIME.as_millis() as i64);
/// Assignments are left unchanged if the clock moves backwards by less than this.
const SET_BACK_MS: TimeDelta = TimeDelta::from_secs(3);

type Place = (MonitorId, RegionId);

/// Plans the assignment changes needed at `now`. Planning again after applying them returns an
/// empty plan.
pub fn plan(input: &Input, now: Timestamp) -> Plan {
    let facts = Facts::of(input);
    let mut plan = Plan::default();
    let mut wanted = BTreeSet::new();
    let together = input.together.max(input.monitors.len());

    for monitor in input.monitors.iter().filter(|monitor| monitor.enabled) {
        let scope = facts.scope(monitor);
        let first = first_due(monitor.id, monitor.interval_ms, together, now);
        let planned = plan.assigns.len();
        for (rank, region_id) in (0u32..).zip(&scope) {
            wanted.insert((monitor.id, *region_id));
            let regions = u32::try_from(scope.len()).unwrap_or(u32::MAX);
            let place = (monitor.id, monitor.interval_ms, rank, regions);
            let slots = match (monitor.at_once, facts.held(monitor, &scope)) {
                (false, _) => Slots::spread(place.0, place.1, place.2, place.3),
                (true, Some(held)) => Slots::beside(place, held),
                (true, None) => Slots::after(place, first),
            };
            facts.plan_place(
                monitor,
                *region_id,
                slots.on_tick(input.monitor_count),
                now,
                &mut plan,
            );
        }

        if monitor.at_once {
            for assign in &mut plan.assigns[planned..] {
                facts.hurry(assign, first);
            }
        }
    }

    for current in &input.current {
        if !wanted.contains(&(current.monitor_id, current.region_id)) {
            let last_slot = cut(current.slots, now) - 1;
            plan.ends.push(facts.end(current, last_slot, Reason::OutOfScope));
        }
    }
    plan
}

/// The planner's input, indexed for lookups.
struct Facts<'a> {
    /// Keyed by name. A region's rank follows this order.
    regions: BTreeMap<&'a str, &'a Region>,
    placement: Placement<'a>,
    agents: BTreeMap<&'a str, &'a Agent>,
    current: BTreeMap<Place, &'a Current>,
    ended: BTreeMap<Place, &'a Ended>,
}

impl<'a> Facts<'a> {
    fn of(input: &'a Input) -> Self {
        Self {
            regions: input.regions.iter().map(|r| (r.name.as_str(), r)).collect(),
            placement: Placement::of(input),
            agents: input.agents.iter().map(|a| (a.id.as_str(), a)).collect(),
            current: input.current.iter().map(|c| ((c.monitor_id, c.region_id), c)).collect(),
            ended: input.ended.iter().map(|e| ((e.monitor_id, e.region_id), e)).collect(),
        }
    }

    /// Returns the IDs of the regions that `monitor` runs in, ordered by region name.
    fn scope(&self, monitor: &Monitor) -> Vec<RegionId> {
        self.regions.values().filter(|it| monitor.runs_in(it)).map(|it| it.id).collect()
    }

    /// Finds a region that already runs the monitor's current revision, and returns its index in
    /// `region_ids` and its slots.
    fn held(&self, monitor: &Monitor, scope: &[RegionId]) -> Option<(u32, Slots)> {
        (0u32..).zip(scope).find_map(|(rank, region_id)| {
            let current = self.current.get(&(monitor.id, *region_id))?;
            (current.revision == monitor.revision).then_some((rank, current.slots))
        })
    }

    fn plan_place(
        &self,
        monitor: &Monitor,
        region_id: RegionId,
        spread: Slots,
        now: Timestamp,
        plan: &mut Plan,
    ) {
        let place = (monitor.id, region_id);
        let Some(current) = self.current.get(&place) else {
            if let Some(agent) = self.placement.pick(monitor, region_id) {
                let (first_slot, slots) = self.resume(place, monitor, spread, now);
                let next = Next { first_slot, slots, through: None, reason: Reason::New };
                plan.assigns.push(assign(monitor, region_id, agent, &next));
            }
            return;
        };

        let holder = self.agents.get(current.agent_id.as_str()).copied();
        let revised = current.revision != monitor.revision;
        let set_back = is_ahead(current.slots.regular(), current.first_slot, now);
        let (successor, reason) = match self.placement.change(monitor, region_id, holder) {
            Some(change) => change,
            None if revised => (holder, Reason::Revised),
            None if set_back => (holder, Reason::ClockSetBack),
            None => return,
        };

        let slots = if revised { spread } else { current.slots.regular() };
        let first_slot =
            if revised { cut(slots, now) } else { cut_after(slots, current.first_slot - 1, now) };
        let last_slot = if revised { cut(current.slots, now) - 1 } else { first_slot - 1 };
        plan.ends.push(self.end(current, last_slot, reason));

        if let Some(agent) = successor {
            let through = if revised { None } else { reported(current, holder) };
            let next = Next { first_slot, slots, through, reason };
            plan.assigns.push(assign(monitor, region_id, agent, &next));
        }
    }

    /// Brings the first check forward to `first_due_at` if the region has no results for this
    /// revision yet.
    fn hurry(&self, assign: &mut Assign, first: Timestamp) {
        let place = (assign.monitor_id, assign.region_id);
        let is_able = (self.agents.get(assign.agent_id.as_str()))
            .is_some_and(|agent| agent.capabilities.contains(FIRST_CHECK_CAPABILITY));
        let is_handed_over =
            self.current.get(&place).is_some_and(|it| it.revision == assign.revision);
        let ended = self.ended.get(&place).filter(|ended| ended.revision == assign.revision);
        let hurried = assign.slots.hurried(assign.first_slot, first).filter(|(slot, _)| {
            is_able && !is_handed_over && ended.is_none_or(|ended| ended.last_slot < *slot)
        });
        (assign.first_slot, assign.slots) = hurried.unwrap_or((assign.first_slot, assign.slots));
    }

    /// Returns the first slot and the schedule for a region that has been without an agent. Within
    /// a revision, the anchor is preserved and no slot is assigned twice.
    fn resume(
        &self,
        place: Place,
        monitor: &Monitor,
        spread: Slots,
        now: Timestamp,
    ) -> (i64, Slots) {
        match self.ended.get(&place) {
            Some(ended) if ended.revision == monitor.revision => {
                let slots = ended.slots.regular();
                (cut_after(slots, ended.last_slot, now), slots)
            }
            _ => (cut(spread, now), spread),
        }
    }

    fn end(&self, current: &Current, last_slot: i64, reason: Reason) -> End {
        let holder = self.agents.get(current.agent_id.as_str());
        End {
            monitor_id: current.monitor_id,
            region_id: current.region_id,
            agent_id: current.agent_id.clone(),
            last_slot,
            doubted: holder.is_some_and(|agent| agent.distrusted),
            reason,
        }
    }
}

/// Returns the first slot that leaves enough time to deliver a new assignment set to the agent.
fn cut(slots: Slots, now: Timestamp) -> i64 {
    slots.first_after(now + LEAD_MS.min(slots.interval_ms))
}

/// Returns the earliest handover slot after `last_assigned`. A slot is only assigned twice if the
/// clock moved backwards.
fn cut_after(slots: Slots, known: i64, now: Timestamp) -> i64 {
    let first = cut(slots, now);
    if is_ahead(slots, known + 1, now) { first } else { first.max(known + 1) }
}

/// Returns `true` if `slot` is so far ahead that the clock must have moved backwards since it was
/// assigned.
fn is_ahead(slots: Slots, slot: i64, now: Timestamp) -> bool {
    let latest = now + LEAD_MS.min(slots.interval_ms) + slots.interval_ms + SET_BACK_MS;
    slots.due(slot) > latest
}

/// Returns the time up to which results are complete at a handover, or `None` if the outgoing agent
/// is distrusted.
fn reported(current: &Current, holder: Option<&Agent>) -> Option<Timestamp> {
    if holder.is_some_and(|agent| agent.distrusted) {
        return None;
    }
    let own = holder.and_then(|agent| agent.complete_through);
    match own {
        Some(through) if through >= current.slots.due(current.first_slot) => Some(through),
        _ => current.predecessor_through,
    }
}

struct Next {
    first_slot: i64,
    slots: Slots,
    through: Option<Timestamp>,
    reason: Reason,
}

fn assign(monitor: &Monitor, region_id: RegionId, agent: &Agent, next: &Next) -> Assign {
    Assign {
        monitor_id: monitor.id,
        region_id,
        agent_id: agent.id.clone(),
        revision: monitor.revision,
        first_slot: next.first_slot,
        slots: next.slots,
        predecessor_through: next.through,
        reason: next.reason,
    }
}
