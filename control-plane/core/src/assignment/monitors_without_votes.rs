//! Finds monitors that cannot be `up` because too few of their regions have an agent.
//!
//! A monitor that is steadily up has no stored state besides its assignments, so nothing else would
//! trigger an evaluation when they end. Every planning round therefore lists the monitors that lack
//! data in too many regions. A monitor whose other regions keep it up is listed only once, when a
//! region loses its agent.

use super::{Agent, Input, Monitor, Plan, Region, seat_names};
use crate::ids::{MonitorId, RegionId};
use std::collections::{BTreeMap, BTreeSet};

type Place = (MonitorId, RegionId);

/// Returns the enabled monitors that cannot be up once `plan` is applied, because the regions
/// without a trusted agent could form a quorum.
///
/// Also returns monitors that `plan` leaves unassigned in a region, since their other regions may
/// have no data either. This includes monitors that are missing from `input` because they could not
/// be read.
pub fn monitors_without_votes(input: &Input, plan: &Plan) -> BTreeSet<MonitorId> {
    let after = After::of(input, plan);
    let enabled = || input.monitors.iter().filter(|monitor| monitor.enabled);
    let mut found: BTreeSet<MonitorId> =
        enabled().filter(|monitor| after.has_no_vote(monitor)).map(|monitor| monitor.id).collect();

    let left = plan.ends.iter().map(|end| (end.monitor_id, end.region_id));
    found.extend(left.filter(|place| !after.holders.contains_key(place)).map(|(id, _)| id));
    for paused in input.monitors.iter().filter(|monitor| !monitor.enabled) {
        found.remove(&paused.id);
    }
    found
}

/// The assignments once the plan is applied.
struct After<'a> {
    regions: BTreeMap<&'a str, &'a Region>,
    agents: BTreeMap<&'a str, &'a Agent>,
    holders: BTreeMap<Place, &'a str>,
}

impl<'a> After<'a> {
    fn of(input: &'a Input, plan: &'a Plan) -> Self {
        let current = input.current.iter();
        let mut holders: BTreeMap<Place, &str> = current
            .map(|held| ((held.monitor_id, held.region_id), held.agent_id.as_str()))
            .collect();
        for end in &plan.ends {
            holders.remove(&(end.monitor_id, end.region_id));
        }
        let assigns = plan.assigns.iter();
        holders.extend(assigns.map(|next| ((next.monitor_id, next.region_id), &*next.agent_id)));

        Self {
            regions: input.regions.iter().map(|r| (r.name.as_str(), r)).collect(),
            agents: input.agents.iter().map(|a| (a.id.as_str(), a)).collect(),
            holders,
        }
    }

    fn has_no_vote(&self, monitor: &Monitor) -> bool {
        let named = monitor.regions.iter().map(String::as_str);
        let public = self.regions.values().filter(|region| !region.is_private);
        let seats = seat_names(named, public.map(|region| region.name.as_str()));
        let silent = seats.iter().filter(|region| !self.may_vote(monitor.id, region)).count();
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let needed = monitor.quorum.votes(count(seats.len()));
        // Heartbeat monitors have no regions, so they never lack votes.
        !monitor.regions.is_empty() && (count(seats.len()) < needed || count(silent) >= needed)
    }

    fn may_vote(&self, monitor_id: MonitorId, region: &str) -> bool {
        let region = self.regions.get(region);
        let holder = region.and_then(|region| self.holders.get(&(monitor_id, region.id)));
        let agent = holder.and_then(|id| self.agents.get(id));
        agent.is_some_and(|agent| !agent.distrusted)
    }
}
