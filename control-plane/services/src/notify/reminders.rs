//! Periodically resends open incidents to receivers whose alerts expire unless they are refreshed.

use super::config::DecryptedChannel;
use super::http;
use super::sender::{SendProgress, Senders};
use crate::fault_log::FaultLog;
use crate::shared::Shared;
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::AttemptResult;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::{StoreError, channels, deliveries, organisations};
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;
use tracing::warn;

const REFRESH_INTERVAL: Duration = Duration::from_secs(60);
/// Delay before the next refresh after a database error, because alerts may be about to expire.
const RETRY_DELAY: Duration = Duration::from_secs(5);
/// Incidents resolved within this period are also resent, in case the first resolution message was
/// lost.
const RESOLVED_RESEND_WINDOW: TimeDelta = TimeDelta::from_mins(5);
/// Timeout for the request to each receiver.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// Refreshes alerts until `stop` is cancelled. Multiple processes may send the same refresh.
///
/// The first refresh is sent at startup, because alerts keep ageing while no process is running.
pub(super) async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let mut faults = FaultLog::new("alertmanager", "cannot refresh Alertmanager alerts");
    let mut delay = Duration::ZERO;
    while stop.run_until_cancelled(tokio::time::sleep(delay)).await.is_some() {
        let result = refresh_expiring_alerts(&shared).await;
        faults.record(&result);
        delay = if result.is_ok() { REFRESH_INTERVAL } else { RETRY_DELAY };
    }
}

/// Sends one refresh request to each channel whose alerts expire.
pub async fn refresh_expiring_alerts(shared: &Shared) -> Result<(), StoreError> {
    let mut requests = Vec::new();
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    for organisation in organisations::list_ids(&mut tx).await? {
        for channel in channels::list_all(&mut tx, organisation).await? {
            if !channel.kind().info().alerts_expire || channel.disabled_reason.is_some() {
                continue;
            }
            let since = now.saturating_sub(RESOLVED_RESEND_WINDOW);
            let references =
                deliveries::list_provider_references(&mut tx, organisation, channel.id, since)
                    .await?;
            let Ok(decrypted) = DecryptedChannel::decrypt(&shared.keys, &channel, now) else {
                continue;
            };
            if let Some(request) = decrypted.config.refresh_request(references, now) {
                requests.push((channel.name, decrypted, request));
            }
        }
    }
    drop(tx);

    if requests.is_empty() {
        return Ok(());
    }
    let senders = match Senders::new(&shared.settings(), shared.roots()) {
        Ok(senders) => senders,
        Err(error) => {
            warn!(%error, "cannot refresh Alertmanager alerts");
            return Ok(());
        }
    };

    let send_futures = requests.into_iter().map(|(name, channel, request)| {
        let connector = senders.connector();
        async move {
            let progress = SendProgress::default();
            let post = http::send(connector, &channel, clock::new_id(), request, &progress);
            match tokio::time::timeout(REQUEST_TIMEOUT, post).await {
                Ok(AttemptResult::Accepted) => {}
                Ok(result) => {
                    warn!(channel = name, ?result, "cannot refresh a channel's alerts");
                }
                Err(_) => warn!(channel = name, "refreshing a channel's alerts timed out"),
            }
        }
    });
    futures_util::future::join_all(send_futures).await;
    Ok(())
}
