//! OneUptime's rule: the required number of probes must agree, or all connected probes if there are
//! fewer.
//!
//! Based on `checkProbeAgreement` in `Common/Server/Utils/Monitor/MonitorResource.ts` at ab6f409.
//! Each result triggers an evaluation of the latest result from each connected probe. The majority
//! state is adopted if at least `min(required, connected)` probes report it. If no probe is
//! connected, the new result decides on its own. `minimumProbeAgreement` is unset by default, so
//! all connected probes must agree.
//!
//! A probe counts as connected until it has been silent for three minutes
//! (`App/FeatureSet/Workers/Jobs/Probe/UpdateConnectionStatus.ts`). A check is attempted three
//! times, one second apart (`PROBE_MONITOR_RETRY_LIMIT`), which [`crate::world::RetryPolicy`]
//! simulates.

use super::{counts_as_failure, immediate_alert};
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RuleAlert};
use crate::world::topology::{AgentIndex, MonitorIndex, RegionIndex};
use hyperverge_control_core::notification::NoticeKind;
use std::collections::{BTreeMap, BTreeSet};

/// How long a probe counts as connected after its last message, in milliseconds.
const CONNECTION_TIMEOUT_MS: i64 = 180_000;

/// OneUptime's probe agreement rule.
#[derive(Debug)]
pub struct ProbeAgreement {
    name: &'static str,
    /// If `true`, only the monitor's configured number of regions must agree on a failure. If
    /// `false`, all connected probes must agree.
    use_quorum: bool,
    last_check_failed: BTreeMap<(MonitorIndex, RegionIndex), bool>,
    last_seen_at: BTreeMap<AgentIndex, i64>,
    down_monitors: BTreeSet<MonitorIndex>,
}

impl ProbeAgreement {
    /// Creates the default rule, in which all connected probes must agree.
    pub fn unanimous() -> Self {
        Self::new("OneUptime, default", false)
    }

    /// Creates a rule in which more than half of the probes must agree.
    pub fn majority() -> Self {
        Self::new("OneUptime, majority", true)
    }

    fn new(name: &'static str, use_quorum: bool) -> Self {
        Self {
            name,
            use_quorum,
            last_check_failed: BTreeMap::new(),
            last_seen_at: BTreeMap::new(),
            down_monitors: BTreeSet::new(),
        }
    }

    fn is_connected(&self, fleet: &Fleet<'_>, region: RegionIndex, now: i64) -> bool {
        let last_seen = |agent: AgentIndex| self.last_seen_at.get(&agent).copied();
        fleet
            .topology
            .agents_in(region)
            .filter_map(last_seen)
            .any(|at| now - at < CONNECTION_TIMEOUT_MS)
    }

    /// Returns whether the probes consider the monitor down, or `None` if they don't agree.
    fn consensus(
        &self,
        result: &StoredResult,
        is_failure: bool,
        fleet: &Fleet<'_>,
        now: i64,
    ) -> Option<bool> {
        let config = &fleet.topology.monitors[result.monitor];
        let connected_regions: Vec<RegionIndex> = config
            .regions
            .iter()
            .copied()
            .filter(|region| self.is_connected(fleet, *region, now))
            .collect();
        if connected_regions.is_empty() {
            return Some(is_failure);
        }

        let required_votes = if self.use_quorum { config.quorum } else { connected_regions.len() };
        let count_votes = |is_down: bool| {
            let vote =
                |region: &&RegionIndex| self.last_check_failed.get(&(result.monitor, **region));
            connected_regions.iter().filter(|region| vote(region) == Some(&is_down)).count()
        };
        let down_votes = count_votes(true);
        let up_votes = count_votes(false);
        let threshold = required_votes.min(connected_regions.len());
        (down_votes.max(up_votes) >= threshold && down_votes != up_votes)
            .then_some(down_votes > up_votes)
    }
}

impl Rule for ProbeAgreement {
    fn name(&self) -> &str {
        self.name
    }

    fn observe(
        &mut self,
        result: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        alerts: &mut Vec<RuleAlert>,
    ) {
        let Some(is_failure) = counts_as_failure(result, now) else { return };
        self.last_check_failed.insert((result.monitor, result.region), is_failure);
        match self.consensus(result, is_failure, fleet, now) {
            Some(true) if self.down_monitors.insert(result.monitor) => {
                alerts.push(immediate_alert(NoticeKind::Opened, result.monitor));
            }
            Some(false) if self.down_monitors.remove(&result.monitor) => {
                alerts.push(immediate_alert(NoticeKind::Resolved, result.monitor));
            }
            _ => {}
        }
    }

    fn tick(&mut self, fleet: &Fleet<'_>, now: i64, _: &mut Vec<RuleAlert>) {
        let connected_agents = (0..fleet.connected.len()).filter(|agent| fleet.connected[*agent]);
        self.last_seen_at.extend(connected_agents.map(|agent| (agent, now)));
    }
}
