//! `hyperverge incidents comment`.

use crate::print;
use crate::session::{Output, client, in_path};
use anyhow::Result;
use hyperverge_api_types::NewComment;
use serde_json::Value;

/// The comment, and its incident.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// The incident's id.
    id: String,
    /// Plain text of up to 4000 characters.
    text: String,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let path = format!("incidents/{}/comments", in_path(&options.id)?);
    let answer: Value = client()?.post(&path, &NewComment { text: options.text }).await?;
    if !options.output.printed(&answer) {
        print::line("Comment added.");
    }
    Ok(())
}
