//! The `--source` option, for lists of resources that can be managed as code.

use super::resource::{Resource, list_at};
use crate::session::{Output, with_query};
use anyhow::Result;

/// Arguments for listing resources that can be managed as code.
#[derive(Debug, clap::Args)]
pub struct ManagedListArgs {
    /// Only list the resources managed by this source.
    #[arg(long, value_name = "NAME")]
    pub(crate) source: Option<String>,
    #[command(flatten)]
    pub(crate) output: Output,
}

impl ManagedListArgs {
    /// Returns the path of the list endpoint, including the filter.
    pub(super) fn path<R: Resource>(&self) -> String {
        with_query(R::PATH, [("source", self.source.clone())])
    }

    /// Prints the matching resources in the selected output format.
    pub(super) async fn list<R: Resource>(self) -> Result<()> {
        list_at::<R>(&self.path::<R>(), self.output).await
    }
}

impl From<Output> for ManagedListArgs {
    fn from(output: Output) -> Self {
        Self { source: None, output }
    }
}
