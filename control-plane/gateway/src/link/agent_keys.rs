//! Agent authentication and key rotation.

use super::refusal;
use ed25519_dalek::VerifyingKey;
use hyperverge_control_base::keys::{Fingerprints, KeyKind, Keys};
use hyperverge_control_store::agents::{self, Agent, AgentState};
use hyperverge_control_store::{Store, StoreError};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::identity::{self, Fingerprint};
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::wire::{Envelope, NextKey, Refusal, RefusalCode};
use prost::Message;
use tracing::info;

/// Returns the agent that owns `key`, or a rejection if the agent isn't allowed to connect.
///
/// If the agent is rotating its key, the first use of the new key completes the rotation and
/// invalidates the old key.
pub(super) async fn authenticate(
    store: &Store,
    key: &VerifyingKey,
) -> Result<Result<Agent, Refusal>, StoreError> {
    let key_id = Fingerprint::from_key(key).to_string();
    let Some(agent) = agents::find_by_key(&mut store.read().await?, &key_id).await? else {
        let message = "this agent is not enrolled; run `hyperverge-agent enroll TOKEN`";
        return Ok(Err(refusal::fatal(RefusalCode::NotEnrolled, message)));
    };
    if let Some(rejection) = rejection_for_key(&agent, key) {
        return Ok(Err(rejection));
    }

    if agent.public_key != key.as_bytes() {
        let mut tx = store.begin().await?;
        agents::activate_next_key(&mut tx, &agent, key.as_bytes()).await?;
        tx.commit().await?;
        info!(agent = agent.id, key = key_id, "agent key rotated");
    }
    Ok(Ok(agent))
}

/// Returns a rejection if the agent is no longer enrolled, or no longer uses `key`. The caller must
/// pass one of this agent's current or former keys.
pub(super) fn rejection_for_key(agent: &Agent, key: &VerifyingKey) -> Option<Refusal> {
    if agent.state != AgentState::Enrolled {
        return Some(refusal::for_agent_state(agent.state, agent.state_reason.as_deref()));
    }
    let is_next_key = agent.next_key_id == Some(Fingerprint::from_key(key).to_string());
    let message = "this agent key has been rotated and is no longer valid";
    (agent.public_key != key.as_bytes() && !is_next_key)
        .then(|| refusal::fatal(RefusalCode::NotEnrolled, message))
}

/// Rejects an agent that trusts only retired control plane keys of the given kind.
///
/// Such an agent would appear healthy, but would reject every assignment set or fail to reconnect.
pub(super) fn require_active_key(
    keys: &Keys,
    kind: KeyKind,
    trusted_keys: &Fingerprints,
) -> Result<(), Refusal> {
    if keys.has_trusted_key(kind, trusted_keys) {
        Ok(())
    } else {
        let message = format!("this agent only trusts a retired {kind} key; enrol the agent again");
        Err(refusal::fatal(RefusalCode::NotEnrolled, message))
    }
}

/// Stores the key that an agent is rotating to. The agent's message must be signed with the new
/// key.
pub(super) async fn store_next_key(
    store: &Store,
    agent: &Agent,
    envelope: &Envelope,
) -> Result<Result<(), Refusal>, StoreError> {
    let reject_as_malformed =
        |message| Ok(Err(refusal::malformed(&FieldProblem::new("next_key", message))));
    let announcement = NextKey::decode(envelope.payload.clone()).ok();
    let announcement = announcement.filter(|next_key| hex::encode(&next_key.agent_id) == agent.id);
    let key = announcement.and_then(|next_key| identity::public_key(&next_key.public_key).ok());
    let Some(key) = key.filter(|key| envelope::open(Purpose::NextKey, envelope, key).is_ok())
    else {
        return reject_as_malformed("must identify this agent and be signed with the new key");
    };

    let key_id = Fingerprint::from_key(&key).to_string();
    let mut tx = store.begin().await?;
    let owner = agents::find_by_key(&mut tx, &key_id).await?;
    if owner
        .is_some_and(|owner| owner.id != agent.id || owner.next_key_id.as_ref() != Some(&key_id))
    {
        return reject_as_malformed("must be a new key");
    }

    agents::announce_key(&mut tx, agent, &key_id).await?;
    tx.commit().await.map(Ok)
}
