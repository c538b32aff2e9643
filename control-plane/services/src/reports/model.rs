//! A finished report, as the API returns it.

use super::figures::{ReportFigures, ReportRegion, TimeByVerdict, seconds};
use hyperverge_api_types::{CorrectedSpan, ErrorBudget, Timestamp as ApiTimestamp};
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::notification::in_words;
use hyperverge_control_core::report::ReportedOutage;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::TimeSpent;
use serde::Serialize;
use std::collections::BTreeMap;
use utoipa::ToSchema;
use uuid::Uuid;

/// A report. A public one has no targets, causes and internal names.
#[derive(Debug, Serialize, ToSchema)]
pub struct Report {
    pub(crate) title: String,
    pub(super) organisation: String,
    /// In words, such as `March 2026`.
    pub(crate) period: String,
    pub(super) from: ApiTimestamp,
    pub(super) to: ApiTimestamp,
    pub(super) time_zone: String,
    /// With more than 2,000 monitors, counts and durations of checks end some hours before now.
    /// Null if they cover the whole period. Uptime, objectives and outages always do.
    pub(super) checks_until: Option<ApiTimestamp>,
    /// Only the HTML page has it, so that the data of a past period stays the same.
    #[serde(skip)]
    pub(super) created_at: ApiTimestamp,
    pub(super) total: ReportFigures,
    pub(super) days: Vec<ReportDay>,
    /// The objectives whose monitors are all in the report, judged over its period.
    pub(super) objectives: Vec<ReportObjective>,
    pub(super) monitors: Vec<ReportMonitor>,
    pub(super) labels: Vec<ReportGroup>,
    pub(super) regions: Vec<ReportRegion>,
    /// The oldest first, at most 50,000.
    pub(super) outages: Vec<ReportOutage>,
    /// The outages beyond that limit. The figures count them.
    pub(super) outages_left_out: usize,
    pub(super) corrections: Vec<ReportCorrection>,
}

impl Report {
    /// The name of its file, without an extension.
    pub fn file_stem(&self) -> String {
        format!("report-{}", self.days.first().map_or("", |first| &first.day))
    }
}

/// All monitors on one day of the report's time zone.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReportDay {
    #[schema(format = Date, example = "2026-03-12")]
    pub(super) day: String,
    pub(super) time: TimeByVerdict,
}

/// An objective as it is today, judged over the period.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReportObjective {
    pub(super) name: String,
    pub(super) title: Option<String>,
    /// A percentage.
    pub(super) target: f64,
    pub(super) latency: Option<String>,
    pub(super) count_maintenance: bool,
    pub(super) budget: ErrorBudget,
    /// `budget.left` at evenly spaced moments of the period.
    pub(super) curve: Vec<Option<f64>>,
}

/// A monitor, with its last name, labels and target of the period.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReportMonitor {
    pub(super) id: Option<Uuid>,
    pub(super) name: String,
    pub(super) title: Option<String>,
    pub(super) target: Option<String>,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) deleted_at: Option<ApiTimestamp>,
    pub(super) figures: ReportFigures,
    pub(super) regions: Vec<ReportRegion>,
    /// Its uptime on each of the report's `days`.
    pub(super) days: Vec<Option<f64>>,
    #[serde(skip)]
    pub(super) day_times: Vec<TimeSpent>,
}

/// The monitors that had a label, while they had it.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReportGroup {
    pub(super) label: String,
    pub(super) value: String,
    pub(super) figures: ReportFigures,
}

/// An outage that touches the period.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReportOutage {
    pub(super) monitor: String,
    /// The place of its monitor in the report. A deleted monitor may have the same name.
    #[serde(skip)]
    pub(super) place: usize,
    pub(super) started_at: ApiTimestamp,
    /// Null while it goes on.
    pub(super) ended_at: Option<ApiTimestamp>,
    /// The part within the period that is neither maintenance nor excluded.
    pub(super) counted_seconds: f64,
    pub(super) seconds_to_acknowledge: Option<f64>,
    /// Null if it goes on, or ended because the monitor was paused, deleted or without data.
    pub(super) seconds_to_recover: Option<f64>,
    /// A correction added it, and no check saw it.
    pub(super) added: bool,
    pub(super) cause: Option<String>,
    pub(super) incident: Option<Uuid>,
}

impl ReportOutage {
    pub(super) fn new((place, monitor): (usize, &str), outage: &ReportedOutage<'_>) -> Self {
        Self {
            monitor: monitor.to_owned(),
            place,
            started_at: ApiTimestamp::from(outage.time.start),
            ended_at: Some(outage.time.end)
                .filter(|end| *end < Timestamp::MAX)
                .map(ApiTimestamp::from),
            counted_seconds: seconds(outage.counted_ms),
            seconds_to_acknowledge: outage.acknowledged_after_ms.map(seconds),
            seconds_to_recover: outage.recovered_after_ms.map(seconds),
            added: outage.is_added,
            cause: outage.incident.and_then(|it| it.cause.as_deref()).map(|it| in_words(it).into()),
            incident: outage.incident.map(|it| it.id).map(IncidentId::as_uuid),
        }
    }
}

/// A correction that touches the period.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReportCorrection {
    #[serde(flatten)]
    pub(super) span: CorrectedSpan,
    /// Those of its monitors that are in the report.
    pub(super) monitors: Vec<String>,
    #[serde(skip)]
    pub(super) places: Vec<usize>,
}
