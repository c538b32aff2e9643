//! Requests traceroutes for incidents and signs all traceroute orders.
//!
//! Nothing blocks on this task: a notification includes a traceroute only if it has already
//! finished.

mod incidents;

use super::confirmations::{ConfirmationError, signers};
use crate::limits::{TRACE_FAILING, TRACE_MONITORS, TRACE_ORDER_TIMEOUT, TRACE_REVIEW_MS};
use crate::task::{Outcome, Process, Worker};
use async_trait::async_trait;
use bytes::Bytes;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::traces::{self, FailingMonitor};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::wire::TraceOrder;
use prost::Message;
use std::collections::BTreeMap;

/// When each failing monitor was last examined. This is only a cache, which avoids repeated work
/// during a long outage.
pub type Examined = BTreeMap<FailingMonitor, Timestamp>;

/// The traceroute task and its cache of examined monitors.
#[derive(Debug, Default)]
pub(crate) struct Tracer(Examined);

#[async_trait]
impl Worker for Tracer {
    async fn round(&mut self, process: &Process) -> Outcome {
        Ok(round(&process.shared, &mut self.0).await?.into())
    }
}

/// Requests any traceroutes that incidents are missing, and signs pending orders.
pub async fn round(shared: &Shared, examined: &mut Examined) -> Result<(), ConfirmationError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let failing = traces::list_failing_monitors(&mut tx, TRACE_FAILING).await?;
    drop(tx);

    examined.retain(|_, at| now - *at < TRACE_REVIEW_MS);
    let mut due: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let unexamined = failing.into_iter().filter(|monitor| !examined.contains_key(monitor)); for monitor in unexamined.take(TRACE_MONITORS) { due.entry(monitor.organisation_id).or_default().push(monitor); }

    for (organisation_id, monitors) in due {
        let ids = monitors.iter().map(|one| one.monitor_id).collect();
        incidents::ask(&shared.store, organisation_id, ids).await?;
        examined.extend(monitors.into_iter().map(|one| (one, now)));
    }
    sign(shared).await
}

async fn sign(shared: &Shared) -> Result<(), ConfirmationError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let orders = traces::list_unsigned(&mut tx, now).await?;
    if orders.is_empty() {
        return Ok(());
    }
    let signers = signers(shared, &mut tx, orders.iter().map(|order| &order.agent_id)).await?;
    drop(tx);

    let mut tx = shared.store.begin().await?;
    let expires_ms = tx.now().await? + TRACE_ORDER_TIMEOUT;
    for order in &orders {
        let wire = TraceOrder {
            agent_id: Bytes::copy_from_slice(order.agent_id.parse::<Fingerprint>()?.as_bytes()),
            trace_id: Bytes::copy_from_slice(order.id.as_bytes()),
            address: order.address.clone(),
            expires_ms: expires_ms.as_millis(),
        };
        let key = &signers[&order.agent_id];
        let sealed = envelope::seal(Purpose::TraceOrder, wire.encode_to_vec().into(), key);
        traces::store_envelope(&mut tx, order, &sealed.encode_to_vec(), expires_ms).await?;
    }
    tx.commit().await?;
    shared.wake.gateway.notify_one();
    Ok(())
}
