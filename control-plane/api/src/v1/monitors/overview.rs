//! `GET /overview`: lists monitors with their state in each region.

use super::filter::MonitorFilter;
use crate::caller::Viewer;
use crate::from_stored::FromStored;
use crate::page::{ListQuery, Page, PageQuery, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::monitors::Monitor;
use hyperverge_control_store::states;
use serde::Serialize;
use std::collections::BTreeMap;
use uuid::Uuid;

/// A monitor with its state in each region.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = MonitorOverview)]
pub(super) struct MonitorOverviewView {
    id: Uuid,
    name: String,
    target: String,
    enabled: bool,
    #[serde(flatten)]
    seen: types::MonitorRegions,
}

/// Lists monitors with their state in each region, sorted by name.
#[utoipa::path(get, path = "/overview", tag = "monitors", operation_id = "overview",
    params(PageQuery, MonitorFilter), responses((status = 200, body = Page<MonitorOverviewView>)))]
pub(super) async fn overview(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    ListQuery { page, filter }: ListQuery<MonitorFilter>,
) -> Result<Paged<MonitorOverviewView>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let Page { items, next_cursor } =
        filter.load_page(&mut tx, caller.organisation, &page).await?.0;

    let ids: Vec<MonitorId> = items.iter().map(|monitor| monitor.id).collect();
    let overviews = states::load_overviews(&mut tx, caller.organisation, &ids, now).await?;
    let mut states_by_monitor: BTreeMap<MonitorId, types::MonitorRegions> = overviews
        .into_iter()
        .map(|overview| (overview.monitor_id, FromStored::from_stored(overview)))
        .collect();
    let items = items.into_iter().filter_map(|monitor| {
        let region_states = states_by_monitor.remove(&monitor.id)?;
        Some(to_response(monitor, region_states))
    });
    Ok(Paged(Page { items: items.collect(), next_cursor }))
}

fn to_response(monitor: Monitor, region_states: types::MonitorRegions) -> MonitorOverviewView {
    let Monitor { id, spec, .. } = monitor;
    MonitorOverviewView {
        id: id.as_uuid(),
        name: spec.name,
        target: spec.target,
        enabled: spec.enabled,
        seen: region_states,
    }
}
