//! `GET /region-differences`.

use crate::caller::Viewer;
use crate::input::Params;
use crate::limits::{MAX_DIFFERING_MONITORS, MAX_MONITORS_PER_DIFFERENCE, UNCACHED_DIFFERING_MONITORS};
use crate::page::{Page, PageQuery, Paged};
use crate::v1::monitors::filter::labels;
use crate::v1::named;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::differences::{ComparedMonitor, Difference, differences};
use hyperverge_control_core::ids::{OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::latency::compared;
use hyperverge_control_store::monitors_found::has_labels;
use hyperverge_control_store::{Store, StoreError};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use tokio::sync::Mutex;

/// Pagination and filter parameters.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct DifferencesQuery {
    /// Maximum number of items per page, from 1 to 200.
    #[param(default = 50, minimum = 1, maximum = 200)]
    limit: Option<i64>,
    /// The `next_cursor` from the previous page. Omit to get the first page.
    cursor: Option<String>,
    /// Only include differences in this region, and slowdowns that affect it along with all other
    /// regions.
    region: Option<String>,
    /// Filter by monitor name or ID.
    monitor: Option<String>,
    /// Filter by a comma-separated list of monitor labels, such as `team:payments`.
    #[param(example = "team:payments")]
    label: Option<String>,
}

/// Lists current differences between regions: failures first, then latency anomalies, then outdated
/// certificates. Monitors with the same region and cause are grouped into one item.
#[utoipa::path(get, path = "/region-differences", tag = "fleet", operation_id = "list_region_differences",
    params(DifferencesQuery), responses((status = 200, body = Page<types::RegionDifference>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<DifferencesQuery>,
) -> Result<Paged<types::RegionDifference>, Problem> {
    let page = PageQuery { limit: query.limit, cursor: query.cursor };
    let (skipped, rows) = (page.after_number()?, page.rows()? as usize);
    let wanted = query.label.as_deref().map(labels).transpose()?.unwrap_or_default();

    let mut tx = api.shared.store.read().await?;
    let region = named::region(&mut tx, caller.organisation, query.region.as_deref()).await?;
    let only = named::monitor(&mut tx, caller.organisation, query.monitor.as_deref()).await?;
    drop(tx);

    let is_asked = |id: RegionId| region.as_ref().is_none_or(|region| region.id == id);
    let monitors = api.differences.read(&api.shared.store, caller.organisation).await?;
    let mut found = differences(monitors.iter().filter(|it| {
        only.is_none_or(|id| id == it.id)
            && has_labels(&it.labels, &wanted)
            && it.regions.iter().any(|region| is_asked(region.id))
    }));
    found.retain(|it| it.representative.region.is_none_or(|region| is_asked(region.id)));

    let numbered = (1..).zip(found).filter(|(number, _)| *number > skipped).take(rows).collect();
    Ok(Paged::new(numbered, &page, |(number, _)| number.to_string())?.map(|(_, it)| view(it)))
}

fn view(difference: Difference<'_>) -> types::RegionDifference {
    let summary = difference.summary();
    let Difference { representative: typical, findings } = difference;
    let monitors =
        findings.iter().take(MAX_MONITORS_PER_DIFFERENCE).map(|it| types::DifferingMonitor {
            id: it.monitor.id.as_uuid(),
            name: it.monitor.name.clone(),
            since: ApiTimestamp::from(it.since),
            what: it.detail.clone(),
        });
    types::RegionDifference {
        region: typical.region.map(|region| region.name.clone()),
        kind: typical.kind.to_string(),
        cause: typical.cause.map(str::to_owned),
        since: ApiTimestamp::from(typical.since),
        what: typical.description,
        elsewhere: typical.other_regions.description().to_owned(),
        summary,
        monitor_count: findings.len() as u64,
        monitors: monitors.collect(),
    }
}

/// Per-organisation cache of the monitors whose results differ between regions.
///
/// Every open console polls for differences. When many monitors differ, sharing the result limits
/// the cost to 10% of a CPU core.
#[derive(Debug, Default)]
pub(crate) struct DifferenceCache(Mutex<BTreeMap<OrganisationId, Arc<Mutex<Reading>>>>);

#[derive(Debug, Default)]
struct Reading {
    valid: Range<Timestamp>,
    monitors: Arc<[ComparedMonitor]>,
}

impl DifferenceCache {
    async fn read(
        &self,
        store: &Store,
        organisation: OrganisationId,
    ) -> Result<Arc<[ComparedMonitor]>, StoreError> {
        let reading = self.0.lock().await.entry(organisation).or_default().clone();
        let mut reading = reading.lock().await;
        let mut tx = store.read().await?;
        let now = tx.now().await?;
        if reading.monitors.len() <= UNCACHED_DIFFERING_MONITORS || !reading.valid.contains(&now) {
            let began = hyperverge_control_base::clock::wall();
            let ids = compared::find_divergent_monitors(&mut tx, organisation, MAX_DIFFERING_MONITORS).await?;
            reading.monitors = compared::load_monitors(&mut tx, organisation, &ids, now).await?.into();
            reading.valid = now..now + 10 * (hyperverge_control_base::clock::wall() - began);
        }
        Ok(reading.monitors.clone())
    }
}
