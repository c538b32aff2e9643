//! Plans which assignments to start and end.

use super::first_check::FirstChecks;
use super::phases::Phases;
use super::placement::Placement;
use super::timing::Timing;
use super::{
    Agent, AssignmentEnd, CurrentAssignment, EndedAssignment, Monitor, NewAssignment, Plan,
    PlannerInput, Reason, Region, Slots,
};
use crate::ids::{MonitorId, RegionId};
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

type MonitorRegionKey = (MonitorId, RegionId);

/// Plans the assignment changes needed at `now`. Planning again after applying them returns an
/// empty plan.
pub fn plan(input: &PlannerInput, now: Timestamp) -> Plan {
    let mut planner = Planner::new(input, now);
    let mut desired_keys = BTreeSet::new();

    for monitor in input.monitors.iter().filter(|monitor| monitor.enabled) {
        let region_ids = planner.region_ids(monitor);
        let mut phases = Phases {
            monitor,
            region_count: u32::try_from(region_ids.len()).unwrap_or(u32::MAX),
            monitor_count: input.monitor_count,
            taken: region_ids.iter().filter_map(|id| planner.kept_anchor(monitor, *id)).collect(),
        };
        for (rank, region_id) in (0u32..).zip(region_ids) {
            let key = (monitor.id, region_id);
            desired_keys.insert(key);
            let new_slots = || phases.claim(rank);
            match planner.current.get(&key) {
                Some(current) => planner.plan_assigned(monitor, current, new_slots),
                None => planner.plan_unassigned(monitor, region_id, new_slots),
            }
        }
    }

    for current in &input.current {
        if !desired_keys.contains(&(current.monitor_id, current.region_id)) {
            planner.end_assignment(current, current.to_ended(now).last_slot, Reason::OutOfScope);
        }
    }
    Plan { pacer: planner.first_checks.into_changed_pacer(), ..planner.plan }
}

/// The planner's input, indexed for lookups, and the plan so far.
struct Planner<'a> {
    /// Regions keyed by name. The name order determines each region's offset within the check
    /// interval.
    regions: BTreeMap<&'a str, &'a Region>,
    placement: Placement<'a>,
    agents: BTreeMap<&'a str, &'a Agent>,
    current: BTreeMap<MonitorRegionKey, &'a CurrentAssignment>,
    ended: BTreeMap<MonitorRegionKey, &'a EndedAssignment>,
    first_checks: FirstChecks,
    plan: Plan,
    now: Timestamp,
}

impl<'a> Planner<'a> {
    fn new(input: &'a PlannerInput, now: Timestamp) -> Self {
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
            first_checks: FirstChecks::new(input.pacer.clone(), now),
            plan: Plan::default(),
            now,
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

    /// Returns the region's anchor, if this plan won't change it.
    fn kept_anchor(&self, monitor: &Monitor, region_id: RegionId) -> Option<Timestamp> {
        let current = self.current.get(&(monitor.id, region_id))?;
        (current.is_spread && monitor.continues(current.revision))
            .then_some(current.slots.anchor_ms)
    }

    fn plan_unassigned(
        &mut self,
        monitor: &Monitor,
        region_id: RegionId,
        new_slots: impl FnOnce() -> Slots,
    ) {
        let Some(agent) = self.placement.pick_agent(monitor, region_id) else { return };
        let timing = match self.ended.get(&(monitor.id, region_id)) {
            Some(ended) if monitor.continues(ended.revision) => {
                Timing::resume(ended, monitor.revision, self.now)
            }
            _ => Timing::start(new_slots(), None, self.now),
        };
        self.start_assignment(monitor, region_id, agent, timing, Reason::New);
    }

    fn plan_assigned(
        &mut self,
        monitor: &Monitor,
        current: &CurrentAssignment,
        new_slots: impl FnOnce() -> Slots,
    ) {
        let now = self.now;
        let assignee = self.agents.get(current.agent_id.as_str()).copied();
        let (successor, reason) =
            match self.placement.find_reassignment(monitor, current.region_id, assignee) {
                Some(change) => change,
                None if current.is_too_far_ahead(now) => (assignee, Reason::ClockSetBack),
                None if current.revision != monitor.revision => (assignee, Reason::Revised),
                None if !current.is_spread => (assignee, Reason::Rephased),
                None => return,
            };

        let ended = current.to_ended(now);
        let (last_slot, timing) = match (reason, successor) {
            _ if !monitor.continues(current.revision) => {
                (ended.last_slot, Timing::start(new_slots(), Some(current.slots), now))
            }
            (Reason::Revised, Some(agent)) => {
                let restart = || Timing::resume(&ended, monitor.revision, now);
                (ended.last_slot, Timing::inherit(current, agent, now).unwrap_or_else(restart))
            }
            (Reason::Rephased, Some(agent)) => {
                let Some(timing) = Timing::rephase(current, agent, new_slots(), now) else {
                    return;
                };
                (timing.first_slot - 1, timing)
            }
            _ => {
                let timing = Timing::hand_over(current, assignee, now);
                (timing.first_slot - 1, timing)
            }
        };

        self.end_assignment(current, last_slot, reason);
        if let Some(agent) = successor {
            self.start_assignment(monitor, current.region_id, agent, timing, reason);
        }
    }

    fn start_assignment(
        &mut self,
        monitor: &Monitor,
        region_id: RegionId,
        agent: &Agent,
        timing: Timing,
        reason: Reason,
    ) {
        let timing = self.first_checks.expedite(monitor, timing);
        self.plan.to_start.push(NewAssignment {
            monitor_id: monitor.id,
            region_id,
            agent_id: agent.id.clone(),
            revision: monitor.revision,
            check_revision: monitor.check_revision,
            first_slot: timing.first_slot,
            slots: timing.slots,
            is_spread: timing.is_spread,
            takeover_slot: timing.takeover_slot,
            predecessor_complete_through: timing.predecessor_complete_through,
            reason,
        });
    }

    fn end_assignment(&mut self, current: &CurrentAssignment, last_slot: i64, reason: Reason) {
        let assignee = self.agents.get(current.agent_id.as_str());
        // After an edit, the agent's state either continues or no longer applies.
        let is_replaced = reason != Reason::Revised;
        self.plan.to_end.push(AssignmentEnd {
            monitor_id: current.monitor_id,
            region_id: current.region_id,
            agent_id: current.agent_id.clone(),
            last_slot,
            agent_distrusted: is_replaced && assignee.is_some_and(|agent| agent.distrusted),
            reason,
        });
    }
}
