//! Requests traceroutes for incidents, and signs all traceroute requests.
//!
//! Nothing blocks on this task: a notification includes a traceroute only if it has already
//! finished.

mod incidents;

use super::confirmations::{ConfirmationError, load_signing_keys};
use crate::limits::{
    MAX_TRACE_CANDIDATES, TRACE_BATCH_SIZE, TRACE_ORDER_TIMEOUT, TRACE_RECHECK_INTERVAL,
};
use crate::task::{TaskContext, TaskResult, Worker};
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
pub type LastExamined = BTreeMap<FailingMonitor, Timestamp>;

/// The traceroute task and its cache of examined monitors.
#[derive(Debug, Default)]
pub(crate) struct Tracer(LastExamined);

#[async_trait]
impl Worker for Tracer {
    async fn run_once(&mut self, process: &TaskContext) -> TaskResult {
        Ok(run_once(&process.shared, &mut self.0).await?.into())
    }
}

/// Requests any traceroutes that incidents are missing, and signs pending requests.
pub async fn run_once(
    shared: &Shared,
    last_examined: &mut LastExamined,
) -> Result<(), ConfirmationError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let failing = traces::list_failing_monitors(&mut tx, MAX_TRACE_CANDIDATES).await?;
    drop(tx);

    last_examined.retain(|_, examined_at| now - *examined_at < TRACE_RECHECK_INTERVAL);
    let mut due: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let unexamined = failing.into_iter().filter(|monitor| !last_examined.contains_key(monitor));
    for monitor in unexamined.take(TRACE_BATCH_SIZE) {
        due.entry(monitor.organisation_id).or_default().push(monitor);
    }

    for (organisation_id, monitors) in due {
        let ids = monitors.iter().map(|monitor| monitor.monitor_id).collect();
        incidents::request_missing_traces(&shared.store, organisation_id, ids).await?;
        last_examined.extend(monitors.into_iter().map(|monitor| (monitor, now)));
    }
    sign_orders(shared).await
}

async fn sign_orders(shared: &Shared) -> Result<(), ConfirmationError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let orders = traces::list_unsigned(&mut tx, now).await?;
    if orders.is_empty() {
        return Ok(());
    }
    let signing_keys =
        load_signing_keys(shared, &mut tx, orders.iter().map(|order| &order.agent_id)).await?;
    drop(tx);

    let mut tx = shared.store.begin().await?;
    let expires_ms = tx.now().await? + TRACE_ORDER_TIMEOUT;
    for order in &orders {
        let message = TraceOrder {
            agent_id: Bytes::copy_from_slice(order.agent_id.parse::<Fingerprint>()?.as_bytes()),
            trace_id: Bytes::copy_from_slice(order.id.as_bytes()),
            address: order.address.clone(),
            expires_ms: expires_ms.as_millis(),
        };
        let key = &signing_keys[&order.agent_id];
        let signed = envelope::seal(Purpose::TraceOrder, message.encode_to_vec().into(), key);
        traces::store_envelope(&mut tx, order, &signed.encode_to_vec(), expires_ms).await?;
    }
    tx.commit().await?;
    shared.wake.gateway.notify_one();
    Ok(())
}
