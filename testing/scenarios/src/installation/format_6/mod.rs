//! Creates the data introduced in storage format 6, and checks that it still works after an
//! upgrade.

mod on_call;
mod warnings;

use crate::Testbed;
use anyhow::Result;

/// Adds the data introduced in storage format 6 to the installation created by
/// [`super::populate()`].
pub async fn populate_format_6(testbed: &Testbed) -> Result<()> {
    warnings::create(testbed).await?;
    on_call::create(testbed).await
}

/// Checks the data from [`populate_format_6`]. The upgraded control plane and agents must be running.
pub async fn check_format_6(testbed: &Testbed) -> Result<()> {
    warnings::check(testbed).await?;
    on_call::check(testbed).await
}
