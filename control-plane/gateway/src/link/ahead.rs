//! Reconciles agents whose state is ahead of the database.
//!
//! A database restored from a backup lacks the most recently acknowledged batches and the latest
//! assignments. The agent has already deleted those batches, so waiting for them would stall its
//! uploads forever. Instead, each upload queue resumes at the first unacknowledged number in
//! `Hello.lanes`. The agent has no batches below that number, so nothing more is lost.
//!
//! Batch numbers only ever increase, so a delayed `Hello` from an older session has no effect.

use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::{StoreError, Tx, agents, assignments};
use hyperverge_protocol::wire::{Hello, Lane};
use tracing::warn;

/// The ways in which an agent's state is ahead of the database.
#[derive(Debug, Default)]
pub(super) struct Divergence {
    lost_batches: Vec<LostBatches>,
    /// The version of the agent's assignment set, if it is newer than any in the database.
    assignments_version: Option<u64>,
}

/// An inclusive range of batch numbers that neither the agent nor the database has.
#[derive(Debug)]
struct LostBatches {
    lane: Lane,
    from: i64,
    to: i64,
}

/// Advances the expected batch numbers to those reported by the agent, and reissues its assignments
/// if the database doesn't know their version.
///
/// Call this first in the transaction to match the lock order used by ingest: `agent_lanes`, then
/// `agents`.
pub(super) async fn reconcile(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    hello: &Hello,
) -> Result<Divergence, StoreError> {
    let mut divergence = Divergence::default();
    for stored_cursor in agents::lane_cursors(tx, organisation_id, agent_id).await? {
        let reported_cursor = hello
            .lanes
            .iter()
            .find(|reported_cursor| i64::from(reported_cursor.lane) == stored_cursor.lane);
        let Some(reported_cursor) = reported_cursor else { continue };
        let next_number = i64::try_from(reported_cursor.next_number).unwrap_or(0);
        if next_number > stored_cursor.next_number
            && agents::advance_lane(tx, organisation_id, agent_id, stored_cursor.lane, next_number)
                .await?
        {
            divergence.lost_batches.push(LostBatches {
                lane: reported_cursor.lane(),
                from: stored_cursor.next_number,
                to: next_number - 1,
            });
        }
    }

    let agent_version = i64::try_from(hello.set_version).unwrap_or(0);
    if assignments::invalidate_set(tx, organisation_id, agent_id, agent_version).await? {
        divergence.assignments_version = Some(hello.set_version);
    }
    Ok(divergence)
}

impl Divergence {
    /// Logs any lost batches or unknown assignment set. Call this after the commit.
    pub(super) fn log(&self, agent: &str) {
        for LostBatches { lane, from, to } in &self.lost_batches {
            warn!(
                agent,
                lane = lane_name(*lane),
                from,
                to,
                "some result batches are missing, because the database was restored from a backup \
                 or the agent lost its buffered results; after a power cut, only empty ones are"
            );
        }
        if let Some(version) = self.assignments_version {
            warn!(
                agent,
                version,
                "resending the agent's assignments, because the database was restored from a \
                 backup"
            );
        }
    }
}

fn lane_name(lane: Lane) -> &'static str {
    match lane {
        Lane::Live => "live",
        Lane::Backlog => "backlog",
        Lane::Unspecified => "unknown",
    }
}
