//! Creates the data introduced in storage format 4, and checks that it still works after an
//! upgrade.

mod enrollment;
mod incidents;
mod monitors;
mod status_page;

pub use enrollment::RecordedToken;

use crate::Testbed;
use anyhow::Result;

/// Adds the data introduced in storage format 4 to the installation created by
/// [`super::populate()`].
///
/// Restarts the control plane and one agent. Returns an enrolment token that version 0.4.0 leaks
/// into its audit log.
pub async fn populate_format_4(testbed: &mut Testbed) -> Result<RecordedToken> {
    let token = RecordedToken::create(testbed).await?;

    // After a restart, the control plane also stores the ID of the agent's previous process.
    let agent = testbed.agent(super::REGIONS[0])?;
    agent.terminate().await?;
    agent.start()?;

    monitors::create(testbed).await?;
    status_page::create(testbed).await?;
    incidents::create(testbed).await?;
    Ok(token)
}

/// Checks the data from [`populate_format_4`]. The upgraded control plane and agents must be running.
pub async fn check_format_4(testbed: &Testbed, token: &RecordedToken) -> Result<()> {
    monitors::check(testbed).await?;
    status_page::check(testbed).await?;
    incidents::check(testbed).await?;
    token.check_scrubbed(testbed).await?;
    token.check_enrols_agent(testbed).await
}
