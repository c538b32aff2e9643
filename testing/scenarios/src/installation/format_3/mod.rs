//! Makes what format 3 stores besides, and checks that it goes on after an upgrade.

mod incidents;
mod reports;
mod secrets;

use crate::Bed;
use anyhow::Result;
use jiff::Timestamp;

/// Adds to what [`super::furnish()`] made. Stop the control plane at once afterwards, because the
/// last step of an escalation is due within a minute.
pub async fn furnish_format_3(bed: &Bed) -> Result<()> {
    secrets::make(bed).await?;
    reports::make(bed).await?;
    incidents::make(bed).await
}

/// Fails unless everything of [`furnish_format_3`] still works. The released control plane was gone by
/// `upgraded_at`, and today's programs must run.
pub async fn check_format_3(bed: &Bed, upgraded_at: Timestamp) -> Result<()> {
    incidents::check(bed).await?;
    secrets::check(bed).await?;
    reports::check(bed, upgraded_at).await
}
