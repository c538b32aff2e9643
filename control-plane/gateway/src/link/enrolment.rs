//! Enrols agents with a token, up to the token's usage limit.
//!
//! A single transaction locks the token, inserts the agent and its batch sequence counters, and
//! records the use. A repeated request with the same key gets the same response, however much later
//! it arrives, because the agent can't know whether its first attempt was received.

use super::{agent_keys, refusal};
use crate::limits::MAX_TRANSACTION_ATTEMPTS;
use ed25519_dalek::VerifyingKey;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::agents::{self, Agent, NewAgent};
use hyperverge_control_store::tokens::{self, LockedToken};
use hyperverge_control_store::{Store, StoreError, Tx, regions};
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::token;
use hyperverge_protocol::wire::{EnrollRequest, Refusal, RefusalCode};

/// The result of an enrolment request.
#[derive(Debug)]
pub(super) enum EnrolmentOutcome {
    Enrolled {
        agent_id: String,
        region: String,
        /// False if the agent was already enrolled.
        is_new: bool,
    },
    Rejected(Refusal),
}

/// Enrols the agent that owns `key` using the token in `request`. The request must already be
/// validated.
pub(super) async fn enroll(
    store: &Store,
    key: &VerifyingKey,
    request: &EnrollRequest,
) -> Result<EnrolmentOutcome, StoreError> {
    let mut attempt = 1;
    loop {
        match try_enroll(store, key, request).await {
            // A conflict means that the same key enrolled concurrently with a different token.
            Err(StoreError::Conflict | StoreError::Busy(_))
                if attempt < MAX_TRANSACTION_ATTEMPTS =>
            {
                attempt += 1;
            }
            other => return other,
        }
    }
}

async fn try_enroll(
    store: &Store,
    key: &VerifyingKey,
    request: &EnrollRequest,
) -> Result<EnrolmentOutcome, StoreError> {
    let key_id = Fingerprint::from_key(key).to_string();
    let mut tx = store.begin().await?;
    let hash = token::secret_hash(&request.token_secret);
    let Some(token) = tokens::lock_by_secret(&mut tx, hash.to_vec()).await? else {
        return Ok(reject(
            RefusalCode::TokenUnknown,
            "enrolment token is not valid for this control plane",
        ));
    };

    let existing_agent = agents::find_by_key(&mut tx, &key_id).await?;
    let agent_id = existing_agent.as_ref().map_or(key_id, |agent| agent.id.clone());
    let now = tx.now().await?;
    let key_rejection =
        existing_agent.as_ref().and_then(|agent| agent_keys::rejection_for_key(agent, key));
    if let Some(rejection) =
        key_rejection.or_else(|| rejection_for_token(&token, existing_agent.as_ref(), now))
    {
        return Ok(EnrolmentOutcome::Rejected(rejection));
    }

    let is_new = existing_agent.is_none();
    if is_new {
        insert_agent(&mut tx, &token, &agent_id, key, request, now).await?;
    }
    if !has_used_token(&token, existing_agent.as_ref()) {
        tokens::record_use(&mut tx, &token, &agent_id, now).await?;
    }
    agents::set_trusted_keys(&mut tx, &agent_id, &token.trusted_keys).await?;

    let region = regions::get(&mut tx, token.organisation, token.region_id).await?;
    tx.commit().await?;
    let region = region.map(|region| region.name).unwrap_or_default();
    Ok(EnrolmentOutcome::Enrolled { agent_id, region, is_new })
}

fn has_used_token(token: &LockedToken, existing_agent: Option<&Agent>) -> bool {
    existing_agent.is_some_and(|agent| {
        agent.token_id == Some(token.id) || token.used_by.as_ref() == Some(&agent.id)
    })
}

/// Returns a rejection if the token can't be used to enrol this agent.
fn rejection_for_token(
    token: &LockedToken,
    existing_agent: Option<&Agent>,
    now: Timestamp,
) -> Option<Refusal> {
    if has_used_token(token, existing_agent) {
        return None;
    }

    if token.used >= token.uses {
        let message = match token.uses {
            1 => "enrolment token has already been used by another agent".to_owned(),
            uses => format!("enrolment token has reached its limit of {uses} agents"),
        };
        return Some(refusal::fatal(RefusalCode::TokenUsed, message));
    }
    if token.expires_at <= now {
        return Some(refusal::fatal(
            RefusalCode::TokenExpired,
            "enrolment token has expired or was revoked",
        ));
    }

    let conflicting_agent = existing_agent.filter(|agent| {
        agent.organisation_id != token.organisation || agent.region_id != token.region_id
    })?;
    let location = if conflicting_agent.organisation_id == token.organisation {
        format!("in region {}", conflicting_agent.region)
    } else {
        "in another organisation".to_owned()
    };
    let message =
        format!("this agent is already enrolled {location}; to move it, enrol it with a new key");
    Some(refusal::fatal(RefusalCode::TokenUsed, message))
}

async fn insert_agent(
    tx: &mut Tx,
    token: &LockedToken,
    agent_id: &str,
    key: &VerifyingKey,
    request: &EnrollRequest,
    now: Timestamp,
) -> Result<(), StoreError> {
    let agent = NewAgent {
        organisation_id: token.organisation,
        id: agent_id,
        public_key: key.as_bytes(),
        region_id: token.region_id,
        host_name: &request.host_name,
        version: &request.version,
    };
    agents::enroll(tx, &agent, now).await
}

fn reject(code: RefusalCode, message: &str) -> EnrolmentOutcome {
    EnrolmentOutcome::Rejected(refusal::fatal(code, message))
}
