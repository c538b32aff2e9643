//! Runs the daily check of people at the sign-in provider.

use super::reconcile;
use hyperverge_control_services::auth::oidc::daily;
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

const PERIOD: Duration = Duration::from_secs(60);

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let nobody = Notify::new();
    reconcile("provider", &shared, &nobody, PERIOD, stop.clone(), || daily::round(&shared, &stop))
        .await;
}
