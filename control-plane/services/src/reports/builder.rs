//! Aggregates monitors into the rows of a report.

use super::ReportRequest;
use super::figures::ReportRegion;
use super::load::LoadedMonitor;
use super::model::{Report, ReportCorrection, ReportDay, ReportGroup, ReportMonitor, ReportOutage};
use crate::limits::{MAX_DEFAULT_REPORT_GROUPS, MAX_REPORT_GROUPS, MAX_REPORT_OUTAGES};
use hyperverge_api_types::Timestamp as ApiTimestamp;
use hyperverge_control_core::ids::CorrectionId;
use hyperverge_control_core::report::{
    ReportTotals, count_label_values, list_outages, select_group_labels,
};
use hyperverge_control_core::selection::SelectedMonitor;
use hyperverge_control_core::series::Histogram;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::{MonitorHistory, TimeSpent, intersection};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;
use std::ops::Range;

const DEFAULT_TITLE: &str = "Availability report";

/// Builds a report one monitor at a time.
#[derive(Debug)]
pub(super) struct ReportBuilder<'a> {
    request: &'a ReportRequest,
    /// The label keys to group monitors by.
    labels: Vec<&'a str>,
    total: ReportTotals,
    days: Vec<(Range<Timestamp>, TimeSpent)>,
    groups: BTreeMap<(&'a str, &'a str), ReportTotals>,
    regions: BTreeMap<String, Histogram>,
    monitors: Vec<ReportMonitor>,
    outages: Vec<ReportOutage>,
    outage_count: usize,
    corrections: BTreeMap<(Timestamp, CorrectionId), ReportCorrection>,
}

impl<'a> ReportBuilder<'a> {
    pub(super) fn new(
        request: &'a ReportRequest,
        members: &[SelectedMonitor<'a>],
    ) -> Result<Self, FieldProblem> {
        let value_counts = count_label_values(members);
        let labels = match request.group_by.as_deref() {
            Some(label)
                if value_counts.get(label).is_some_and(|count| *count > MAX_REPORT_GROUPS) =>
            {
                return Err(FieldProblem::new(
                    "group_by",
                    format!("must be a label with at most {MAX_REPORT_GROUPS} values"),
                ));
            }
            Some(label) => vec![label],
            None if request.is_public => Vec::new(),
            None => select_group_labels(&value_counts, MAX_DEFAULT_REPORT_GROUPS),
        };

        let days = request.calendar.split_into_days(&request.period).into_iter();
        Ok(Self {
            request,
            labels,
            total: ReportTotals::default(),
            days: days.map(|day| (day, TimeSpent::default())).collect(),
            groups: BTreeMap::new(),
            regions: BTreeMap::new(),
            monitors: Vec::new(),
            outages: Vec::new(),
            outage_count: 0,
            corrections: BTreeMap::new(),
        })
    }

    pub(super) fn add(&mut self, monitor: &LoadedMonitor<'a>) {
        let member = monitor.member;
        if !has_row(member, &monitor.history, &self.request.period) {
            return;
        }

        let time_ranges = member.time_ranges();
        let mut monitor_totals = ReportTotals::default();
        add_to_totals(&mut monitor_totals, monitor, &time_ranges);
        add_to_totals(&mut self.total, monitor, &time_ranges);
        for label in &self.labels {
            for (value, times) in member.ranges_by_label_value(label) {
                add_to_totals(self.groups.entry((label, value)).or_default(), monitor, &times);
            }
        }

        let mut regions: BTreeMap<String, Histogram> = BTreeMap::new();
        for checks in &monitor.checks {
            for histograms in [&mut regions, &mut self.regions] {
                histograms.entry(checks.region.clone()).or_default().merge(&checks.histogram);
            }
        }

        let timeline = monitor.history.corrected_timeline().restrict_to(&time_ranges);
        let days = self.days.iter_mut().map(|(day, sum)| {
            let time = timeline.time_spent(day.clone());
            *sum += time;
            time
        });
        let day_times = Vec::from_iter(days);

        let row = ReportMonitor {
            id: Some(member.monitor.id.as_uuid()),
            name: member.latest_identity().name.clone(),
            title: monitor.title.clone(),
            target: monitor.target.clone(),
            labels: member.latest_identity().labels.clone(),
            deleted_at: member.monitor.deleted_at.map(ApiTimestamp::from),
            figures: (&monitor_totals).into(),
            regions: regions.into_iter().map(ReportRegion::new).collect(),
            days: day_times.iter().map(TimeSpent::uptime).collect(),
            day_times,
        };
        self.add_events(monitor, &time_ranges);
        self.monitors.push(row);
    }

    /// Records a monitor's outages and corrections. Must be called before the monitor's row is
    /// pushed.
    fn add_events(&mut self, monitor: &LoadedMonitor<'_>, times: &[Range<Timestamp>]) {
        let monitor_index = self.monitors.len();
        let name = &monitor.member.latest_identity().name;
        let monitor_outages = list_outages(&monitor.history, &monitor.incidents, times);
        self.outage_count += monitor_outages.len();
        let listed_outages = monitor_outages.iter().take(MAX_REPORT_OUTAGES - self.outages.len());
        self.outages
            .extend(listed_outages.map(|outage| ReportOutage::new(monitor_index, name, outage)));

        for correction in &monitor.history.corrections {
            if times.iter().any(|time| !intersection(time, &correction.time).is_empty()) {
                let new_row = || ReportCorrection {
                    span: correction.into(),
                    monitors: Vec::new(),
                    places: Vec::new(),
                };
                let row = self
                    .corrections
                    .entry((correction.time.start, correction.id))
                    .or_insert_with(new_row);
                row.monitors.push(name.clone());
                row.places.push(monitor_index);
            }
        }
    }

    /// Returns the finished report, leaving `objectives` for the caller to fill in.
    pub(super) fn finish(mut self, organisation: String, now: Timestamp) -> Report {
        let ReportRequest { period, calendar, title, .. } = self.request;
        self.outages.sort_by_key(|outage| outage.started_at);
        let day_row = |(day_row, time): (Range<Timestamp>, TimeSpent)| ReportDay {
            day: calendar.to_local(day_row.start).date().to_string(),
            time: time.into(),
        };
        let group_row = |((label, value), totals): ((&str, &str), ReportTotals)| ReportGroup {
            label: label.into(),
            value: value.into(),
            figures: (&totals).into(),
        };

        Report {
            title: title.clone().unwrap_or(DEFAULT_TITLE.to_owned()),
            organisation,
            period: calendar.describe(period),
            from: ApiTimestamp::from(period.start),
            to: ApiTimestamp::from(period.end),
            time_zone: calendar.time_zone().to_owned(),
            checks_until: None,
            warning: None,
            created_at: ApiTimestamp::from(now),
            total: (&self.total).into(),
            days: self.days.into_iter().map(day_row).collect(),
            objectives: Vec::new(),
            monitors: self.monitors,
            labels: self.groups.into_iter().map(group_row).collect(),
            regions: self.regions.into_iter().map(ReportRegion::new).collect(),
            outages_left_out: self.outage_count - self.outages.len(),
            outages: self.outages,
            corrections: self.corrections.into_values().collect(),
        }
    }
}

fn add_to_totals(
    totals: &mut ReportTotals,
    monitor: &LoadedMonitor<'_>,
    time_ranges: &[Range<Timestamp>],
) {
    totals.add_monitor(&monitor.history, &monitor.incidents, time_ranges);
    let checks_in_range = monitor
        .checks
        .iter()
        .filter(|checks| time_ranges.iter().any(|time| time.contains(&checks.starts_at)));
    checks_in_range.for_each(|checks| totals.checks.merge(&checks.histogram));
}

/// Returns `true` if a report for `period` lists the monitor. A monitor that was created after the
/// period is only listed if it has history in the period, such as a correction.
pub(super) fn has_row(
    member: &SelectedMonitor<'_>,
    history: &MonitorHistory,
    period: &Range<Timestamp>,
) -> bool {
    if member.monitor.existed_before(period.end) {
        return true;
    }
    let mut totals = ReportTotals::default();
    totals.add_monitor(history, &[], &member.time_ranges());
    totals.time_spent != TimeSpent::default()
}
