//! Creates the data introduced in storage format 3, and checks that it still works after an
//! upgrade.

mod incidents;
mod reports;
mod secrets;

pub(super) use incidents::LAST_STEP_CHANNEL;

use crate::Testbed;
use anyhow::Result;
use jiff::Timestamp;

/// Adds format 3 data to the installation created by [`super::populate()`].
///
/// Stop the control plane immediately afterwards, because the last escalation step is due within a
/// minute.
pub async fn populate_format_3(testbed: &Testbed) -> Result<()> {
    secrets::create(testbed).await?;
    reports::create(testbed).await?;
    incidents::create(testbed).await
}

/// Checks the data from [`populate_format_3`]. The old control plane must have stopped by
/// `upgraded_at`, and the upgraded binaries must be running.
pub async fn check_format_3(testbed: &Testbed, upgraded_at: Timestamp) -> Result<()> {
    incidents::check(testbed).await?;
    secrets::check(testbed).await?;
    reports::check(testbed, upgraded_at).await
}
