//! The `hyperverge regions compare` command.

use crate::client::Pages;
use crate::clock;
use crate::print::{self, optional, row};
use crate::session::{Output, client, with_query};
use anyhow::Result;
use hyperverge_api_types::{MonitorComparison, RegionDifference, RegionStats, Timestamp};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_core::time_text::{format_elapsed, format_utc};
use hyperverge_protocol::duration::Span;
use serde::Deserialize;
use serde_json::json;

const HEAD: [&str; 9] =
    ["MONITOR", "REGION", "NOW", "AVAILABLE", "P50", "P95", "P99", "CHANGE", "LAST SLOWDOWN"];

/// The monitors and time range to compare.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Only include this monitor, by name or ID.
    monitor: Option<String>,
    /// Only include monitors checked from this region.
    #[arg(long)]
    region: Option<String>,
    /// Only include monitors with this label, such as team=payments. Can be repeated.
    #[arg(long)]
    label: Vec<String>,
    /// Start of the range, as an RFC 3339 time or a duration before now, such as 7d. Defaults to
    /// one day before the end.
    #[arg(long, visible_alias = "from", value_name = "TIME")]
    since: Option<String>,
    /// End of the range, in the same formats as --since. Defaults to now.
    #[arg(long, visible_alias = "to", value_name = "TIME")]
    until: Option<String>,
    #[command(flatten)]
    output: Output,
}

#[derive(Deserialize)]
struct Comparison {
    differences: Vec<RegionDifference>,
    items: Vec<MonitorComparison>,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    let Options { monitor, region, label, since, until, output } = options;
    let label = (!label.is_empty()).then(|| label.join(","));
    let filters = [("monitor", monitor), ("region", region), ("label", label)];
    let differences = with_query("region-differences", filters.clone());
    let range = [("from", since.map(time)), ("to", until.map(time))];
    let items = with_query("region-comparison", filters.into_iter().chain(range));

    let answer = json!({
        "differences": Pages::of(&client, &differences).raw().await?,
        "items": Pages::of(&client, &items).raw().await?,
    });
    output.print(&answer, |Comparison { differences, items }: &Comparison| {
        differences.iter().for_each(|it| print::line(&print::plain(&it.summary)));
        if !differences.is_empty() {
            print::line("");
        }
        let rows = items.iter().flat_map(|it| it.regions.iter().map(|one| cells(&it.monitor, one)));
        print::table(&HEAD, &rows.collect::<Vec<_>>());
    })
}

/// Converts a duration such as `7d` to the timestamp that long ago. Other input is passed through
/// for the API to validate.
fn time(text: String) -> String {
    let Ok(ago) = text.parse::<Span>() else { return text };
    Timestamp(clock::now().0.saturating_sub_unsigned(ago.as_millis()).max(0)).to_string()
}

fn cells(monitor: &str, figures: &RegionStats) -> Vec<String> {
    let took = |ms: Option<f64>| optional(&ms.map(|ms| format!("{ms:.1} ms")));
    // Round down, so that a region with any failure never shows 100%.
    let available =
        figures.availability.map(|it| format!("{:.2} %", (it * 1e4 + 1e-6).floor() / 1e2));
    let slowdown = figures.slowdowns.first().map(|it| match it.ended_at {
        Some(end) => {
            let lasted = format_elapsed(TimeDelta::from_millis(end.0 - it.started_at.0));
            format!("{} for {lasted} from {}", it.summary, format_utc(it.started_at.into()))
        }
        None => format!("{} since {}", it.summary, format_utc(it.started_at.into())),
    });

    row![
        monitor,
        figures.region,
        figures.state,
        optional(&available),
        took(figures.p50),
        took(figures.p95),
        took(figures.p99),
        optional(&figures.change.map(|change| format!("{change:.1}x"))),
        optional(&slowdown)
    ]
}
