//! Requests ACME Renewal Information (ARI, RFC 9773), with which a CA announces that a certificate
//! must be replaced early, for example because it is being revoked.

use super::storage::IssuedCertificate;
use anyhow::{Context, ensure};
use http::header::RETRY_AFTER;
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_base::clock;
use hyperverge_control_core::hosting::RenewalInfo;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::notify;
use hyperverge_control_services::shared::Shared;
use rand::RngExt;
use serde_json::Value;

pub(super) async fn fetch(
    shared: &Shared,
    certificate: Option<&IssuedCertificate>,
) -> anyhow::Result<RenewalInfo> {
    let id = certificate.and_then(IssuedCertificate::id).context("no certificate identifier")?;
    let directory = get_json(shared, &shared.settings().acme.directory_url).await?.into_body();
    let base_url = directory["renewalInfo"].as_str().context("the CA does not support ARI")?;
    let response = get_json(shared, &format!("{}/{id}", base_url.trim_end_matches('/'))).await?;

    let window = &response.body()["suggestedWindow"];
    let ApiTimestamp(start) = serde_json::from_value(window["start"].clone())?;
    let ApiTimestamp(end) = serde_json::from_value(window["end"].clone())?;
    ensure!(start < end, "the suggested window is empty");

    let retry_after = response.headers().get(RETRY_AFTER);
    let seconds = retry_after.and_then(|value| value.to_str().ok()?.parse::<u32>().ok());
    Ok(RenewalInfo {
        renew_at: Timestamp::from_millis(clock::rng().random_range(start..end)),
        retry_after: seconds.map(|seconds| TimeDelta::from_secs(seconds.into())),
    })
}

async fn get_json(shared: &Shared, url: &str) -> anyhow::Result<http::Response<Value>> {
    let request = http::Request::get(url).body(Vec::new())?;
    let (parts, body) = notify::fetch(shared, request).await?.into_parts();
    ensure!(parts.status.is_success(), "the CA returned HTTP {}", parts.status);
    Ok(http::Response::from_parts(parts, serde_json::from_slice(&body)?))
}
