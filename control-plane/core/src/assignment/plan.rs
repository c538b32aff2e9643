//! Plans which assignments to start and end.

use super::placement::Placement;
use super::slots::first_check_time;
use super::{
    Agent, AssignmentEnd, CurrentAssignment, EndedAssignment, Monitor, NewAssignment, Plan,
    PlannerInput, Reason, Region, Slots,
};
use crate::ids::{MonitorId, RegionId};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::FIRST_CHECK_CAPABILITY;
use hyperverge_protocol::limits::ASSIGNMENT_LEAD_TIME;
use std::collections::{BTreeMap, BTreeSet};

const LEAD_TIME: TimeDelta = TimeDelta::from_millis(ASSIGNMENT_LEAD_TIME.as_millis() as i64);
/// Assignments are left unchanged if the clock moves backwards by less than this.
const CLOCK_ROLLBACK_TOLERANCE: TimeDelta = TimeDelta::from_secs(3);

type MonitorRegionKey = (MonitorId, RegionId);

/// Plans the assignment changes needed at `now`. Planning again after applying them returns an
/// empty plan.
pub fn plan(input: &PlannerInput, now: Timestamp) -> Plan {
    let planner = Planner::new(input);
    let mut plan = Plan::default();
    let mut desired_keys = BTreeSet::new();
    let batch_size = input.batch_size.max(input.monitors.len());

    for monitor in input.monitors.iter().filter(|monitor| monitor.enabled) {
        let region_ids = planner.region_ids(monitor);
        let first_due_at = first_check_time(monitor.id, monitor.interval, batch_size, now);
        let first_new_index = plan.to_start.len();
        for (rank, region_id) in (0u32..).zip(&region_ids) {
            desired_keys.insert((monitor.id, *region_id));
            let region_count = u32::try_from(region_ids.len()).unwrap_or(u32::MAX);
            let position = (monitor.id, monitor.interval, rank, region_count);
            let slots = match (
                monitor.check_immediately,
                planner.find_existing_slots(monitor, &region_ids),
            ) {
                (false, _) => Slots::staggered(position.0, position.1, position.2, position.3),
                (true, Some(existing)) => Slots::relative_to(position, existing),
                (true, None) => Slots::starting_at(position, first_due_at),
            };
            planner.plan_region(
                monitor,
                *region_id,
                slots.align_to_tick(input.monitor_count),
                now,
                &mut plan,
            );
        }

        if monitor.check_immediately {
            for assignment in &mut plan.to_start[first_new_index..] {
                planner.expedite_first_check(assignment, first_due_at);
            }
        }
    }

    for current in &input.current {
        if !desired_keys.contains(&(current.monitor_id, current.region_id)) {
            let last_slot = handover_slot(current.slots, now) - 1;
            plan.to_end.push(planner.end_assignment(current, last_slot, Reason::OutOfScope));
        }
    }
    plan
}

/// The planner's input, indexed for lookups.
struct Planner<'a> {
    /// Regions keyed by name. The name order determines each region's offset within the check
    /// interval.
    regions: BTreeMap<&'a str, &'a Region>,
    placement: Placement<'a>,
    agents: BTreeMap<&'a str, &'a Agent>,
    current: BTreeMap<MonitorRegionKey, &'a CurrentAssignment>,
    ended: BTreeMap<MonitorRegionKey, &'a EndedAssignment>,
}

impl<'a> Planner<'a> {
    fn new(input: &'a PlannerInput) -> Self {
        Self {
            regions: input.regions.iter().map(|region| (region.name.as_str(), region)).collect(),
            placement: Placement::new(input),
            agents: input.agents.iter().map(|agent| (agent.id.as_str(), agent)).collect(),
            current: input
                .current
                .iter()
                .map(|current| ((current.monitor_id, current.region_id), current))
                .collect(),
            ended: input
                .ended
                .iter()
                .map(|ended| ((ended.monitor_id, ended.region_id), ended))
                .collect(),
        }
    }

    /// Returns the IDs of the regions that `monitor` runs in, ordered by region name.
    fn region_ids(&self, monitor: &Monitor) -> Vec<RegionId> {
        self.regions
            .values()
            .filter(|region| monitor.runs_in(region))
            .map(|region| region.id)
            .collect()
    }

    /// Finds a region that already runs the monitor's current revision, and returns its index in
    /// `region_ids` and its check schedule.
    fn find_existing_slots(
        &self,
        monitor: &Monitor,
        region_ids: &[RegionId],
    ) -> Option<(u32, Slots)> {
        (0u32..).zip(region_ids).find_map(|(rank, region_id)| {
            let current = self.current.get(&(monitor.id, *region_id))?;
            (current.revision == monitor.revision).then_some((rank, current.slots))
        })
    }

    fn plan_region(
        &self,
        monitor: &Monitor,
        region_id: RegionId,
        new_slots: Slots,
        now: Timestamp,
        plan: &mut Plan,
    ) {
        let key = (monitor.id, region_id);
        let Some(current) = self.current.get(&key) else {
            if let Some(agent) = self.placement.pick_agent(monitor, region_id) {
                let (first_slot, slots) = self.resume_slots(key, monitor, new_slots, now);
                let start = AssignmentStart {
                    first_slot,
                    slots,
                    predecessor_complete_through: None,
                    reason: Reason::New,
                };
                plan.to_start.push(new_assignment(monitor, region_id, agent, &start));
            }
            return;
        };

        let assignee = self.agents.get(current.agent_id.as_str()).copied();
        let is_revised = current.revision != monitor.revision;
        let clock_moved_back =
            is_too_far_ahead(current.slots.without_expedited_check(), current.first_slot, now);
        let (successor, reason) =
            match self.placement.find_reassignment(monitor, region_id, assignee) {
                Some(change) => change,
                None if is_revised => (assignee, Reason::Revised),
                None if clock_moved_back => (assignee, Reason::ClockSetBack),
                None => return,
            };

        let slots = if is_revised { new_slots } else { current.slots.without_expedited_check() };
        let first_slot = if is_revised {
            handover_slot(slots, now)
        } else {
            handover_slot_after(slots, current.first_slot - 1, now)
        };
        let last_slot =
            if is_revised { handover_slot(current.slots, now) - 1 } else { first_slot - 1 };
        plan.to_end.push(self.end_assignment(current, last_slot, reason));

        if let Some(agent) = successor {
            let complete_through =
                if is_revised { None } else { results_complete_through(current, assignee) };
            let start = AssignmentStart {
                first_slot,
                slots,
                predecessor_complete_through: complete_through,
                reason,
            };
            plan.to_start.push(new_assignment(monitor, region_id, agent, &start));
        }
    }

    /// Brings the first check forward to `first_due_at` if the region has no results for this
    /// revision yet.
    fn expedite_first_check(&self, assignment: &mut NewAssignment, first_due_at: Timestamp) {
        let key = (assignment.monitor_id, assignment.region_id);
        let is_supported = (self.agents.get(assignment.agent_id.as_str()))
            .is_some_and(|agent| agent.capabilities.contains(FIRST_CHECK_CAPABILITY));
        let is_handed_over =
            self.current.get(&key).is_some_and(|current| current.revision == assignment.revision);
        let ended_assignment = self
            .ended
            .get(&key)
            .filter(|ended_assignment| ended_assignment.revision == assignment.revision);
        let expedited_schedule =
            assignment.slots.expedite(assignment.first_slot, first_due_at).filter(|(slot, _)| {
                is_supported
                    && !is_handed_over
                    && ended_assignment.is_none_or(|ended| ended.last_slot < *slot)
            });
        (assignment.first_slot, assignment.slots) =
            expedited_schedule.unwrap_or((assignment.first_slot, assignment.slots));
    }

    /// Resumes checks in a region that had no agent, returning the number of the first check and
    /// the schedule. An unchanged monitor continues its previous schedule, without assigning any
    /// check twice.
    fn resume_slots(
        &self,
        key: MonitorRegionKey,
        monitor: &Monitor,
        new_slots: Slots,
        now: Timestamp,
    ) -> (i64, Slots) {
        match self.ended.get(&key) {
            Some(ended) if ended.revision == monitor.revision => {
                let slots = ended.slots.without_expedited_check();
                (handover_slot_after(slots, ended.last_slot, now), slots)
            }
            _ => (handover_slot(new_slots, now), new_slots),
        }
    }

    fn end_assignment(
        &self,
        current: &CurrentAssignment,
        last_slot: i64,
        reason: Reason,
    ) -> AssignmentEnd {
        let assignee = self.agents.get(current.agent_id.as_str());
        AssignmentEnd {
            monitor_id: current.monitor_id,
            region_id: current.region_id,
            agent_id: current.agent_id.clone(),
            last_slot,
            agent_distrusted: assignee.is_some_and(|agent| agent.distrusted),
            reason,
        }
    }
}

/// Returns the number of the first scheduled check that a new agent can take over, allowing time
/// for the assignment to reach it.
fn handover_slot(slots: Slots, now: Timestamp) -> i64 {
    slots.first_after(now + LEAD_TIME.min(slots.interval_ms))
}

/// Returns the number of the first check after `last_assigned` that a new agent can take over. If
/// the clock moved backwards, this may instead be a check that was already assigned.
fn handover_slot_after(slots: Slots, last_assigned: i64, now: Timestamp) -> i64 {
    let earliest_slot = handover_slot(slots, now);
    if is_too_far_ahead(slots, last_assigned + 1, now) {
        earliest_slot
    } else {
        earliest_slot.max(last_assigned + 1)
    }
}

/// Returns `true` if `slot` is so far ahead that the clock must have moved backwards since it was
/// assigned.
fn is_too_far_ahead(slots: Slots, slot: i64, now: Timestamp) -> bool {
    let max_due_at =
        now + LEAD_TIME.min(slots.interval_ms) + slots.interval_ms + CLOCK_ROLLBACK_TOLERANCE;
    slots.due_at(slot) > max_due_at
}

/// For a monitor that is moving to another agent, returns the time up to which all its results have
/// arrived. Returns `None` if the previous agent is considered unreliable.
fn results_complete_through(
    current: &CurrentAssignment,
    assignee: Option<&Agent>,
) -> Option<Timestamp> {
    if assignee.is_some_and(|agent| agent.distrusted) {
        return None;
    }
    let agent_complete_through = assignee.and_then(|agent| agent.complete_through);
    match agent_complete_through {
        Some(time) if time >= current.slots.due_at(current.first_slot) => Some(time),
        _ => current.predecessor_complete_through,
    }
}

struct AssignmentStart {
    first_slot: i64,
    slots: Slots,
    predecessor_complete_through: Option<Timestamp>,
    reason: Reason,
}

fn new_assignment(
    monitor: &Monitor,
    region_id: RegionId,
    agent: &Agent,
    start: &AssignmentStart,
) -> NewAssignment {
    NewAssignment {
        monitor_id: monitor.id,
        region_id,
        agent_id: agent.id.clone(),
        revision: monitor.revision,
        first_slot: start.first_slot,
        slots: start.slots,
        predecessor_complete_through: start.predecessor_complete_through,
        reason: start.reason,
    }
}
