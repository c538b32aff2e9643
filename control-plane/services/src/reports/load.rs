//! Loads the report data for a batch of monitors.

use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::selection::SelectedMonitor;
use hyperverge_control_core::series::Histogram;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::{MonitorHistory, OutageIncident};
use hyperverge_control_store::{Store, StoreError, durations, monitors, series, uptime_history};
use std::ops::Range;

/// The data that a report needs about one monitor.
#[derive(Debug)]
pub(super) struct LoadedMonitor<'a> {
    pub(super) member: &'a SelectedMonitor<'a>,
    /// The monitor's current title, so that a title added after the period still appears in a
    /// customer's report.
    pub(super) title: Option<String>,
    /// The monitor's target at the end of the period.
    pub(super) target: Option<String>,
    pub(super) history: MonitorHistory,
    pub(super) incidents: Vec<OutageIncident>,
    pub(super) checks: Vec<RegionChecks>,
}

/// One region's checks during a single time range from [`SelectedMonitor::periods`].
#[derive(Debug)]
pub(super) struct RegionChecks {
    pub(super) region: String,
    pub(super) starts_at: Timestamp,
    pub(super) histogram: Histogram,
}

pub(super) async fn load_monitors<'a>(
    store: &Store,
    organisation: OrganisationId,
    members: &'a [SelectedMonitor<'a>],
    period: &Range<Timestamp>,
    checks_until: Option<Timestamp>,
) -> Result<Vec<LoadedMonitor<'a>>, StoreError> {
    let tx = &mut store.read().await?;
    let ids = Vec::from_iter(members.iter().map(|member| member.monitor.id));
    // Read up to the current time, because an outage may end after the reporting period.
    let history_range = period.start..tx.now().await? + TimeDelta::MILLISECOND;
    let mut histories = uptime_history::load(tx, organisation, &ids, &history_range).await?;
    let mut incidents = uptime_history::outage_incidents(tx, organisation, &ids, period).await?;
    let mut specs_at_end = uptime_history::specs_before(tx, organisation, &ids, period.end).await?;
    let current_specs = monitors::latest_specs(tx, organisation, ids.clone()).await?;
    let all_series = series::list_for_monitors(tx, organisation, ids).await?;

    let mut loaded_monitors = Vec::new();
    let mut queries = Vec::new();
    let mut query_owners = Vec::new();
    for member in members {
        let id = &member.monitor.id;
        for series in all_series.iter().filter(|series| series.monitor_id == *id) {
            let cutoff = checks_until.unwrap_or(period.end);
            for (time, _) in member.periods.iter().filter(|(time, _)| time.start < cutoff) {
                queries.push((series.id, time.start..time.end.min(cutoff)));
                query_owners.push((loaded_monitors.len(), series, time.start));
            }
        }
        loaded_monitors.push(LoadedMonitor {
            member,
            title: current_specs.get(id).and_then(|spec| spec.title.clone()),
            target: specs_at_end.remove(id).map(|spec| spec.target),
            history: histories.remove(id).unwrap_or_default(),
            incidents: incidents.remove(id).unwrap_or_default(),
            checks: Vec::new(),
        });
    }

    let histograms = durations::load_histograms(tx, &queries).await?;
    for ((index, series, starts_at), histogram) in query_owners.into_iter().zip(histograms) {
        if histogram != Histogram::default() {
            loaded_monitors[index].checks.push(RegionChecks {
                region: series.region.clone(),
                starts_at,
                histogram,
            });
        }
    }
    Ok(loaded_monitors)
}
