//! `hyperverge status`: shows what is down.

use crate::print::{self, row};
use crate::session::{Output, client, typed};
use anyhow::Result;
use hyperverge_api_types::{Board, BoardCounts, ChannelCoverage, Incident, Page};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use std::time::Duration;

const EVERY: Duration = Duration::from_secs(2);

/// Options of `hyperverge status`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Refresh every 2 seconds, until you press Ctrl-C.
    #[arg(short, long)]
    watch: bool,
    #[command(flatten)]
    output: Output,
}

/// The counts of the board, as the control plane sent them.
#[derive(Deserialize)]
struct RawCounts {
    counts: Value,
}

pub(crate) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    loop {
        let board: Value = client.get("board").await?;
        let incidents: Page<Value> = client.get("incidents?state=unresolved&limit=50").await?;
        // An older control plane does not have this.
        let coverage: Option<ChannelCoverage> = client.get("channels/coverage").await.ok();
        if options.watch {
            print::clear();
        }
        let RawCounts { counts } = typed(&board)?;
        if !options.output.printed(
            &json!({ "counts": counts, "incidents": incidents.items, "coverage": coverage }),
        ) {
            let incidents = incidents.items.iter().map(typed).collect::<Result<Vec<_>>>()?;
            show(&typed::<Board<IgnoredAny>>(&board)?.counts, &incidents);
            if let Some(warning) = coverage.and_then(|coverage| coverage.warning) {
                print::line(&format!("Warning: {warning}"));
            }
        }
        if !options.watch || print::is_closed() {
            return Ok(());
        }
        tokio::time::sleep(EVERY).await;
    }
}

fn show(counts: &BoardCounts, incidents: &[Incident]) {
    let BoardCounts { down, degraded, unknown, up, disabled } = counts;
    print::line(&format!(
        "Monitors: {down} down, {degraded} degraded, {unknown} unknown, {up} up, {disabled} disabled"
    ));
    if incidents.is_empty() {
        return print::line("No incident is open.");
    }
    let rows: Vec<_> =
        incidents.iter().map(|one| row![one.started_at, one.state, one.summary]).collect();
    print::table(&["SINCE", "STATE", "INCIDENT"], &rows);
}
