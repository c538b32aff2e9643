//! Creates the data that is new in format 4, and checks that it still works after an upgrade.

mod enrollment;
mod incidents;
mod monitors;
mod status_page;

pub use enrollment::RecordedToken;

use crate::Bed;
use anyhow::Result;

/// Adds format 4 data to the installation created by [`super::furnish()`].
///
/// Restarts the control plane and one agent. Returns an enrolment token that version 0.4.0 leaks
/// into its audit log.
pub async fn furnish_format_4(bed: &mut Bed) -> Result<RecordedToken> {
    let token = RecordedToken::create(bed).await?;

    // After a restart, the control plane also stores the ID of the agent's previous process.
    let agent = bed.agent(super::REGIONS[0])?;
    agent.terminate().await?;
    agent.start()?;

    monitors::create(bed).await?;
    status_page::create(bed).await?;
    incidents::create(bed).await?;
    Ok(token)
}

/// Checks the data from [`furnish_format_4`]. The upgraded control plane and agents must be running.
pub async fn check_format_4(bed: &Bed, token: &RecordedToken) -> Result<()> {
    monitors::check(bed).await?;
    status_page::check(bed).await?;
    incidents::check(bed).await?;
    token.check_scrubbed(bed).await?;
    token.check_enrols_agent(bed).await
}
