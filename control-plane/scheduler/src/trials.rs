//! Signs the requests that ask agents to test an unsaved monitor.
//!
//! A user is waiting for the results, so a signal triggers this task immediately. The timer picks
//! up requests created by other processes.

use super::confirmations::{ConfirmationError, load_signing_keys};
use crate::limits::TRIAL_SIGNING_BATCH_SIZE;
use bytes::Bytes;
use ed25519_dalek::SigningKey;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::trials::{self, UnsignedTrial};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::identity::{Fingerprint, IdentityError};
use hyperverge_protocol::monitor::{sends_traceparent, to_agent_json};
use hyperverge_protocol::wire::TrialOrder;
use prost::Message;

/// Signs all pending test run requests.
pub async fn run_once(shared: &Shared) -> Result<(), ConfirmationError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let orders =
        trials::list_unsigned(&mut tx, &shared.keys, now, TRIAL_SIGNING_BATCH_SIZE).await?;
    let signing_keys =
        load_signing_keys(shared, &mut tx, orders.iter().map(|order| &order.agent_id)).await?;
    drop(tx);
    if orders.is_empty() {
        return Ok(());
    }

    let mut tx = shared.store.begin().await?;
    for order in &orders {
        let envelope = sign(order, &signing_keys[&order.agent_id])?;
        trials::store_envelope(&mut tx, &shared.keys, order, &envelope).await?;
    }
    tx.commit().await?;
    shared.wake_signals.gateway.notify_one();
    Ok(())
}

/// Signs a test run request and returns the encoded envelope.
fn sign(order: &UnsignedTrial, key: &SigningKey) -> Result<Vec<u8>, IdentityError> {
    let agent: Fingerprint = order.agent_id.parse()?;
    let spec = String::from_utf8_lossy(&order.spec_json);
    let message = TrialOrder {
        agent_id: Bytes::copy_from_slice(agent.as_bytes()),
        trial_id: Bytes::copy_from_slice(order.id.as_bytes()),
        region: order.region.clone(),
        spec_json: to_agent_json(spec.to_string()).into(),
        traceparent: sends_traceparent(&spec),
        expires_ms: order.expires_at.as_millis(),
        preview: order.wants_preview,
    };
    let payload = message.encode_to_vec().into();
    Ok(envelope::seal(Purpose::TrialOrder, payload, key).encode_to_vec())
}
