//! Requests traceroutes for incidents, and signs all traceroute requests.
//!
//! Nothing blocks on this task: a notification includes a traceroute only if it has already
//! finished.

mod incidents;

use super::confirmations::{ConfirmationError, load_signing_keys};
use crate::limits::{
    MAX_TRACE_CANDIDATES, TRACE_BATCH_SIZE, TRACE_RECHECK_INTERVAL, TRACE_REQUEST_TIMEOUT,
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
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        Ok(run_once(&context.shared, &mut self.0).await?.into())
    }
}

/// Requests any traceroutes that incidents are missing, and signs pending requests.
pub async fn run_once(
    shared: &Shared,
    last_examined: &mut LastExamined,
) -> Result<(), ConfirmationError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let failing_monitors = traces::list_failing_monitors(&mut tx, MAX_TRACE_CANDIDATES).await?;
    let has_unsigned_requests = !traces::list_unsigned(&mut tx, now).await?.is_empty();
    drop(tx);

    last_examined.retain(|_, examined_at| now - *examined_at < TRACE_RECHECK_INTERVAL);
    let mut monitors_by_organisation: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let unexamined_monitors =
        failing_monitors.into_iter().filter(|monitor| !last_examined.contains_key(monitor));
    for monitor in unexamined_monitors.take(TRACE_BATCH_SIZE) {
        monitors_by_organisation.entry(monitor.organisation_id).or_default().push(monitor);
    }
    if monitors_by_organisation.is_empty() && !has_unsigned_requests {
        return Ok(());
    }

    for (organisation_id, monitors) in monitors_by_organisation {
        let ids = monitors.iter().map(|monitor| monitor.monitor_id).collect();
        incidents::request_missing_traces(&shared.store, organisation_id, ids).await?;
        last_examined.extend(monitors.into_iter().map(|monitor| (monitor, now)));
    }
    sign_trace_requests(shared).await
}

async fn sign_trace_requests(shared: &Shared) -> Result<(), ConfirmationError> {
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
    let expires_at = tx.now().await? + TRACE_REQUEST_TIMEOUT;
    for order in &orders {
        let message = TraceOrder {
            agent_id: Bytes::copy_from_slice(order.agent_id.parse::<Fingerprint>()?.as_bytes()),
            trace_id: Bytes::copy_from_slice(order.id.as_bytes()),
            address: order.address.clone(),
            expires_ms: expires_at.as_millis(),
        };
        let key = &signing_keys[&order.agent_id];
        let signed_envelope =
            envelope::seal(Purpose::TraceOrder, message.encode_to_vec().into(), key);
        traces::store_envelope(&mut tx, order, &signed_envelope.encode_to_vec(), expires_at)
            .await?;
    }
    tx.commit().await?;
    shared.wake_signals.gateway.notify_one();
    Ok(())
}
