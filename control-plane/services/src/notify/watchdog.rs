//! A dead man's switch: pings an external service, which raises an alert when the pings stop.
//!
//! `[watchdog] url` is pinged once a minute as long as the alerting pipeline is healthy: the
//! database accepts writes, results arrive, and notifications are planned and delivered. Every
//! process that delivers notifications sends pings.

use super::connect::Connector;
use super::http;
use super::sender::NotifyError;
use crate::shared::Shared;
use hyperverge_control_base::clock;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::watchdog::{PipelineHealth, stall_reason};
use hyperverge_control_store::{StoreError, pulse};
use hyperverge_logging::warn;
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;

const PERIOD: Duration = Duration::from_secs(60);
/// Delay before the first health check, which gives background tasks time to start.
const START: Duration = Duration::from_secs(3);
/// Delay before retrying after a ping failed or was skipped.
const AGAIN: Duration = Duration::from_secs(15);
const CALL: Duration = Duration::from_secs(20);

/// Pings the watchdog periodically until `stop` is cancelled.
pub(super) async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let mut pause = START;
    while stop.run_until_cancelled(tokio::time::sleep(pause)).await.is_some() {
        pause = match beat(&shared).await {
            Ok(()) => PERIOD,
            Err(why) => {
                warn!(why, "the watchdog was not called");
                AGAIN
            }
        };
    }
}

async fn beat(shared: &Shared) -> Result<(), String> {
    let settings = shared.settings();
    let url = settings.watchdog.url.expose();
    if url.is_empty() {
        return Ok(());
    }

    let pulse = read(shared).await.map_err(|error| format!("the database: {error}"))?;
    if let Some(why) = stall_reason(&pulse) {
        return Err(why.to_owned());
    }

    // The operator configured this URL, so its address is exempt from the egress rules.
    let connector =
        Connector::new(Vec::new(), &settings.egress, shared.roots()).map_err(NotifyError::Tls);
    let connector = connector.map_err(|error| error.to_string())?.for_operators_server();
    match tokio::time::timeout(CALL, http::get(&connector, url)).await {
        Ok(Ok(status)) if status.is_success() => Ok(()),
        Ok(Ok(status)) => Err(format!("it answered {status}")),
        Ok(Err(why)) => Err(why),
        Err(_) => Err(format!("no answer within {} s", CALL.as_secs())),
    }
}

async fn read(shared: &Shared) -> Result<PipelineHealth, StoreError> {
    let mut tx = shared.store.begin().await?;
    let now = tx.now().await?;
    let pulse = pulse::load(&mut tx, now).await?;
    tx.commit().await?;

    let last = &shared.metrics.task_last_success_timestamp_seconds;
    let sent_at = last.with_label_values(&["delivery"]).get() * 1_000.0;
    Ok(PipelineHealth { outbox_age: clock::wall() - Timestamp::from_millis(sent_at as i64), ..pulse })
}
