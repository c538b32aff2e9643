//! Checks that acknowledged results are never lost or counted twice.

use super::CheckContext;
use crate::control::database::ResultKey;
use crate::control::note::StoredResult;
use crate::world::topology::AgentIndex;
use hyperverge_agent_core::Lane;
use hyperverge_control_core::ids::{ConfirmationId, MonitorId};
use hyperverge_protocol::wire::ResultBatch;
use std::collections::{BTreeMap, BTreeSet};

/// Tracks stored results and committed batches.
#[derive(Debug, Default)]
pub(super) struct ResultChecker {
    /// Keys of all stored results that have a reliable timestamp.
    stored_keys: BTreeSet<ResultKey>,
    /// The number of rejected rows in each committed batch.
    committed_batches: BTreeMap<(AgentIndex, Lane, u64), u32>,
    /// Agents that were marked offline. Their results are rejected once their monitors have been
    /// reassigned.
    offline_agents: BTreeSet<AgentIndex>,
}

impl ResultChecker {
    pub(super) fn on_result_stored(
        &mut self,
        ctx: &CheckContext<'_>,
        result: &StoredResult,
    ) -> Option<String> {
        if !result.has_timestamp {
            return None;
        }
        let (confirmation, index) = result.confirmation.unwrap_or_default();
        let key =
            (result.monitor, result.region, result.revision, result.slot, confirmation, index);
        let is_duplicate = !self.stored_keys.insert(key);
        let name = ctx.topology.monitors[result.monitor].name();
        is_duplicate.then(|| format!("slot {} of {name} is counted twice", result.slot))
    }

    /// Records that an agent went offline, so its monitors may be reassigned.
    pub(super) fn on_agent_offline(&mut self, agent: AgentIndex) {
        self.offline_agents.insert(agent);
    }

    /// Records a committed batch, and returns a violation if rows were unexpectedly rejected.
    ///
    /// Agents only report assigned checks, so a rejection is only expected in these cases:
    ///
    /// - The clock jumped.
    /// - The monitor was reassigned.
    /// - The row is `outdated`, because the agent learnt of a new monitor revision late.
    pub(super) fn on_batch_committed(
        &mut self,
        ctx: &CheckContext<'_>,
        (agent, lane, number): (AgentIndex, Lane, u64),
        (rejected, outdated): (u32, u32),
        has_clock_step: bool,
    ) -> Option<String> {
        self.committed_batches.insert((agent, lane, number), rejected);
        let name = &ctx.topology.agents[agent].name;
        (rejected > outdated && !has_clock_step && !self.offline_agents.contains(&agent))
            .then(|| format!("{rejected} rows of batch {number} of {name} are refused"))
    }

    /// Checks that an acknowledged batch was fully stored, since the agent now discards it.
    pub(super) fn check_acknowledged(
        &self,
        ctx: &CheckContext<'_>,
        agent: AgentIndex,
        lane: Lane,
        batch: &ResultBatch,
    ) -> Option<String> {
        let name = &ctx.topology.agents[agent].name;
        let number = batch.number;
        let Some(rejected) = self.committed_batches.get(&(agent, lane, number)) else {
            return Some(format!("batch {number} of {name} is acknowledged and not stored"));
        };
        if batch.undated {
            return None;
        }

        let region = ctx.topology.agents[agent].region;
        let is_missing = |row: &&hyperverge_protocol::wire::ResultRow| {
            let id = MonitorId::from_slice(&row.monitor_id).unwrap_or_default();
            let Some(monitor) = ctx.topology.monitor_by_id.get(&id) else { return false };
            let confirmation =
                ConfirmationId::from_slice(&row.burst_id).map_or(0, |id| id.as_u128());
            let revision = row.revision.cast_signed();
            !self.stored_keys.contains(&(
                *monitor,
                region,
                revision,
                row.slot,
                confirmation,
                row.burst_index,
            ))
        };

        let missing_count = batch.rows.iter().filter(is_missing).count();
        (missing_count > *rejected as usize).then(|| {
            format!("batch {number} of {name} is acknowledged and {missing_count} rows are lost")
        })
    }
}
