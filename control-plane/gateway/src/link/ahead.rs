//! Handles an agent that knows more than the database.
//!
//! A restored backup lacks the newest batches that it acknowledged and the newest sets that it
//! issued. The agent has deleted those batches, so they are lost, and a lane that waited for them
//! would stop for ever. `Hello.lanes` names the first number that is not acknowledged. The agent
//! holds no batch below it, so the lane continues at that number and loses nothing more.
//!
//! A number is only ever raised. A late Hello of an older session names a lower one and changes
//! nothing.

use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::{StoreError, Tx, agents, assignments};
use hyperverge_logging::warn;
use hyperverge_protocol::wire::{Hello, Lane};

/// What the agent knows and the database does not.
#[derive(Debug, Default)]
pub(super) struct Ahead {
    lost: Vec<Lost>,
    /// The version of the agent's set, if the database knows only older ones.
    set_version: Option<u64>,
}

/// Numbers of batches that neither side holds, `to` included.
#[derive(Debug)]
struct Lost {
    lane: Lane,
    from: i64,
    to: i64,
}

/// Continues each lane at the number that the agent names. Asks for a new set if the database does
/// not know the agent's.
///
/// Call this first in its transaction, because ingest also locks the lane before the agent.
pub(super) async fn follow(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    hello: &Hello,
) -> Result<Ahead, StoreError> {
    let mut ahead = Ahead::default();
    for mark in agents::lanes(tx, organisation_id, agent_id).await? {
        let said = hello.lanes.iter().find(|said| i64::from(said.lane) == mark.lane);
        let Some(said) = said else { continue };
        let next = i64::try_from(said.next_number).unwrap_or(0);
        if next > mark.next_number
            && agents::raise_lane(tx, organisation_id, agent_id, mark.lane, next).await?
        {
            ahead.lost.push(Lost { lane: said.lane(), from: mark.next_number, to: next - 1 });
        }
    }
    let held = i64::try_from(hello.set_version).unwrap_or(0);
    if assignments::doubt_set(tx, organisation_id, agent_id, held).await? {
        ahead.set_version = Some(hello.set_version);
    }
    Ok(ahead)
}

impl Ahead {
    /// Logs what is lost. Call this after the commit.
    pub(super) fn log(&self, agent: &str) {
        for Lost { lane, from, to } in &self.lost {
            warn!(
                agent,
                lane = word(*lane),
                from,
                to,
                "batches are lost: the database was restored from a backup, or the agent lost \
                 them on its disk"
            );
        }
        if let Some(version) = self.set_version {
            warn!(
                agent,
                version,
                "the agent's assignment set is unknown, because the database was restored from a \
                 backup; the agent gets a new one"
            );
        }
    }
}

fn word(lane: Lane) -> &'static str {
    match lane {
        Lane::Live => "live",
        Lane::Backlog => "backlog",
        Lane::Unspecified => "unknown",
    }
}
