//! Renders report tables as CSV. Ratios range from 0 to 1, and timestamps are in UTC.

use super::figures::{ReportChecks, ReportStats};
use super::model::{
    Report, ReportCorrection, ReportGroup, ReportMonitor, ReportObjective, ReportOutage,
};
use hyperverge_control_core::audit::escape_csv_cell;

const STATS_COLUMNS: &str = "uptime,measured_uptime,up_seconds,degraded_seconds,down_seconds,\
    unknown_seconds,maintenance_seconds,excluded_seconds,unchecked_seconds,outages,\
    mean_seconds_to_acknowledge,mean_seconds_to_recover";
const CHECK_COLUMNS: &str = "checks,failed_checks,good_share,p50_ms,p95_ms,p99_ms";
const OBJECTIVE_COLUMNS: &str = "objective,title,latency,status,target_percent,achieved,measured,\
    budget_left,allowed_seconds,bad_seconds,unknown_seconds";
const OUTAGE_COLUMNS: &str = "monitor,started_at,ended_at,added,cause,incident,counted_seconds,\
    seconds_to_acknowledge,seconds_to_recover";
const CORRECTION_COLUMNS: &str = "kind,starts_at,ends_at,reason,monitors";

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

pub fn render_csv(report: &Report, table: CsvTable) -> String {
    match table {
        CsvTable::Monitors => render_table(
            &format!("monitor,title,target,labels,deleted_at,{STATS_COLUMNS},{CHECK_COLUMNS}"),
            report.monitors.iter().map(monitor_row),
        ),
        CsvTable::Labels => render_table(
            &format!("label,value,monitors,{STATS_COLUMNS},{CHECK_COLUMNS}"),
            report.labels.iter().map(group_row),
        ),
        CsvTable::Regions => render_table(
            &format!("monitor,region,{CHECK_COLUMNS}"),
            report.monitors.iter().flat_map(region_rows),
        ),
        CsvTable::Objectives => {
            render_table(OBJECTIVE_COLUMNS, report.objectives.iter().map(objective_row))
        }
        CsvTable::Outages => render_table(OUTAGE_COLUMNS, report.outages.iter().map(outage_row)),
        CsvTable::Corrections => {
            render_table(CORRECTION_COLUMNS, report.corrections.iter().map(correction_row))
        }
    }
}

fn render_table(header: &str, rows: impl Iterator<Item = Vec<String>>) -> String {
    rows.fold(format!("{header}\r\n"), |output, row| output + &row.join(",") + "\r\n")
}

fn optional_cell(value: &Option<impl ToString>) -> String {
    value.as_ref().map(|value| escape_csv_cell(&value.to_string())).unwrap_or_default()
}

fn number_cells<const N: usize>(values: [Option<f64>; N]) -> String {
    values.map(|value| value.map(|number| number.to_string()).unwrap_or_default()).join(",")
}

fn monitor_row(row: &ReportMonitor) -> Vec<String> {
    let labels = Vec::from_iter(row.labels.iter().map(|(name, value)| format!("{name}={value}")));
    let name = escape_csv_cell(&row.name);
    let labels = escape_csv_cell(&labels.join(", "));
    vec![
        name,
        optional_cell(&row.title),
        optional_cell(&row.target),
        labels,
        optional_cell(&row.deleted_at),
        stats_cells(&row.figures),
    ]
}

fn group_row(row: &ReportGroup) -> Vec<String> {
    vec![
        escape_csv_cell(&row.label),
        escape_csv_cell(&row.value),
        row.figures.monitors.to_string(),
        stats_cells(&row.figures),
    ]
}

fn region_rows(monitor: &ReportMonitor) -> impl Iterator<Item = Vec<String>> {
    monitor.regions.iter().map(|row| {
        vec![escape_csv_cell(&monitor.name), escape_csv_cell(&row.region), check_cells(&row.checks)]
    })
}

fn objective_row(row: &ReportObjective) -> Vec<String> {
    let budget = &row.budget;
    let ratios = number_cells([Some(row.target), budget.achieved, budget.measured, budget.left]);
    let seconds = number_cells(
        [budget.allowed_seconds, budget.bad_seconds, budget.unknown_seconds].map(Some),
    );
    vec![
        escape_csv_cell(&row.name),
        optional_cell(&row.title),
        optional_cell(&row.latency),
        budget.status.to_string(),
        ratios,
        seconds,
    ]
}

fn outage_row(row: &ReportOutage) -> Vec<String> {
    let start = optional_cell(&Some(row.started_at));
    let end = optional_cell(&row.ended_at);
    let seconds = number_cells([
        Some(row.counted_seconds),
        row.seconds_to_acknowledge,
        row.seconds_to_recover,
    ]);
    vec![
        escape_csv_cell(&row.monitor),
        start,
        end,
        row.added.to_string(),
        optional_cell(&row.cause),
        optional_cell(&row.incident),
        seconds,
    ]
}

fn correction_row(ReportCorrection { span, monitors, .. }: &ReportCorrection) -> Vec<String> {
    let [start, end] = [span.starts_at, span.ends_at].map(|at| optional_cell(&Some(at)));
    vec![
        span.kind.to_string(),
        start,
        end,
        escape_csv_cell(&span.reason),
        escape_csv_cell(&monitors.join(", ")),
    ]
}

fn stats_cells(stats: &ReportStats) -> String {
    let time = &stats.time;
    let parts = [
        number_cells([time.uptime, stats.measured.uptime]),
        number_cells([time.up, time.degraded, time.down, time.unknown, time.maintenance].map(Some)),
        number_cells(
            [time.excluded.unwrap_or(0.0), stats.unchecked_seconds, stats.outages as f64].map(Some),
        ),
        number_cells([stats.mean_seconds_to_acknowledge, stats.mean_seconds_to_recover]),
        check_cells(&stats.checks),
    ];
    parts.join(",")
}

fn check_cells(ReportChecks { counts, p50_ms, p95_ms, p99_ms }: &ReportChecks) -> String {
    let ratio_and_percentiles = number_cells([counts.good_share, *p50_ms, *p95_ms, *p99_ms]);
    format!("{},{},{ratio_and_percentiles}", counts.total, counts.failed)
}
