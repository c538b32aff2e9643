//! Connects to the public URL and the SMTP server, for the readiness checklist.

use super::http::fetch;
use super::sender::Senders;
use crate::limits::READINESS_PROBE_TIMEOUT;
use crate::shared::Shared;
use anyhow::{Context, Result, ensure};
use http::StatusCode;
use hyperverge_control_core::ids::OrganisationId;

/// Requests the health endpoint through the public URL, verifying its certificate.
pub async fn probe_public_url(shared: &Shared, public_url: &str) -> Result<()> {
    let request = http::Request::get(format!("{}/health", public_url.trim_end_matches('/')));
    let response =
        tokio::time::timeout(READINESS_PROBE_TIMEOUT, fetch(shared, request.body(Vec::new())?));
    let response = response.await.context("timed out waiting for a response")??;

    // A proxy that requires users to sign in first doesn't forward this request.
    let status = response.status();
    let requires_sign_in = status.is_redirection()
        || matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN);
    let is_control_plane = String::from_utf8_lossy(response.body()).contains(r#""version":"#);
    ensure!(
        requires_sign_in || is_control_plane,
        "/health returned HTTP {status}, which isn't the control plane's response"
    );
    Ok(())
}

/// Signs in to the organisation's SMTP server and offers the sender address, without sending email.
pub async fn probe_smtp_server(shared: &Shared, organisation: OrganisationId) -> Result<()> {
    let senders = Senders::new(&shared.settings(), shared.roots())?;
    let sender = senders.mailer().load_sender(&shared.store, &shared.keys, organisation).await?;
    let result = tokio::time::timeout(READINESS_PROBE_TIMEOUT, Box::pin(sender.probe())).await;
    result.context("timed out waiting for a response")?
}
