//! The `hyperverge organisation` commands.

use crate::print;
use crate::session::client;
use anyhow::Result;
use hyperverge_api_types::{Organisation, OrganisationChange};

/// Commands for your organisation.
#[derive(Debug, clap::Subcommand)]
pub enum OrganisationCommand {
    /// Rename the organisation.
    Rename { name: String },
}

impl OrganisationCommand {
    pub(crate) async fn run(self) -> Result<()> {
        let Self::Rename { name } = self;
        let organisation: Organisation =
            client()?.patch("organisation", &OrganisationChange { name }).await?;
        print::line(&format!("{}: renamed", organisation.name));
        Ok(())
    }
}
