//! Checks that acknowledged results are never lost or counted twice.

use super::At;
use crate::control::database::ResultKey;
use crate::control::note::StoredResult;
use crate::world::cast::AgentIndex;
use hyperverge_agent_core::Lane;
use hyperverge_control_core::ids::{ConfirmationId, MonitorId};
use hyperverge_protocol::wire::ResultBatch;
use std::collections::{BTreeMap, BTreeSet};

/// Tracks stored results and committed batches.
#[derive(Debug, Default)]
pub(super) struct Results {
    /// Keys of all stored results that have a reliable timestamp.
    stored: BTreeSet<ResultKey>,
    /// The number of rejected rows in each committed batch.
    committed: BTreeMap<(AgentIndex, Lane, u64), u32>,
    /// Agents that were marked offline. Their results are rejected once their monitors have been
    /// reassigned.
    lost: BTreeSet<AgentIndex>,
}

impl Results {
    pub(super) fn stored(&mut self, at: &At<'_>, seen: &StoredResult) -> Option<String> {
        if !seen.dated {
            return None;
        }
        let (confirmation, index) = seen.confirmation.unwrap_or_default();
        let key = (seen.monitor, seen.region, seen.revision, seen.slot, confirmation, index);
        let again = !self.stored.insert(key);
        let name = at.cast.monitors[seen.monitor].name();
        again.then(|| format!("slot {} of {name} is counted twice", seen.slot))
    }

    /// Records that an agent went offline, so its monitors may be reassigned.
    pub(super) fn lost(&mut self, agent: AgentIndex) {
        self.lost.insert(agent);
    }

    /// Records a committed batch, and returns a violation if rows were unexpectedly rejected.
    ///
    /// Agents only report assigned checks, so rows may only be rejected after a clock step or a
    /// reassignment. The exception is `outdated` rows, because an agent may learn of a new revision
    /// late.
    pub(super) fn committed(
        &mut self,
        at: &At<'_>,
        (agent, lane, number): (AgentIndex, Lane, u64),
        (refused, outdated): (u32, u32),
        clock_is_set: bool,
    ) -> Option<String> {
        self.committed.insert((agent, lane, number), refused);
        let name = &at.cast.agents[agent].name;
        (refused > outdated && !clock_is_set && !self.lost.contains(&agent))
            .then(|| format!("{refused} rows of batch {number} of {name} are refused"))
    }

    /// Checks that an acknowledged batch was fully stored, since the agent now discards it.
    pub(super) fn acknowledged(
        &self,
        at: &At<'_>,
        agent: AgentIndex,
        lane: Lane,
        batch: &ResultBatch,
    ) -> Option<String> {
        let (name, number) = (&at.cast.agents[agent].name, batch.number);
        let Some(refused) = self.committed.get(&(agent, lane, number)) else {
            return Some(format!("batch {number} of {name} is acknowledged and not stored"));
        };
        if batch.undated {
            return None;
        }

        let region = at.cast.agents[agent].region;
        let is_missing = |row: &&hyperverge_protocol::wire::ResultRow| {
            let id = MonitorId::from_slice(&row.monitor_id).unwrap_or_default();
            let Some(monitor) = at.cast.monitor_by_id.get(&id) else { return false };
            let confirmation =
                ConfirmationId::from_slice(&row.burst_id).map_or(0, |id| id.as_u128());
            let revision = row.revision.cast_signed();
            !self.stored.contains(&(
                *monitor,
                region,
                revision,
                row.slot,
                confirmation,
                row.burst_index,
            ))
        };

        let missing = batch.rows.iter().filter(is_missing).count();
        (missing > *refused as usize).then(|| {
            format!("batch {number} of {name} is acknowledged and {missing} rows are lost")
        })
    }
}
