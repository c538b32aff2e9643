//! Prints a report as text, for reading in a terminal.

use crate::print::{self, count_of, display_or_empty, row};
use crate::times;
use hyperverge_api_types::ErrorBudget;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_core::time_text::{format_elapsed, format_percent};
use serde::Deserialize;

/// Maximum number of monitors to list.
const MAX_MONITOR_ROWS: usize = 20;

/// The parts of a JSON report that the summary shows.
#[derive(Deserialize)]
pub(super) struct Report {
    period: String,
    total: Figures,
    objectives: Vec<Objective>,
    monitors: Vec<Monitor>,
    labels: Vec<Group>,
}

#[derive(Deserialize)]
struct Objective {
    name: String,
    target: f64,
    budget: ErrorBudget,
}

#[derive(Deserialize)]
struct Monitor {
    name: String,
    figures: Figures,
}

#[derive(Deserialize)]
struct Group {
    value: String,
    figures: Figures,
}

#[derive(Deserialize)]
struct Figures {
    time: Time,
    checks: Checks,
    outages: usize,
}

#[derive(Deserialize)]
struct Time {
    uptime: Option<f64>,
    /// Downtime in seconds.
    down: f64,
}

#[derive(Deserialize)]
struct Checks {
    p95_ms: Option<f64>,
}

pub(super) fn print(report: &Report, is_default_period: bool) {
    let Report { period, total, objectives, monitors, labels } = report;
    if total.time.uptime.is_none() {
        let hint = if is_default_period { " For recent data, add --from 7d." } else { "" };
        return print::line(&format!("{period}: no data.{hint}"));
    }
    print::line(&format!(
        "{period}: {} uptime across {}, with {}",
        percent(total.time.uptime),
        count_of(monitors.len(), "monitor"),
        count_of(total.outages, "outage")
    ));

    let slo_row = |Objective { name, target, budget }: &Objective| {
        row![name, format!("{target}%"), percent(budget.achieved), budget.status_text()]
    };
    print_section(&["SLO", "TARGET", "ACHIEVED", "STATUS"], objectives.iter().map(slo_row));
    print_section(&columns("GROUP"), labels.iter().map(|group| group.figures.row(&group.value)));

    let mut worst_first: Vec<_> = monitors.iter().collect();
    let uptime = |monitor: &Monitor| monitor.figures.time.uptime.unwrap_or(f64::INFINITY);
    worst_first.sort_by(|a, b| uptime(a).total_cmp(&uptime(b)));
    let listed = worst_first.iter().take(MAX_MONITOR_ROWS);
    print_section(&columns("MONITOR"), listed.map(|monitor| monitor.figures.row(&monitor.name)));

    print::line("");
    if monitors.len() > MAX_MONITOR_ROWS {
        print::line(&format!("Showing the {MAX_MONITOR_ROWS} monitors with the lowest uptime."));
    }
    print::line("For the full report, add `--format html > report.html` or `--format csv`.");
}

fn print_section(header: &[&str], rows: impl Iterator<Item = Vec<String>>) {
    let rows: Vec<_> = rows.collect();
    if !rows.is_empty() {
        print::line("");
        print::table(header, &rows);
    }
}

fn columns(first: &str) -> [&str; 5] {
    [first, "UPTIME", "DOWNTIME", "OUTAGES", "P95"]
}

impl Figures {
    fn row(&self, name: &str) -> Vec<String> {
        let downtime = format_elapsed(TimeDelta::from_secs(self.time.down as i64));
        let p95 = display_or_empty(&self.checks.p95_ms.map(times::display_latency));
        row![name, percent(self.time.uptime), downtime, self.outages, p95]
    }
}

fn percent(ratio: Option<f64>) -> String {
    ratio.map_or_else(|| "no data".to_owned(), |ratio| format_percent(ratio, 3))
}
