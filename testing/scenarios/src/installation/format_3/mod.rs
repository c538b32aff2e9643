//! Creates the data that is new in format 3, and checks that it still works after an upgrade.

mod incidents;
mod reports;
mod secrets;

use crate::Bed;
use anyhow::Result;
use jiff::Timestamp;

/// Adds format 3 data to the installation created by [`super::populate()`].
///
/// Stop the control plane immediately afterwards, because the last escalation step is due within a
/// minute.
pub async fn furnish_format_3(bed: &Bed) -> Result<()> {
    secrets::make(bed).await?;
    reports::make(bed).await?;
    incidents::make(bed).await
}

/// Checks the data from [`populate_format_3`]. The old control plane must have stopped by
/// `upgraded_at`, and the upgraded binaries must be running.
pub async fn check_format_3(bed: &Bed, upgraded_at: Timestamp) -> Result<()> {
    incidents::check(bed).await?;
    secrets::check(bed).await?;
    reports::check(bed, upgraded_at).await
}
