//! The `hyperverge status` command, which summarises monitor states and open incidents.

use crate::print::{self, row};
use crate::session::{Output, client, decode_response};
use anyhow::Result;
use hyperverge_api_types::{BoardCounts, ChannelCoverage, Incident, Page};
use serde::Deserialize;
use serde_json::{Value, json};
use std::time::Duration;

const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

/// Arguments for `hyperverge status`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Refresh every 2 seconds, until you press Ctrl-C.
    #[arg(short, long)]
    watch: bool,
    #[command(flatten)]
    output: Output,
}

/// The dashboard's monitor counts, kept as unmodified JSON.
#[derive(Deserialize)]
struct RawCounts {
    counts: Value,
    behind_seconds: Option<i64>,
}

pub(crate) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    loop {
        let dashboard: Value = match client.get("board/page?limit=1").await {
            Ok(page) => page,
            // Older control planes only have the unpaginated endpoint.
            Err(_) => client.get("board").await?,
        };
        let incidents: Page<Value> = client.get("incidents?state=unresolved&limit=50").await?;
        // Ignore errors, because older control planes don't have the coverage endpoint.
        let coverage: Option<ChannelCoverage> = client.get("channels/coverage").await.ok();

        if options.watch {
            print::clear();
        }
        let RawCounts { counts, behind_seconds } = decode_response(&dashboard)?;
        if !options.output.print_if_structured(
            &json!({ "counts": counts, "incidents": incidents.items, "coverage": coverage, "behind_seconds": behind_seconds }),
        ) {
            let has_more = incidents.next_cursor.is_some();
            let incidents = incidents.items.iter().map(decode_response).collect::<Result<Vec<_>>>()?;
            print_status(&decode_response(&counts)?, &incidents);
            if has_more {
                print::line("More incidents are open. `hyperverge incidents list` shows all.");
            }
            if let Some(seconds) = behind_seconds {
                print::line(&format!("Warning: results are {seconds} s behind, so newer changes are not shown."));
            }
            if let Some(warning) = coverage.and_then(|coverage| coverage.warning) {
                print::line(&format!("Warning: {warning}"));
            }
        }

        if !options.watch || print::is_closed() {
            return Ok(());
        }
        tokio::time::sleep(REFRESH_INTERVAL).await;
    }
}

fn describe_counts(counts: &BoardCounts) -> String {
    let BoardCounts { down, degraded, unknown, up, disabled, failing_unconfirmed } = *counts;
    let failing = match failing_unconfirmed {
        0 => String::new(),
        count => format!("{count} failing (not yet confirmed), "),
    };
    let up = up.saturating_sub(failing_unconfirmed);
    format!(
        "Monitors: {down} down, {failing}{degraded} degraded, {unknown} unknown, {up} up, {disabled} disabled"
    )
}

fn print_status(counts: &BoardCounts, incidents: &[Incident]) {
    print::line(&describe_counts(counts));
    if incidents.is_empty() {
        return print::line("No incident is open.");
    }
    let rows: Vec<_> = incidents
        .iter()
        .map(|incident| row![incident.started_at, incident.state, incident.summary])
        .collect();
    print::table(&["SINCE", "STATE", "INCIDENT"], &rows);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unconfirmed_failures_are_not_counted_as_up() {
        let counts = BoardCounts { down: 6, up: 35, failing_unconfirmed: 34, ..Default::default() };
        assert_eq!(
            describe_counts(&counts),
            "Monitors: 6 down, 34 failing (not yet confirmed), 0 degraded, 0 unknown, 1 up, 0 disabled"
        );
    }
}
