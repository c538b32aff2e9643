//! `hyperverge incidents ack`.

use super::{One, show};
use crate::session::{client, in_path};
use anyhow::Result;
use serde_json::json;

pub(super) async fn run(one: One) -> Result<()> {
    let path = format!("incidents/{}/acknowledge", in_path(&one.id)?);
    one.output.print(&client()?.post(&path, &json!({})).await?, show::show)
}
