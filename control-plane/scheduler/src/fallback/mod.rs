//! Keeps each agent's fallback plan up to date.
//!
//! Every run compares a plan's inputs, which are cheap to load, with those of the previous run. An
//! agent's monitors are only loaded if the inputs differ, and a plan is only signed if its content
//! does.

mod inputs;

use crate::table::FALLBACK_PLANS;
use crate::task::{Backlog, TaskContext, TaskError, TaskResult, Worker};
use async_trait::async_trait;
use ed25519_dalek::SigningKey;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::agents::AgentState;
use hyperverge_control_store::fallback;
use hyperverge_control_store::fallback::plans::{self, PlanHolder, SignedPlan};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::limits::MAX_FRAME_BYTES;
use inputs::{AgentInputs, Draft, Snapshot};
use prost::Message;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// Maximum size of a plan, which leaves room for its envelope in a frame.
const MAX_PLAN_BYTES: usize = MAX_FRAME_BYTES - 1_024;

#[derive(Debug, thiserror::Error)]
enum PlanError {
    #[error("the assignment signing key is not configured on this control plane")]
    NoKey,
    #[error("the fallback plan of agent {0} is too large; add another agent to its region")]
    TooLarge(String),
}

#[derive(Default)]
pub(crate) struct FallbackPlanner {
    /// Keyed by agent ID.
    last_plans: BTreeMap<String, LastPlan>,
}

struct LastPlan {
    inputs: AgentInputs,
    key: SigningKey,
    content_hash: Vec<u8>,
}

#[async_trait]
impl Worker for FallbackPlanner {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        let shared = &context.shared;
        let organisation_ids =
            fallback::list_organisations(&mut shared.store.read().await?).await?;
        if organisation_ids.is_empty() {
            return Ok(Backlog::Empty);
        }
        let mut tx = shared.store.begin_unsynced().await?;
        let lease = FALLBACK_PLANS.acquire_lease(&mut tx, shared.instance_id).await?;
        tx.commit().await?;
        if lease.is_none() {
            return Ok(Backlog::Empty);
        }

        // Continue after an error, and return the first one.
        let mut result = Ok(());
        for organisation_id in organisation_ids {
            result = result.and(self.plan_organisation(shared, organisation_id).await);
        }
        result.map(Backlog::from)
    }
}

impl FallbackPlanner {
    async fn plan_organisation(
        &mut self,
        shared: &Shared,
        organisation_id: OrganisationId,
    ) -> Result<(), TaskError> {
        let snapshot = Snapshot::load(&mut shared.store.read().await?, organisation_id).await?;
        let mut result = Ok(());
        for agent in &snapshot.agents {
            // An agent that has had a plan gets an empty one, so that it deletes the credentials.
            let needs_plan =
                agent.plan_version.is_some() || !snapshot.channels_for(agent).is_empty();
            if needs_plan && agent.state == AgentState::Enrolled {
                result = result.and(self.plan_agent(shared, &snapshot, agent).await);
            } else {
                self.last_plans.remove(&agent.id);
            }
        }
        result
    }

    async fn plan_agent(
        &mut self,
        shared: &Shared,
        snapshot: &Snapshot,
        agent: &PlanHolder,
    ) -> Result<(), TaskError> {
        let inputs = snapshot.inputs_for(agent);
        let key = shared.keys.assignment_key(&agent.trusted_keys).ok_or(PlanError::NoKey)?;
        let stored_hash = agent.content_hash.as_ref();
        if self.last_plans.get(&agent.id).is_some_and(|last| {
            last.inputs == inputs && last.key == key && stored_hash == Some(&last.content_hash)
        }) {
            return Ok(());
        }

        let Draft { mut plan, channels } = snapshot.draft(shared, agent, &inputs).await?;
        if plan.encoded_len() > MAX_PLAN_BYTES {
            return Err(PlanError::TooLarge(agent.id.clone()).into());
        }
        // Include the private key, so that the stored hash can't be used to guess credentials.
        let content =
            [key.to_bytes().to_vec(), serde_json::to_vec(&channels)?, plan.encode_to_vec()];
        let content_hash = Sha256::digest(content.concat()).to_vec();

        if stored_hash != Some(&content_hash) {
            let version =
                snapshot.now.as_millis().max(agent.plan_version.unwrap_or(0).saturating_add(1));
            plan.version = version.unsigned_abs();
            let envelope = envelope::seal(Purpose::FallbackPlan, plan.encode_to_vec().into(), &key);
            let signed = SignedPlan {
                id: clock::new_id(),
                version,
                content_hash: content_hash.clone(),
                envelope: envelope.encode_to_vec(),
                channels,
            };
            let mut tx = shared.store.begin().await?;
            plans::save(&mut tx, &shared.keys, snapshot.organisation_id, &agent.id, signed).await?;
            tx.commit().await?;
            shared.wake_signals.gateway.notify_one();
        }
        self.last_plans.insert(agent.id.clone(), LastPlan { inputs, key, content_hash });
        Ok(())
    }
}
