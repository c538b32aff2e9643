//! Creates the data introduced in storage format 5, and checks that it still works after an
//! upgrade.

mod fallback;
mod incidents;
mod smtp;
mod teams;

pub use incidents::check_open_incidents_stay_silent;

use crate::Testbed;
use anyhow::Result;
use serde::{Deserialize, Serialize};

/// The credentials that [`populate_format_5`] creates, which the API only returns once.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Format5Secrets {
    team_token: String,
    fallback_signing_secret: String,
}

/// Adds the data introduced in storage format 5 to the installation created by
/// [`super::populate()`]. Restarts the control plane.
pub async fn populate_format_5(testbed: &mut Testbed) -> Result<Format5Secrets> {
    smtp::create(testbed).await?;
    let team_token = teams::create(testbed).await?;
    let fallback_signing_secret = fallback::create(testbed).await?;
    incidents::create(testbed).await?;
    Ok(Format5Secrets { team_token, fallback_signing_secret })
}

/// Checks the data from [`populate_format_5`]. The upgraded control plane and agents must be
/// running. Restarts the control plane.
pub async fn check_format_5(testbed: &mut Testbed, secrets: &Format5Secrets) -> Result<()> {
    teams::check(testbed, &secrets.team_token).await?;
    fallback::check(testbed, &secrets.fallback_signing_secret).await?;
    incidents::check(testbed).await?;
    smtp::check(testbed).await
}
