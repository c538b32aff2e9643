//! Loads the data for a status page from the database.

use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, StatusPageId};
use hyperverge_control_core::status_page::{
    HISTORY_DAYS, MAX_CHARTED_COMPONENTS, PageSnapshot, RegionResponseTimes, ResponseTimes,
    StatusMonitorData, StatusPage, build_snapshot,
};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::incidents::{self, Incident};
use hyperverge_control_store::series::{self, Series};
use hyperverge_control_store::status_pages::{self, StoredPage};
use hyperverge_control_store::{
    Store, StoreError, Tx, charts, heartbeats, monitors, states, uptime_history,
};
use hyperverge_protocol::monitor::Kind;
use std::collections::BTreeSet;

const DAY: TimeDelta = TimeDelta::from_days(1);
const HALF_HOUR: TimeDelta = TimeDelta::from_mins(30);

/// Loads the published page with this current or former name, along with its organisation ID and
/// status.
pub(super) async fn published_page(
    store: &Store,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage, PageSnapshot)>, StoreError> {
    let mut tx = store.read().await?;
    let Some((organisation, stored_page)) = status_pages::find_published(&mut tx, name).await?
    else {
        return Ok(None);
    };
    let status =
        current_status(&mut tx, organisation, &stored_page.page, Some(stored_page.id)).await?;
    Ok(Some((organisation, stored_page, status)))
}

/// Loads response times for the first monitor of each component. Internal region names are replaced
/// with their public labels.
pub(super) async fn response_times(
    tx: &mut Tx,
    organisation: OrganisationId,
    page: &StatusPage,
) -> Result<ResponseTimes, StoreError> {
    let first_monitors = page
        .components()
        .filter_map(|component| Some((&component.name, component.monitors.first()?)));
    let first_monitors: Vec<_> = first_monitors.take(MAX_CHARTED_COMPONENTS).collect();
    let names = first_monitors.iter().map(|(_, monitor)| (*monitor).clone()).collect();
    let ids = monitors::ids_by_name(tx, organisation, names).await?;
    let all_series =
        series::list_for_monitors(tx, organisation, ids.values().copied().collect()).await?;
    let chart_start = tx.now().await?.floor(HALF_HOUR) + HALF_HOUR - DAY;

    let mut times_by_component = ResponseTimes::new();
    for (component, monitor) in first_monitors {
        for public_region in &page.response_times {
            let is_match = |series: &&Series| {
                ids.get(monitor) == Some(&series.monitor_id)
                    && series.region == public_region.region
            };
            let Some(series) = all_series.iter().find(is_match) else { continue };
            let chart =
                charts::load_chart(tx, series, chart_start.to_micros(), HALF_HOUR.to_micros(), 48)
                    .await?;
            let half_hour_medians =
                Vec::from_iter(chart.into_points().into_iter().map(|point| point.p50));
            if half_hour_medians.iter().any(Option::is_some) {
                let times =
                    RegionResponseTimes { label: public_region.label.clone(), half_hour_medians };
                times_by_component.entry(component.clone()).or_default().push(times);
            }
        }
    }
    Ok(times_by_component)
}

/// Loads a page's current status. Posts are only included if `page_id` refers to a saved page.
pub(super) async fn current_status(
    tx: &mut Tx,
    organisation: OrganisationId,
    page: &StatusPage,
    page_id: Option<StatusPageId>,
) -> Result<PageSnapshot, StoreError> {
    let now = tx.now().await?;
    let range = now - HISTORY_DAYS * DAY..now;
    let mut names: Vec<String> = page.monitor_names().into_iter().collect();
    let mut ids = monitors::ids_by_name(tx, organisation, names.clone()).await?;
    names.retain(|name| !ids.contains_key(name));
    ids.extend(monitors::deleted_ids_by_name(tx, organisation, &names, range.start).await?);

    let monitor_ids: Vec<MonitorId> = ids.values().copied().collect();
    let verdicts = states::load_display_verdicts(tx, organisation, &monitor_ids).await?;
    let mut histories = uptime_history::load(
        tx,
        organisation,
        &monitor_ids,
        &(range.start..now + TimeDelta::MILLISECOND),
    )
    .await?;
    let open_incidents = incidents::list_open_for_monitors(tx, organisation, &monitor_ids).await?;
    let failing_states = verdicts.values().filter(|state| state.verdict != Verdict::Up);
    let failing_ids = failing_states
        .map(|state| state.monitor_id)
        .chain(open_incidents.iter().filter_map(Incident::monitor_id));
    let failing_ids = Vec::from_iter(failing_ids.collect::<BTreeSet<MonitorId>>());
    let failing_monitors = states::load_monitors(tx, organisation, &failing_ids).await?;
    let jobs = heartbeats::load_states(tx, organisation, failing_ids).await?;
    let specs = monitors::latest_specs(tx, organisation, monitor_ids).await?;

    let facts = ids.into_iter().map(|(name, id)| {
        let state = verdicts.get(&id);
        let verdict = state.map_or(Verdict::Unknown, |state| state.verdict);
        let history = histories.remove(&id).unwrap_or_default();
        let job = jobs.get(&id).zip(specs.get(&id).filter(|spec| spec.kind == Kind::Heartbeat));
        let facts = StatusMonitorData {
            is_awaiting_run: job.is_some_and(|(pings, spec)| {
                pings.is_awaiting_run(spec, &history.maintenance, now)
            }),
            verdict,
            since: state.map_or(now, |state| state.since),
            is_deleted: names.contains(&name),
            is_paused: specs.get(&id).is_some_and(|spec| !spec.enabled),
            evaluation: failing_monitors
                .iter()
                .find(|monitor| monitor.monitor_id == id)
                .map(|monitor| monitor.compute_verdict(now, verdict)),
            open_incidents: open_incidents
                .iter()
                .filter(|incident| incident.monitor_id() == Some(id))
                .cloned()
                .collect(),
            history,
        };
        (name, facts)
    });
    let facts = facts.collect();

    let mut posts = match page_id {
        Some(id) => status_pages::list_posts(tx, organisation, id, range.start).await?,
        None => Vec::new(),
    };
    posts
        .retain(|post| post.ended_at(now).is_none_or(|end| end.max(post.starts_at) >= range.start));
    Ok(build_snapshot(page, &facts, posts, now))
}
