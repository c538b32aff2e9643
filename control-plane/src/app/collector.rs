//! Starts and stops OpenTelemetry span export, and sends export requests to the collector.
//!
//! Like other outgoing requests, these honour `[egress] proxy` and `[tls] ca_file`.

use crate::limits::SPAN_EXPORT_INTERVAL;
use bytes::Bytes;
use http::{Request, Response};
use hyperverge_control_services::fault_log::FaultLog;
use hyperverge_control_services::notify;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_services::spans::{Exporter, export_timeout};
use opentelemetry_http::{HttpClient, HttpError};
use std::sync::{Arc, Weak};
use std::sync::{Mutex, PoisonError};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

/// Starts the exporter if the environment configures one. An invalid variable isn't fatal, because
/// the platform may have set it for every process.
pub(super) fn start(shared: &Arc<Shared>) {
    let runtime = Handle::current();
    let message = "failed to export spans to the OpenTelemetry collector";
    let faults = Mutex::new(FaultLog::new("spans", message));
    let client = CollectorClient { shared: Arc::downgrade(shared), runtime, faults };
    match Exporter::from_environment(client, shared.instance_id) {
        Ok(Some(exporter)) => {
            shared.span_exporter.get_or_init(|| exporter);
            info!("exporting spans over OTLP");
        }
        Ok(None) => {}
        Err(error) => error!(%error, "span export is disabled"),
    }
}

/// Runs `ingest_task` while periodically exporting spans for stored checks, with a final export
/// after the task finishes.
pub(super) async fn run_with_span_export(
    shared: Arc<Shared>,
    ingest_task: impl Future<Output = ()>,
) {
    let Some(exporter) = shared.span_exporter.get() else { return ingest_task.await };

    let ingest_done = CancellationToken::new();
    let export_loop = async {
        while ingest_done
            .run_until_cancelled(tokio::time::sleep(SPAN_EXPORT_INTERVAL))
            .await
            .is_some()
        {
            exporter.export_checks(&shared.store).await;
        }
        exporter.export_checks(&shared.store).await;
    };
    let ingest = async {
        ingest_task.await;
        ingest_done.cancel();
    };
    tokio::join!(ingest, export_loop);
}

/// Flushes the remaining spans, giving up if the collector is too slow.
pub(super) async fn stop(shared: Arc<Shared>) {
    tokio::task::spawn_blocking(move || shared.span_exporter.get().map(Exporter::shut_down))
        .await
        .ok();
}

#[derive(Debug)]
struct CollectorClient {
    shared: Weak<Shared>,
    /// Runtime on which to send requests, because the SDK calls this client from its own thread.
    runtime: Handle,
    faults: Mutex<FaultLog>,
}

#[async_trait::async_trait]
impl HttpClient for CollectorClient {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let shared = self.shared.upgrade().ok_or("the control plane is shutting down")?;
        let result = self.runtime.spawn(send(shared, request)).await?;
        let mut faults = self.faults.lock().unwrap_or_else(PoisonError::into_inner);
        match &result {
            Ok(response) if response.status().is_success() => faults.record_success(),
            Ok(response) => faults.record_failure(&format!("returned HTTP {}", response.status())),
            Err(error) => faults.record_failure(&error.to_string()),
        }
        result
    }
}

async fn send(shared: Arc<Shared>, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
    let response_future = notify::fetch(&shared, request.map(Vec::from));
    let result = tokio::time::timeout(export_timeout(), response_future).await;
    Ok(result.map_err(|_| "request timed out")??.map(Bytes::from))
}
