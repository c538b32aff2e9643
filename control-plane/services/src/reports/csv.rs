//! Renders report tables as CSV. Ratios range from 0 to 1, and timestamps are in UTC.

use super::figures::{ReportChecks, ReportFigures};
use super::model::{
    Report, ReportCorrection, ReportGroup, ReportMonitor, ReportObjective, ReportOutage,
};
use hyperverge_control_core::audit::escape_csv_cell;

const FIGURES: &str = "uptime,measured_uptime,up_seconds,degraded_seconds,down_seconds,\
    unknown_seconds,maintenance_seconds,excluded_seconds,unchecked_seconds,outages,\
    mean_seconds_to_acknowledge,mean_seconds_to_recover";
const CHECKS: &str = "checks,failed_checks,good_share,p50_ms,p95_ms,p99_ms";
const OBJECTIVE: &str = "objective,title,latency,status,target_percent,achieved,measured,\
    budget_left,allowed_seconds,bad_seconds,unknown_seconds";
const OUTAGE: &str = "monitor,started_at,ended_at,added,cause,incident,counted_seconds,\
    seconds_to_acknowledge,seconds_to_recover";
const CORRECTION: &str = "kind,starts_at,ends_at,reason,monitors";

/// The report table to export as CSV.
#[derive(Debug, Clone, Copy)]
pub enum CsvTable {
    Monitors,
    Labels,
    Regions,
    Objectives,
    Outages,
    Corrections,
}

impl CsvTable {
    /// All tables, paired with their API names.
    pub const ALL: [(&str, Self); 6] = [
        ("monitors", Self::Monitors),
        ("labels", Self::Labels),
        ("regions", Self::Regions),
        ("objectives", Self::Objectives),
        ("outages", Self::Outages),
        ("corrections", Self::Corrections),
    ];
}

pub fn csv(report: &Report, table: CsvTable) -> String {
    match table {
        CsvTable::Monitors => file(
            &format!("monitor,title,target,labels,deleted_at,{FIGURES},{CHECKS}"),
            report.monitors.iter().map(monitor),
        ),
        CsvTable::Labels => file(
            &format!("label,value,monitors,{FIGURES},{CHECKS}"),
            report.labels.iter().map(group),
        ),
        CsvTable::Regions => {
            file(&format!("monitor,region,{CHECKS}"), report.monitors.iter().flat_map(regions))
        }
        CsvTable::Objectives => file(OBJECTIVE, report.objectives.iter().map(objective)),
        CsvTable::Outages => file(OUTAGE, report.outages.iter().map(outage)),
        CsvTable::Corrections => file(CORRECTION, report.corrections.iter().map(correction)),
    }
}

fn file(head: &str, rows: impl Iterator<Item = Vec<String>>) -> String {
    rows.fold(format!("{head}\r\n"), |file, row| file + &row.join(",") + "\r\n")
}

fn text(value: &Option<impl ToString>) -> String {
    value.as_ref().map(|value| escape_csv_cell(&value.to_string())).unwrap_or_default()
}

fn numbers<const N: usize>(values: [Option<f64>; N]) -> String {
    values.map(|value| value.map(|it| it.to_string()).unwrap_or_default()).join(",")
}

fn monitor(row: &ReportMonitor) -> Vec<String> {
    let labels = Vec::from_iter(row.labels.iter().map(|(name, value)| format!("{name}={value}")));
    let (name, labels) = (escape_csv_cell(&row.name), escape_csv_cell(&labels.join(", ")));
    vec![
        name,
        text(&row.title),
        text(&row.target),
        labels,
        text(&row.deleted_at),
        figures(&row.figures),
    ]
}

fn group(row: &ReportGroup) -> Vec<String> {
    vec![
        escape_csv_cell(&row.label),
        escape_csv_cell(&row.value),
        row.figures.monitors.to_string(),
        figures(&row.figures),
    ]
}

fn regions(monitor: &ReportMonitor) -> impl Iterator<Item = Vec<String>> {
    monitor.regions.iter().map(|it| vec![escape_csv_cell(&monitor.name), escape_csv_cell(&it.region), checks(&it.checks)])
}

fn objective(row: &ReportObjective) -> Vec<String> {
    let budget = &row.budget;
    let shares = numbers([Some(row.target), budget.achieved, budget.measured, budget.left]);
    let seconds =
        numbers([budget.allowed_seconds, budget.bad_seconds, budget.unknown_seconds].map(Some));
    vec![
        escape_csv_cell(&row.name),
        text(&row.title),
        text(&row.latency),
        budget.status.to_string(),
        shares,
        seconds,
    ]
}

fn outage(row: &ReportOutage) -> Vec<String> {
    let (start, end) = (text(&Some(row.started_at)), text(&row.ended_at));
    let seconds =
        numbers([Some(row.counted_seconds), row.seconds_to_acknowledge, row.seconds_to_recover]);
    vec![
        escape_csv_cell(&row.monitor),
        start,
        end,
        row.added.to_string(),
        text(&row.cause),
        text(&row.incident),
        seconds,
    ]
}

fn correction(ReportCorrection { span, monitors, .. }: &ReportCorrection) -> Vec<String> {
    let [start, end] = [span.starts_at, span.ends_at].map(|at| text(&Some(at)));
    vec![span.kind.to_string(), start, end, escape_csv_cell(&span.reason), escape_csv_cell(&monitors.join(", "))]
}

fn figures(all: &ReportFigures) -> String {
    let time = &all.time;
    let parts = [
        numbers([time.uptime, all.measured.uptime]),
        numbers([time.up, time.degraded, time.down, time.unknown, time.maintenance].map(Some)),
        numbers(
            [time.excluded.unwrap_or(0.0), all.unchecked_seconds, all.outages as f64].map(Some),
        ),
        numbers([all.mean_seconds_to_acknowledge, all.mean_seconds_to_recover]),
        checks(&all.checks),
    ];
    parts.join(",")
}

fn checks(ReportChecks { counts, p50_ms, p95_ms, p99_ms }: &ReportChecks) -> String {
    let rest = numbers([counts.good_share, *p50_ms, *p95_ms, *p99_ms]);
    format!("{},{},{rest}", counts.total, counts.failed)
}
