//! Checks that missing data counts as neither up nor down, and that an offline region gets one
//! incident of its own.

use super::{CheckContext, min_voters_and_quorum};
use crate::scenario::FaultKind;
use crate::world::topology::{AgentIndex, MonitorIndex, Topology};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::TimeDelta;

/// Maximum time for an agent to finalise and deliver a result batch, in milliseconds.
const SLACK_MS: i64 = 30_000;
/// Maximum time that a monitor may stay up without enough data, in milliseconds.
const VERDICT_DEADLINE_MS: i64 = 5_000;
/// Maximum time until an offline region has an incident, in milliseconds. Covers a minute without
/// heartbeats, the polling of the liveness task, and messages still in flight on a slow link.
const REGION_INCIDENT_DEADLINE_MS: i64 = 70_000;
/// Time from the start of a run until all agents have connected, in milliseconds.
const WARM_UP_MS: i64 = 150_000;

/// Checks how the control plane handles missing data.
#[derive(Debug)]
pub(super) struct MissingDataChecker {
    /// Commit time of each agent's latest batch, in virtual time and in control plane time.
    last_batch_at: Vec<Option<(i64, i64)>>,
    /// For each monitor, the time since which it has been up with too few regions reporting.
    up_without_data_since: Vec<Option<i64>>,
    /// Whether each region's current outage has been checked. Cleared when the region is back
    /// online.
    region_checked: Vec<bool>,
    /// Number of offline regions that correctly had an incident.
    pub(super) detected_count: u64,
}

impl MissingDataChecker {
    pub(super) fn new(topology: &Topology) -> Self {
        Self {
            last_batch_at: vec![None; topology.agents.len()],
            up_without_data_since: vec![None; topology.monitors.len()],
            region_checked: vec![false; topology.regions.len()],
            detected_count: 0,
        }
    }

    pub(super) fn record_batch(&mut self, ctx: &CheckContext<'_>, agent: AgentIndex) {
        self.last_batch_at[agent] = Some((ctx.now, ctx.control.clock(ctx.now)));
    }

    /// Returns a violation if too few regions have reported recently for the monitor to be up.
    pub(super) fn check_up_verdict(
        &self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
    ) -> Option<String> {
        let config = &ctx.topology.monitors[monitor];
        let max_age = config.thresholds.stale_after + TimeDelta::from_millis(SLACK_MS);
        // Use the smaller age, because the control plane only has its own clock, which may have
        // been set back.
        let clock = ctx.control.clock(ctx.now);
        let age = |(virtual_time, clock_time): (i64, i64)| {
            (ctx.now - virtual_time).min(clock - clock_time)
        };
        let reported_recently = |agent: AgentIndex| {
            self.last_batch_at[agent].is_some_and(|times| age(times) <= max_age.as_millis())
        };
        let is_reporting =
            |region: &&usize| ctx.topology.agents_in(**region).any(reported_recently);
        let reporting_regions = config.regions.iter().filter(is_reporting).count();

        let (voters, quorum) = min_voters_and_quorum(ctx, monitor);
        let required_regions = voters.saturating_sub(quorum) + 1;
        let name = config.name();
        (reporting_regions < required_regions).then(|| {
            format!(
                "{name} is up with {reporting_regions} regions heard; {required_regions} must be"
            )
        })
    }

    /// Returns a violation if a monitor stays up for too long without enough regions reporting.
    pub(super) fn check_still_up(
        &mut self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
    ) -> Option<String> {
        let Some(violation) = self.check_up_verdict(ctx, monitor) else {
            self.up_without_data_since[monitor] = None;
            return None;
        };
        let since = *self.up_without_data_since[monitor].get_or_insert(ctx.now);
        (VERDICT_DEADLINE_MS..VERDICT_DEADLINE_MS + 1_000)
            .contains(&(ctx.now - since))
            .then(|| format!("{violation}, and that for {VERDICT_DEADLINE_MS} ms"))
    }

    /// Resets the timer that tracks how long the monitor has been up without data. Used when the
    /// monitor isn't up, or the control plane caused the lack of data.
    pub(super) fn reset_timer(&mut self, monitor: MonitorIndex) {
        self.up_without_data_since[monitor] = None;
    }

    /// Returns a violation for each region that has been offline for too long without an incident.
    pub(super) fn check_offline_regions(&mut self, ctx: &CheckContext<'_>) -> Vec<String> {
        let mut violations = Vec::new();
        for region in 0..self.region_checked.len() {
            let takes_agent_offline = |kind| {
                matches!(
                    kind,
                    FaultKind::AgentCrash | FaultKind::AgentSuspend | FaultKind::Partition
                )
            };
            let is_offline = ctx.topology.agents_in(region).all(|agent| {
                ctx.truth.active_agent_faults(agent, ctx.now).any(|effect| {
                    takes_agent_offline(effect.kind)
                        && effect.start_ms >= WARM_UP_MS
                        && ctx.now - effect.start_ms >= REGION_INCIDENT_DEADLINE_MS
                })
            });

            if !is_offline {
                self.region_checked[region] = false;
            } else if !std::mem::replace(&mut self.region_checked[region], true) {
                let has_incident =
                    ctx.control.db.open_incidents.get(&(SubjectKind::Region, region)).is_some();
                self.detected_count += u64::from(has_incident);
                let name = &ctx.topology.regions[region].name;
                let violation =
                    (!has_incident).then(|| format!("{name} is silent and has no incident"));
                violations.extend(violation);
            }
        }
        violations
    }
}
