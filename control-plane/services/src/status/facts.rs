//! Loads the data for a status page from the database.

use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, StatusPageId};
use hyperverge_control_core::status_page::{
    HISTORY_DAYS, MonitorFacts, RegionResponseTimes, ResponseTimes, PageSnapshot, StatusPage, MAX_CHARTED_COMPONENTS, build_snapshot,
};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::incidents::{self, Incident};
use hyperverge_control_store::series::{self, Series};
use hyperverge_control_store::status_pages::{self, StoredPage};
use hyperverge_control_store::{Store, StoreError, Tx, charts, monitors, pasts, states};
use std::collections::BTreeSet;

const DAY_MS: TimeDelta = TimeDelta::from_days(1);
const HALF_HOUR_MS: TimeDelta = TimeDelta::from_mins(30);

/// Loads the published page with this current or former name, along with its organisation ID and
/// status.
pub(super) async fn standing_of(
    store: &Store,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage, PageSnapshot)>, StoreError> {
    let mut tx = store.read().await?;
    let Some((organisation, stored)) = status_pages::find_published(&mut tx, name).await? else {
        return Ok(None);
    };
    let standing = now(&mut tx, organisation, (&stored.page, Some(stored.id))).await?;
    Ok(Some((organisation, stored, standing)))
}

/// Loads response times for the first monitor of each component. Internal region names are replaced
/// with their public labels.
pub(super) async fn response_times(
    tx: &mut Tx,
    organisation: OrganisationId,
    page: &StatusPage,
) -> Result<ResponseTimes, StoreError> {
    let firsts = page.components().filter_map(|part| Some((&part.name, part.monitors.first()?)));
    let firsts: Vec<_> = firsts.take(MAX_CHARTED_COMPONENTS).collect();
    let names = firsts.iter().map(|(_, monitor)| (*monitor).clone()).collect();
    let ids = monitors::ids_by_name(tx, organisation, names).await?;
    let all = series::list_for_monitors(tx, organisation, ids.values().copied().collect()).await?;
    let from = tx.now().await?.floor(HALF_HOUR_MS) + HALF_HOUR_MS - DAY_MS;

    let mut found = ResponseTimes::new();
    for (part, monitor) in firsts {
        for public in &page.response_times {
            let is_it = |it: &&Series| {
                ids.get(monitor) == Some(&it.monitor_id) && it.region == public.region
            };
            let Some(one) = all.iter().find(is_it) else { continue };
            let chart =
                charts::load_chart(tx, one, from.to_micros(), HALF_HOUR_MS.to_micros(), 48).await?;
            let half_hours = Vec::from_iter(chart.into_points().into_iter().map(|point| point.p50));
            if half_hours.iter().any(Option::is_some) {
                let times = RegionResponseTimes { label: public.label.clone(), half_hour_medians: half_hours };
                found.entry(part.clone()).or_default().push(times);
            }
        }
    }
    Ok(found)
}

/// Loads a page's current status. Posts are only included if `page_id` refers to a saved page.
pub(super) async fn now(
    tx: &mut Tx,
    organisation: OrganisationId,
    (page, stored): (&StatusPage, Option<StatusPageId>),
) -> Result<PageSnapshot, StoreError> {
    let now = tx.now().await?;
    let range = now - HISTORY_DAYS * DAY_MS..now;
    let mut names: Vec<String> = page.monitor_names().into_iter().collect();
    let mut ids = monitors::ids_by_name(tx, organisation, names.clone()).await?;
    names.retain(|name| !ids.contains_key(name));
    ids.extend(monitors::deleted_ids_by_name(tx, organisation, &names, range.start).await?);

    let all: Vec<MonitorId> = ids.values().copied().collect();
    let verdicts = states::load_display_verdicts(tx, organisation, &all).await?;
    let mut pasts =
        pasts::load(tx, organisation, &all, &(range.start..now + TimeDelta::MILLISECOND)).await?;
    let open = incidents::list_open_for_monitors(tx, organisation, &all).await?;
    let failing = verdicts.values().filter(|state| state.verdict.severity_rank() > 0);
    let failing =
        failing.map(|state| state.monitor_id).chain(open.iter().filter_map(Incident::monitor_id));
    let failing = Vec::from_iter(failing.collect::<BTreeSet<MonitorId>>());
    let watched = states::load_monitors(tx, organisation, &failing).await?;
    let specs = monitors::latest_specs(tx, organisation, all).await?;

    let facts = ids.into_iter().map(|(name, id)| {
        let state = verdicts.get(&id);
        let verdict = state.map_or(Verdict::Unknown, |state| state.verdict);
        let facts = MonitorFacts {
            verdict,
            since: state.map_or(now, |state| state.since),
            is_deleted: names.contains(&name),
            is_paused: specs.get(&id).is_some_and(|spec| !spec.enabled),
            evaluation: watched
                .iter()
                .find(|it| it.monitor_id == id)
                .map(|it| it.compute_verdict(now, verdict)),
            open_incidents: open.iter().filter(|it| it.monitor_id() == Some(id)).cloned().collect(),
            history: pasts.remove(&id).unwrap_or_default(),
        };
        (name, facts)
    });
    let facts = facts.collect();

    let posts = match stored {
        Some(id) => status_pages::list_posts(tx, organisation, id, range.start).await?,
        None => Vec::new(),
    };
    Ok(build_snapshot(page, &facts, posts, now))
}
