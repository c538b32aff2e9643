//! `hyperverge monitors list`.

use crate::client::{Monitor, Page, Pages};
use crate::commands::{Resource, table};
use crate::print::{optional, row};
use crate::session::{Output, client};
use anyhow::Result;
use serde_json::json;

impl Resource for Monitor {
    type List = Page<Self>;
    const PATH: &str = "monitors";
    const NOUN: &str = "monitor";
    const HEAD: &[&str] = &["NAME", "VERDICT", "SCOPE", "KIND", "TARGET"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.spec.name.clone()
    }

    fn row(&self) -> Vec<String> {
        let (spec, state) = (&self.spec, &self.state);
        row![spec.name, state.verdict, optional(&state.scope), spec.kind, spec.target]
    }
}

/// Options of `hyperverge monitors list`.
#[derive(Debug, clap::Args)]
pub struct Options {
    #[command(flatten)]
    output: Output,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    if options.output.is_table() {
        return table::<Monitor>(&client).await;
    }
    let items = Pages::of(&client, Monitor::PATH).raw().await?;
    options.output.printed(&json!(Page::whole(items)));
    Ok(())
}
