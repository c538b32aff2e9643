//! A dead man's switch: pings an external service, which raises an alert when the pings stop.
//!
//! `[watchdog] url` is pinged once a minute as long as the alerting pipeline is healthy: the
//! database accepts writes, results arrive, and notifications are planned and delivered. Every
//! process that delivers notifications sends pings.

use super::connect::Connector;
use super::http;
use super::sender::NotifyError;
use crate::fault_log::FaultLog;
use crate::shared::Shared;
use hyperverge_control_base::clock;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::watchdog::{PipelineHealth, stall_reason};
use hyperverge_control_store::{StoreError, pipeline_health, readiness};
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;
use tracing::warn;

const PING_INTERVAL: Duration = Duration::from_secs(60);
/// Delay before the first health check, which gives background tasks time to start.
const STARTUP_DELAY: Duration = Duration::from_secs(3);
/// Delay before retrying after a ping failed or was skipped.
const RETRY_DELAY: Duration = Duration::from_secs(15);
const PING_TIMEOUT: Duration = Duration::from_secs(20);

/// Pings the watchdog periodically until `stop` is cancelled.
pub(super) async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let mut faults = FaultLog::new("watchdog", "watchdog ping was not delivered");
    let mut delay = STARTUP_DELAY;
    while stop.run_until_cancelled(tokio::time::sleep(delay)).await.is_some() {
        delay = match ping_if_healthy(&shared).await {
            Ok(()) => {
                faults.record_success();
                PING_INTERVAL
            }
            Err(reason) => {
                faults.record_failure(&reason);
                RETRY_DELAY
            }
        };
    }
}

async fn ping_if_healthy(shared: &Shared) -> Result<(), String> {
    let settings = shared.settings();
    let url = settings.watchdog.url.expose();
    if url.is_empty() {
        return Ok(());
    }

    let health =
        load_pipeline_health(shared).await.map_err(|error| format!("database error: {error}"))?;
    if let Some(reason) = stall_reason(&health) {
        return Err(reason.to_owned());
    }

    // The operator configured this URL, so its address is exempt from the egress rules.
    let connector =
        Connector::new(Vec::new(), &settings.egress, shared.roots()).map_err(NotifyError::Tls);
    let connector = connector.map_err(|error| error.to_string())?.for_operator();
    match tokio::time::timeout(PING_TIMEOUT, http::get(&connector, url)).await {
        Ok(Ok(status)) if status.is_success() => {
            if let Err(error) = record_ping(shared, url).await {
                warn!(%error, "cannot record the watchdog ping for the readiness checklist");
            }
            Ok(())
        }
        Ok(Ok(status)) => Err(format!("the watchdog returned HTTP {status}")),
        Ok(Err(error)) => Err(error),
        Err(_) => Err(format!("no response within {}s", PING_TIMEOUT.as_secs())),
    }
}

async fn record_ping(shared: &Shared, url: &str) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    readiness::record_watchdog_ping(&mut tx, &shared.keys, url).await?;
    tx.commit().await
}

async fn load_pipeline_health(shared: &Shared) -> Result<PipelineHealth, StoreError> {
    let mut tx = shared.store.begin().await?;
    let now = tx.now().await?;
    let health = pipeline_health::load(&mut tx, now).await?;
    tx.commit().await?;

    let last_success = &shared.metrics.task_last_success_timestamp_seconds;
    let last_success_ms = last_success.with_label_values(&["delivery"]).get() * 1_000.0;
    Ok(PipelineHealth {
        // An idle scheduler lets its lease expire.
        has_scheduler: health.has_scheduler || shared.idle.is_idle(),
        outbox_age: clock::wall() - Timestamp::from_millis(last_success_ms as i64),
        ..health
    })
}
