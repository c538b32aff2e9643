//! Checks that missing data counts as neither up nor down, and that an offline region gets one
//! incident of its own.

use super::{At, fewest_votes};
use crate::scenario::FaultKind;
use crate::world::cast::{AgentIndex, Cast, MonitorIndex};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::TimeDelta;

/// Maximum time for an agent to seal and deliver a batch, in milliseconds.
const SLACK_MS: i64 = 30_000;
/// Maximum time that a monitor may stay up without enough data, in milliseconds.
const TURNED_MS: i64 = 5_000;
/// Maximum time until an offline region has an incident, in milliseconds. Covers a minute without
/// heartbeats, the liveness rounds, and messages still in flight on a slow link.
const SILENT_MS: i64 = 70_000;
/// Time from the start of a run until all agents have connected, in milliseconds.
const STARTED_MS: i64 = 150_000;

/// Checks how the control plane handles missing data.
#[derive(Debug)]
pub(super) struct Silence {
    /// Commit time of each agent's latest batch, in virtual time and in control plane time.
    heard: Vec<Option<(i64, i64)>>,
    /// For each monitor, the time since which it has been up with too few regions reporting.
    unheard: Vec<Option<i64>>,
    /// Whether each region's current outage has been checked. Cleared when the region is back
    /// online.
    judged: Vec<bool>,
    /// Number of offline regions that correctly had an incident.
    pub(super) known: u64,
}

impl Silence {
    pub(super) fn new(cast: &Cast) -> Self {
        Self {
            heard: vec![None; cast.agents.len()],
            unheard: vec![None; cast.monitors.len()],
            judged: vec![false; cast.regions.len()],
            known: 0,
        }
    }

    pub(super) fn heard(&mut self, at: &At<'_>, agent: AgentIndex) {
        self.heard[agent] = Some((at.now, at.control.clock(at.now)));
    }

    /// Returns a violation if too few regions have reported recently for the monitor to be up.
    pub(super) fn came_up(&self, at: &At<'_>, monitor: MonitorIndex) -> Option<String> {
        let watched = &at.cast.monitors[monitor];
        let patience = watched.thresholds.stale_after + TimeDelta::from_millis(SLACK_MS);
        // Use the smaller age, because the control plane only has its own clock, which may have
        // been set back.
        let clock = at.control.clock(at.now);
        let age = |(now, then): (i64, i64)| (at.now - now).min(clock - then);
        let heard =
            |agent: AgentIndex| self.heard[agent].is_some_and(|it| age(it) <= patience.as_millis());
        let speaks = |region: &&usize| at.cast.agents_of(**region).any(heard);
        let speaking = watched.seats.iter().filter(speaks).count();

        let (voters, needed) = fewest_votes(at, monitor);
        let enough = voters.saturating_sub(needed) + 1;
        let name = watched.name();
        (speaking < enough)
            .then(|| format!("{name} is up with {speaking} regions heard; {enough} must be"))
    }

    /// Returns a violation if a monitor stays up for too long without enough regions reporting.
    pub(super) fn stays_up(&mut self, at: &At<'_>, monitor: MonitorIndex) -> Option<String> {
        let Some(wrong) = self.came_up(at, monitor) else {
            self.unheard[monitor] = None;
            return None;
        };
        let since = *self.unheard[monitor].get_or_insert(at.now);
        (TURNED_MS..TURNED_MS + 1_000)
            .contains(&(at.now - since))
            .then(|| format!("{wrong}, and that for {TURNED_MS} ms"))
    }

    /// Resets the monitor's timer, because it is not up or the control plane caused the lack of
    /// data.
    pub(super) fn excused(&mut self, monitor: MonitorIndex) {
        self.unheard[monitor] = None;
    }

    /// Returns a violation for each region that has been offline for too long without an incident.
    pub(super) fn unnoticed(&mut self, at: &At<'_>) -> Vec<String> {
        let mut broken = Vec::new();
        for region in 0..self.judged.len() {
            let mute = |kind| {
                matches!(
                    kind,
                    FaultKind::AgentCrash | FaultKind::AgentSuspend | FaultKind::Partition
                )
            };
            let silent = at.cast.agents_of(region).all(|agent| {
                at.truth.of_agent(agent, at.now).any(|extent| {
                    mute(extent.kind)
                        && extent.from >= STARTED_MS
                        && at.now - extent.from >= SILENT_MS
                })
            });

            if !silent {
                self.judged[region] = false;
            } else if !std::mem::replace(&mut self.judged[region], true) {
                let known = at.control.db.open.get(&(SubjectKind::Region, region)).is_some();
                self.known += u64::from(known);
                let name = &at.cast.regions[region].name;
                let wrong = (!known).then(|| format!("{name} is silent and has no incident"));
                broken.extend(wrong);
            }
        }
        broken
    }
}
