//! Aggregates monitors into the rows of a report.

use super::ReportRequest;
use super::figures::ReportRegion;
use super::load::LoadedMonitor;
use super::model::{Report, ReportCorrection, ReportDay, ReportGroup, ReportMonitor, ReportOutage};
use crate::limits::{REPORT_DEFAULT_GROUPS, REPORT_GROUPS, REPORT_OUTAGES};
use hyperverge_api_types::Timestamp as ApiTimestamp;
use hyperverge_control_core::ids::CorrectionId;
use hyperverge_control_core::report::{ReportTotals, select_group_labels, count_label_values, list_outages};
use hyperverge_control_core::selection::SelectedMonitor;
use hyperverge_control_core::series::Histogram;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::{TimeSpent, intersection};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;
use std::ops::Range;

const TITLE: &str = "Availability report";

/// Builds a report one monitor at a time.
#[derive(Debug)]
pub(super) struct Sums<'a> {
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

impl<'a> Sums<'a> {
    pub(super) fn new(
        request: &'a ReportRequest,
        members: &[SelectedMonitor<'a>],
    ) -> Result<Self, FieldProblem> {
        let values = count_label_values(members);
        let labels = match request.group_by.as_deref() {
            Some(label) if values.get(label).is_some_and(|count| *count > REPORT_GROUPS) => {
                return Err(FieldProblem::new(
                    "group_by",
                    format!("must be a label with at most {REPORT_GROUPS} values"),
                ));
            }
            Some(label) => vec![label],
            None if request.is_public => Vec::new(),
            None => select_group_labels(&values, REPORT_DEFAULT_GROUPS),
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
        let (member, times) = (monitor.member, monitor.member.time_ranges());
        let mut own = ReportTotals::default();
        tally(&mut own, monitor, &times);
        if own.time_spent == TimeSpent::default()
            && !member.monitor.existed_before(self.request.period.end)
        {
            return;
        }

        tally(&mut self.total, monitor, &times);
        for label in &self.labels {
            for (value, times) in member.ranges_by_label_value(label) {
                tally(self.groups.entry((label, value)).or_default(), monitor, &times);
            }
        }

        let mut regions: BTreeMap<String, Histogram> = BTreeMap::new();
        for checks in &monitor.checks {
            for all in [&mut regions, &mut self.regions] {
                all.entry(checks.region.clone()).or_default().merge(&checks.histogram);
            }
        }

        let timeline = monitor.past.corrected_timeline().restrict_to(&times);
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
            figures: (&own).into(),
            regions: regions.into_iter().map(ReportRegion::new).collect(),
            days: day_times.iter().map(TimeSpent::uptime).collect(),
            day_times,
        };
        self.add_events(monitor, &times);
        self.monitors.push(row);
    }

    /// Records a monitor's outages and corrections. Must be called before the monitor's row is
    /// pushed.
    fn add_events(&mut self, monitor: &LoadedMonitor<'_>, times: &[Range<Timestamp>]) {
        let (place, name) = (self.monitors.len(), &monitor.member.latest_identity().name);
        let found = list_outages(&monitor.past, &monitor.incidents, times);
        self.outage_count += found.len();
        let listed = found.iter().take(REPORT_OUTAGES - self.outages.len());
        self.outages.extend(listed.map(|outage| ReportOutage::new((place, name), outage)));

        for one in &monitor.past.corrections {
            if times.iter().any(|time| !intersection(time, &one.time).is_empty()) {
                let new = || ReportCorrection {
                    span: one.into(),
                    monitors: Vec::new(),
                    places: Vec::new(),
                };
                let row = self.corrections.entry((one.time.start, one.id)).or_insert_with(new);
                row.monitors.push(name.clone());
                row.places.push(place);
            }
        }
    }

    /// Returns the finished report, leaving `objectives` for the caller to fill in.
    pub(super) fn finish(mut self, organisation: String, now: Timestamp) -> Report {
        let ReportRequest { period, calendar, title, .. } = self.request;
        self.outages.sort_by_key(|outage| outage.started_at);
        let day = |(day, time): (Range<Timestamp>, TimeSpent)| ReportDay {
            day: calendar.to_local(day.start).date().to_string(),
            time: time.into(),
        };
        let group = |((label, value), tally): ((&str, &str), ReportTotals)| ReportGroup {
            label: label.into(),
            value: value.into(),
            figures: (&tally).into(),
        };

        Report {
            title: title.clone().unwrap_or(TITLE.to_owned()),
            organisation,
            period: calendar.describe(period),
            from: ApiTimestamp::from(period.start),
            to: ApiTimestamp::from(period.end),
            time_zone: calendar.time_zone().to_owned(),
            checks_until: None,
            created_at: ApiTimestamp::from(now),
            total: (&self.total).into(),
            days: self.days.into_iter().map(day).collect(),
            objectives: Vec::new(),
            monitors: self.monitors,
            labels: self.groups.into_iter().map(group).collect(),
            regions: self.regions.into_iter().map(ReportRegion::new).collect(),
            outages_left_out: self.outage_count - self.outages.len(),
            outages: self.outages,
            corrections: self.corrections.into_values().collect(),
        }
    }
}

fn tally(sum: &mut ReportTotals, monitor: &LoadedMonitor<'_>, times: &[Range<Timestamp>]) {
    sum.add_monitor(&monitor.past, &monitor.incidents, times);
    let within =
        monitor.checks.iter().filter(|it| times.iter().any(|time| time.contains(&it.starts_at)));
    within.for_each(|it| sum.checks.merge(&it.histogram));
}
