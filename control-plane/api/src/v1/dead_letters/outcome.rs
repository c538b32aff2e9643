//! Waits for the first attempt of resent notifications, so that a response shows what happened.

use crate::limits::{MAX_RESEND_WARNINGS, RESEND_POLL_INTERVAL, RESEND_WAIT_TIMEOUT};
use crate::{Api, Problem};
use hyperverge_control_core::ids::{DeliveryId, OrganisationId};
use hyperverge_control_core::notification::DeliveryState;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::deliveries::{self, Delivery};
use std::collections::BTreeSet;

/// Wakes the notifier, and returns the deliveries after their first attempts or a timeout.
pub(super) async fn wait_for_attempts(
    api: &Api,
    organisation: OrganisationId,
    ids: &[DeliveryId],
) -> Result<Vec<Delivery>, Problem> {
    api.shared.wake_signals.delivery.notify_one();
    let load = async || {
        deliveries::get_many(&mut api.shared.store.read().await?, organisation, ids.to_vec()).await
    };
    for _ in 0..RESEND_WAIT_TIMEOUT.as_millis() / RESEND_POLL_INTERVAL.as_millis() {
        if !load().await?.iter().any(is_waiting) {
            break;
        }
        tokio::time::sleep(RESEND_POLL_INTERVAL).await;
    }
    Ok(load().await?)
}

/// Resending clears `last_error`, so any error comes from a new attempt.
fn is_waiting(delivery: &Delivery) -> bool {
    delivery.state == DeliveryState::Pending && delivery.last_error.is_none()
}

/// Describes why notifications haven't been delivered, once for each channel and cause.
pub(super) fn list_warnings(resent: &[Delivery], channels: &[Channel]) -> Vec<String> {
    let describe = |delivery: &Delivery| {
        let name = &channels.iter().find(|channel| channel.id == delivery.channel_id)?.name;
        let outcome = match (delivery.state, &delivery.last_error) {
            (DeliveryState::Pending, None) => "is still queued".to_owned(),
            (DeliveryState::Pending, Some(error)) => {
                format!("failed, and will be retried: {error}")
            }
            (DeliveryState::Dead, Some(error)) => format!("failed again: {error}"),
            _ => return None,
        };
        Some(format!("Delivery to {name} {outcome}"))
    };
    let warnings: BTreeSet<String> = resent.iter().filter_map(describe).collect();
    warnings.into_iter().take(MAX_RESEND_WARNINGS).collect()
}
