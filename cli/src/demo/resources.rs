//! Applies the demo's monitors, channels and other resources, as `hyperverge apply` does.

use super::target::Target;
use crate::client::Client;
use crate::code::parse;
use anyhow::{Context, Result};
use hyperverge_api_types::{ApplyRequest, ApplyResult};
use serde::Serialize;

pub(super) const ALERTING_YAML: &str = include_str!("alerting.yaml");
pub(super) const SHOP_YAML: &str = include_str!("shop.yaml");

/// Applies one of the demo's files, pointing its webhooks at `webhook_url`.
pub(super) async fn apply_yaml(
    client: &Client,
    yaml: &str,
    target: &Target,
    webhook_url: &str,
) -> Result<()> {
    let text = yaml
        .replace("${TARGET}", target.url().trim_end_matches('/'))
        .replace("${TOKEN}", target.token())
        .replace("${WEBHOOKS}", webhook_url);
    let entries = parse::parse_entries(&text).context("could not parse the demo's resources")?;
    apply(client, entries.into_iter().map(|(_, resource)| resource).collect()).await
}

/// Creates or updates the resources atomically.
pub(super) async fn apply(client: &Client, resources: Vec<impl Serialize>) -> Result<()> {
    let request = ApplyRequest {
        source: "demo".to_owned(),
        resources,
        prune: false,
        dry_run: false,
        take_over: None,
        paths: Vec::new(),
        repository: None,
        removed_paths: Vec::new(),
        defined_elsewhere: Vec::new(),
        strict: None,
        adopt: Some(true),
        return_resources: None,
    };
    client.post::<ApplyResult>("apply", &request).await?;
    Ok(())
}
