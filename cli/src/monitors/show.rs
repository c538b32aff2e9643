//! The `hyperverge monitors show` command.

use super::reviews::days_until;
use crate::client::{Client, Incident, Monitor, Page};
use crate::print::{self, display_or_empty, row};
use crate::session::{decode_response, to_yaml};
use crate::{code, times};
use anyhow::Result;
use hyperverge_api_types::{
    Heartbeat, JobReport, MonitorOutline, MonitorRegions, MonitorRevision, RegionState, Timestamp,
};
use hyperverge_control_core::correlation::{CrossCheck, RegionState as RegionHealth};
use hyperverge_control_core::incident::certificate::target_host;
use hyperverge_protocol::monitor::Kind;
use serde_json::{Value, json};
use std::io::IsTerminal;

/// Tells the user how to ping a new heartbeat monitor. The URL is a secret, so it is only printed
/// to a terminal, which keeps it out of script logs.
pub(super) async fn print_ping_url(client: &Client, monitor: &Monitor) -> Result<()> {
    if std::io::stderr().is_terminal() {
        let heartbeat: Heartbeat =
            client.get(&format!("monitors/{}/heartbeat", monitor.id)).await?;
        print::stderr_line(&format!("Ping URL: {}", display_or_empty(&heartbeat.url)));
    } else {
        let name = &monitor.spec.name;
        print::stderr_line(&format!("To get the ping URL, run `hyperverge monitors show {name}`."));
    }
    Ok(())
}

pub(super) async fn print_monitor(client: &Client, monitor: &Value) -> Result<()> {
    let Monitor { id, spec, .. } = decode_response(monitor)?;
    let id = &id.to_string();
    let regions = client.monitor_regions(id).await?;
    print::line(&describe_verdict(&spec, &regions));
    print_open_incidents(client, id).await?;
    describe_expiries(&spec.target, &regions).iter().for_each(|line| print::line(line));

    print::line("");
    if spec.kind.is(Kind::Heartbeat) {
        print_heartbeat(&client.get(&format!("monitors/{id}/heartbeat")).await?);
    } else {
        print_response_times(&regions);
    }

    print::line("");
    print_settings(client, id, monitor).await
}

async fn print_open_incidents(client: &Client, id: &str) -> Result<()> {
    let page: Page<Incident> =
        client.get(&format!("incidents?monitor={id}&state=unresolved")).await?;
    for Incident { id, state, started_at, summary, .. } in &page.items {
        print::line(&format!(
            "Incident {id} ({state}, since {}): {summary}",
            times::display(*started_at)
        ));
    }
    Ok(())
}

/// Describes the earliest certificate and domain expiry in the regions' latest checks.
fn describe_expiries(target: &str, regions: &MonitorRegions) -> Vec<String> {
    // A region without data may have missed a renewal.
    let has_data = |item: &RegionState| !item.state.is(RegionHealth::Unknown);
    let is_any_current = regions.items.iter().any(has_data);
    let current = regions.items.iter().filter(|item| has_data(item) || !is_any_current);
    let details: Vec<Value> = current.map(|item| json!(item.details)).collect();
    let earliest = |field: &str| {
        let seconds = details.iter().filter_map(|details| details["tls"][field].as_i64());
        let earliest_s = seconds.filter(|seconds| *seconds > 0).min()?;
        Some(Timestamp(earliest_s.saturating_mul(1_000)))
    };
    let leaf = earliest("leaf_expires_s");
    let mut handshakes = details.iter().map(|details| &details["tls"]);
    let first =
        handshakes.find(|tls| tls["leaf_expires_s"].as_i64() == leaf.map(|at| at.0 / 1_000));
    let host =
        first.and_then(|tls| tls["host"].as_str()).filter(|host| *host != target_host(target));
    let leaf_noun = host.map_or("Certificate".to_owned(), |host| format!("Certificate of {host}"));
    let chain = earliest("chain_expires_s").filter(|at| leaf.is_some_and(|leaf| at.0 < leaf.0));
    let domain = details.iter().filter_map(|details| details["domain"]["expires"].as_str());
    let expiries = [
        (leaf_noun.as_str(), leaf),
        ("Intermediate certificate", chain),
        ("Domain", domain.filter_map(|date| date.parse().ok()).min()),
    ];

    let describe = |(noun, expires_at): (&str, Option<Timestamp>)| {
        let date = times::display(expires_at?);
        Some(match usize::try_from(days_until(expires_at?)) {
            Ok(days) => format!("{noun} expires in {} ({date})", print::count_of(days, "day")),
            Err(_) => format!("{noun} seen by the last check expired on {date}"),
        })
    };
    expiries.into_iter().filter_map(describe).collect()
}

/// Prints each region's latest check, without the columns that are empty.
fn print_response_times(regions: &MonitorRegions) {
    let mut header = vec!["REGION", "STATE", "RESPONSE TIME", "REASON", "LAST CHECK", "MESSAGE"];
    let with_duration = |item: &RegionState| {
        let mut row = region_row(item);
        row.insert(2, item.duration.map(times::display_latency).unwrap_or_default());
        row
    };
    let mut rows: Vec<_> = regions.items.iter().map(with_duration).collect();
    for column in (0..header.len()).rev() {
        if rows.iter().all(|row| row[column].is_empty()) {
            header.remove(column);
            rows.iter_mut().for_each(|row| drop(row.remove(column)));
        }
    }
    print::table(&header, &rows);
}

/// Prints the schedule, the settings that differ from their defaults, and who last changed them.
async fn print_settings(client: &Client, id: &str, monitor: &Value) -> Result<()> {
    let mut settings = code::minimal_settings(code::kind::Kind::Monitor, monitor.clone());
    for field in ["interval", "source"].into_iter().filter(|field| !monitor[field].is_null()) {
        settings[field] = monitor[field].clone();
    }
    print::text(&to_yaml(&settings));

    let page: Page<MonitorRevision> =
        client.get(&format!("monitors/{id}/revisions?limit=1")).await?;
    if let Some(MonitorRevision { created_at, actor, .. }) = page.items.into_iter().next() {
        print::line("");
        print::line(&format!(
            "Last saved on {}{}. See `hyperverge monitors changes {}`.",
            times::display(created_at),
            display_or_empty(&actor.map(|actor| format!(" by {actor}"))),
            print::format_value(&monitor["name"])
        ));
    }
    Ok(())
}

/// Summarises the verdict, for example
/// `shop is down since 31 Jan 2026, 12:00 UTC (1 of 3 regions up)`.
fn describe_verdict(spec: &MonitorOutline, regions: &MonitorRegions) -> String {
    if !spec.enabled {
        return format!("{} is paused", spec.name);
    }
    let verdict =
        format!("{} is {} since {}", spec.name, regions.verdict, times::display(regions.since));
    if spec.kind.is(Kind::Heartbeat) {
        return verdict;
    }
    let is_up = |item: &&RegionState| item.state == "up" && up_caveat(item).is_none();
    let up_count = regions.items.iter().filter(is_up).count();
    let warning = if regions.failing_unconfirmed { "; failing, not yet confirmed" } else { "" };
    format!("{verdict} ({up_count} of {} regions up{warning})", regions.items.len())
}

/// Explains why a region's `up` state is not backed by a current check, if that is the case.
fn up_caveat(item: &RegionState) -> Option<&'static str> {
    let failing = item.failing_unconfirmed.then_some(CrossCheck::Failed);
    failing.or(item.awaiting_check.then_some(CrossCheck::Pending)).map(CrossCheck::description)
}

fn region_row(item: &RegionState) -> Vec<String> {
    let reason = display_or_empty(&item.reason);
    let message = up_caveat(item).map_or_else(|| display_or_empty(&item.message), str::to_owned);
    let message = match &item.no_vote {
        Some(explanation) => {
            format!("Not counted towards the quorum: {explanation} {message}").trim().to_owned()
        }
        None => message,
    };
    row![item.region, item.state, reason, display_or_empty(&item.last_result_at), message]
}

/// Prints a heartbeat monitor's pings. Agents don't check these monitors, so there are no region
/// states to show.
fn print_heartbeat(heartbeat: &Heartbeat) {
    let rows: Vec<_> = heartbeat.reports.iter().map(report_row).collect();
    print::table(&["RECEIVED", "PING", "EXIT CODE", "LOG"], &rows);
    print::line("");
    print::line(&format!("Next ping due: {}", times::display(heartbeat.due_at)));
    if let Some(url) = &heartbeat.url {
        print::line(&format!("Ping URL: {url}"));
    }
}

fn report_row(report: &JobReport) -> Vec<String> {
    row![report.at, report.kind, display_or_empty(&report.exit_code), report.log]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeat_ping_rows_show_exit_codes() {
        let timestamp = "2026-01-31T12:00:00.000Z";
        let response = json!({ "url": null, "due_at": timestamp, "reports": [
            { "at": timestamp, "kind": "failure", "exit_code": 3, "log": "disk full" },
            { "at": timestamp, "kind": "start", "exit_code": null, "log": "" },
        ] });
        let job: Heartbeat = decode_response(&response).unwrap();
        let rows: Vec<_> = job.reports.iter().map(report_row).collect();
        assert_eq!(rows, [[timestamp, "failure", "3", "disk full"], [timestamp, "start", "", ""]]);
    }
}
