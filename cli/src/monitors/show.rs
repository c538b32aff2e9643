//! The `hyperverge monitors show` command.

use crate::client::Monitor;
use crate::print::{self, optional, row};
use crate::session::{Output, client, monitor_id, typed, yaml};
use anyhow::Result;
use hyperverge_api_types::{Heartbeat, JobReport, MonitorOutline, MonitorRegions, RegionState};
use hyperverge_protocol::monitor::Kind;
use serde_json::Value;

/// Arguments for `hyperverge monitors show`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Name or ID of the monitor.
    monitor: String,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    let id = monitor_id(&client, &options.monitor).await?;
    let monitor: Value = client.get(&format!("monitors/{id}")).await?;
    if options.output.printed(&monitor) {
        return Ok(());
    }

    let Monitor { spec, .. } = typed(&monitor)?;
    let regions = client.monitor_regions(&id).await?;
    print::line(&verdict(&spec, &regions));
    print::line("");
    if spec.kind.is(Kind::Heartbeat) {
        show_job(&client.get(&format!("monitors/{id}/heartbeat")).await?);
    } else {
        let rows: Vec<_> = regions.items.iter().map(region_row).collect();
        print::table(&["REGION", "STATE", "REASON", "LAST CHECK", "MESSAGE"], &rows);
    }

    print::line("");
    print::text(&yaml(&monitor));
    Ok(())
}

/// Summarises the verdict, for example
/// `shop is down since 2026-01-31T12:00:00.000Z (1 of 3 regions up)`.
fn verdict(spec: &MonitorOutline, regions: &MonitorRegions) -> String {
    if !spec.enabled {
        return format!("{} is paused", spec.name);
    }
    let verdict = format!("{} is {} since {}", spec.name, regions.verdict, regions.since);
    if spec.kind.is(Kind::Heartbeat) {
        return verdict;
    }
    let up = regions.items.iter().filter(|item| item.state == "up").count();
    format!("{verdict} ({up} of {} regions up)", regions.items.len())
}

fn region_row(item: &RegionState) -> Vec<String> {
    let (reason, message) = (optional(&item.reason), optional(&item.message));
    let message = match &item.no_vote {
        Some(why) => format!("No vote: {why} {message}").trim().to_owned(),
        None => message,
    };
    row![item.region, item.state, reason, optional(&item.last_result_at), message]
}

/// Prints a heartbeat monitor's pings. Agents don't check these monitors, so there are no region
/// states to show.
fn show_job(job: &Heartbeat) {
    let rows: Vec<_> = job.reports.iter().map(report_row).collect();
    print::table(&["REPORTED", "WHAT", "EXIT CODE", "LOG"], &rows);
    print::line("");
    print::line(&format!("The next report is due at {}", job.due_at));
    if let Some(url) = &job.url {
        print::line(&format!("The job reports at {url}"));
    }
}

fn report_row(report: &JobReport) -> Vec<String> {
    row![report.at, report.kind, optional(&report.exit_code), report.log]
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn heartbeat_reports_show_exit_codes() {
        let at = "2026-01-31T12:00:00.000Z";
        let answer = json!({ "url": null, "due_at": at, "reports": [
            { "at": at, "kind": "failure", "exit_code": 3, "log": "disk full" },
            { "at": at, "kind": "start", "exit_code": null, "log": "" },
        ] });
        let job: Heartbeat = typed(&answer).unwrap();
        let rows: Vec<_> = job.reports.iter().map(report_row).collect();
        assert_eq!(rows, [[at, "failure", "3", "disk full"], [at, "start", "", ""]]);
    }
}
