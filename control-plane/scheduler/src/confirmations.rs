//! Signs requests for confirmation checks, and closes requests that have expired.
//!
//! Failures should be confirmed within seconds, so a signal triggers this task immediately. The
//! timer picks up requests that were held or that other processes created. No lease is needed,
//! because two schedulers signing the same request produce identical results.

use crate::limits::{CONFIRMATION_EXPIRY_BATCH_SIZE, CONFIRMATION_SIGNING_BATCH_SIZE};
use bytes::Bytes;
use ed25519_dalek::SigningKey;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::confirmations::{self, UnsignedOrder};
use hyperverge_control_store::{StoreError, Tx, agents};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::identity::{Fingerprint, IdentityError};
use hyperverge_protocol::wire::BurstOrder;
use prost::Message;
use std::collections::{BTreeMap, BTreeSet};

/// An error from signing or expiring the check requests sent to agents.
#[derive(Debug, thiserror::Error)]
pub enum ConfirmationError {
    #[error("a database operation failed")]
    Store(#[from] StoreError),
    #[error("the assignment signing key is not configured on this control plane")]
    NoKey,
    #[error("an agent ID is not a valid key fingerprint")]
    AgentId(#[from] IdentityError),
}

/// Signs the confirmation check requests whose turn has come, and closes expired requests.
pub async fn run_once(shared: &Shared) -> Result<(), ConfirmationError> {
    crate::pacing::release_orders(shared).await?;

    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let orders =
        confirmations::list_unsigned(&mut tx, now, CONFIRMATION_SIGNING_BATCH_SIZE).await?;
    let has_expired = confirmations::any_expired(&mut tx, now).await?;
    let signing_keys =
        load_signing_keys(shared, &mut tx, orders.iter().map(|order| &order.agent_id)).await?;
    drop(tx);
    if orders.is_empty() && !has_expired {
        return Ok(());
    }

    let mut tx = shared.store.begin().await?;
    let mut signed_count = 0;
    for order in &orders {
        let envelope = sign(order, &signing_keys[&order.agent_id])?;
        signed_count += u64::from(confirmations::store_envelope(&mut tx, order, &envelope).await?);
    }
    let expired_count =
        confirmations::close_expired(&mut tx, now, CONFIRMATION_EXPIRY_BATCH_SIZE).await?;
    tx.commit().await?;

    shared.metrics.confirmation_orders_signed_total.inc_by(signed_count);
    if signed_count > 0 {
        shared.wake_signals.gateway.notify_one();
    }
    if expired_count > 0 {
        shared.wake_signals.correlator.notify_one();
    }
    if orders.len() as i64 >= CONFIRMATION_SIGNING_BATCH_SIZE {
        shared.wake_signals.confirmations.notify_one();
    }
    Ok(())
}

/// Returns the key with which to sign requests for each agent, keyed by agent ID.
pub(super) async fn load_signing_keys(
    shared: &Shared,
    tx: &mut Tx,
    agent_ids: impl Iterator<Item = &String>,
) -> Result<BTreeMap<String, SigningKey>, ConfirmationError> {
    let ids: BTreeSet<String> = agent_ids.cloned().collect();
    let mut trusted_keys = agents::trusted_keys(tx, ids.iter().cloned().collect()).await?;
    let key_for_agent = |id: String| {
        let key = shared.keys.assignment_key(&trusted_keys.remove(&id).unwrap_or_default());
        Ok((id, key.ok_or(ConfirmationError::NoKey)?))
    };
    ids.into_iter().map(key_for_agent).collect()
}

/// Signs a confirmation check request and returns the encoded envelope.
fn sign(order: &UnsignedOrder, key: &SigningKey) -> Result<Vec<u8>, IdentityError> {
    let agent: Fingerprint = order.agent_id.parse()?;
    let message = BurstOrder {
        agent_id: Bytes::copy_from_slice(agent.as_bytes()),
        burst_id: Bytes::copy_from_slice(order.burst_id.as_bytes()),
        monitor_id: Bytes::copy_from_slice(order.monitor_id.as_bytes()),
        revision: order.revision.unsigned_abs(),
        failures: order.failures,
        asked_ms: order.asked_at.as_millis(),
        expires_ms: order.expires_at.as_millis(),
    };
    let payload = message.encode_to_vec().into();
    Ok(envelope::seal(Purpose::BurstOrder, payload, key).encode_to_vec())
}
