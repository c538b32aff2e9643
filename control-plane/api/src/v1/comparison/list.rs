//! `GET /region-comparison`.

use super::figures;
use crate::caller::Viewer;
use crate::input::Params;
use crate::limits::COMPARED_SERIES;
use crate::page::{Page, PageQuery, Paged};
use crate::v1::monitors::filter::{labels, search_text};
use crate::v1::named;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::latency::compared;
use hyperverge_control_store::monitors_found::{self, Filter};
use hyperverge_control_store::{Tx, monitors, states};
use hyperverge_protocol::monitor::Kind;
use serde::Deserialize;

const DAY_MS: TimeDelta = TimeDelta::from_days(1);
/// Sort rank of monitors with no incident or slowdown, which are listed last.
const LAST_RANK: u8 = 2;

/// Time range, pagination and filter parameters. A monitor must match all filters.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ComparisonQuery {
    /// Start of the time range. Defaults to one day before `to`.
    from: Option<ApiTimestamp>,
    /// End of the time range. Defaults to the current time.
    to: Option<ApiTimestamp>,
    /// Maximum number of monitors per page, from 1 to 200. Pages may be smaller if the monitors
    /// have many regions.
    #[param(default = 50, minimum = 1, maximum = 200)]
    limit: Option<i64>,
    /// The `next_cursor` from the previous page. Omit to get the first page.
    cursor: Option<String>,
    /// Filter by monitor name or ID.
    monitor: Option<String>,
    /// Case-insensitive substring to search for in the name, target and label values.
    text: Option<String>,
    /// Filter by a comma-separated list of labels. Use `team:payments` to match a value, or `team`
    /// to match any value.
    #[param(example = "team:payments")]
    label: Option<String>,
    /// Only include monitors checked from this region. The response still covers all of their
    /// regions.
    region: Option<String>,
}

/// Compares each monitor's regions over a time range. Response times are accurate to 2%. Monitors
/// with an ongoing incident or slowdown come first, followed by monitors that had one during the
/// range, then the rest. Each group is sorted by name. Heartbeat monitors are excluded because they
/// have no regions.
#[utoipa::path(get, path = "/region-comparison", tag = "fleet", operation_id = "compare_regions",
    params(ComparisonQuery), responses((status = 200, body = Page<types::MonitorComparison>)))]
pub(super) async fn compare(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<ComparisonQuery>,
) -> Result<Paged<types::MonitorComparison>, Problem> {
    let organisation = caller.organisation;
    let page = PageQuery { limit: query.limit, cursor: query.cursor.clone() };
    let limit = page.limit()? as usize;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;

    // Reuse the first page's timestamp on later pages, to keep the sort order stable.
    let (at, after) = page.after()?.map_or(Ok((now, String::new())), |key| position(&key, now))?;
    let to = query.to.map_or(at, |to| Timestamp::from(to).min(at));
    let range = query.from.map_or(to - DAY_MS, Timestamp::from).max(Timestamp::UNIX_EPOCH)..to;
    if range.is_empty() {
        return Err(Problem::field("from", "must be before `to`, and before now"));
    }

    let found = query.find(&mut tx, organisation).await?;
    let ranks = match found.len() > 1 || !after.is_empty() {
        true => compared::rank_affected_monitors(&mut tx, organisation, &range, at).await?,
        false => Default::default(),
    };
    let keyed = |(id, name)| (format!("{}{name}", ranks.get(&id).unwrap_or(&LAST_RANK)), id);
    let mut left: Vec<(String, MonitorId)> =
        found.into_iter().map(keyed).filter(|(key, _)| *key > after).collect();
    left.sort_unstable();

    let ids: Vec<MonitorId> = left.iter().take(limit).map(|(_, id)| *id).collect();
    let watched = states::load_monitors(&mut tx, organisation, &ids).await?;
    let (mut shown, mut series, mut taken) = (Vec::new(), 0, 0);
    while taken < ids.len() && series < COMPARED_SERIES {
        let monitor = watched.iter().find(|it| it.monitor_id == ids[taken]);
        shown.extend(monitor.filter(|it| it.spec.kind != Kind::Heartbeat));
        series += monitor.map_or(0, |it| it.regions.len());
        taken += 1;
    }

    let next = (taken < left.len()).then(|| format!("{at} {}", left[taken - 1].0));
    Ok(Paged::continued(figures::read(&mut tx, organisation, &shown, &range, now).await?, next))
}

fn position(key: &str, now: Timestamp) -> Result<(Timestamp, String), Problem> {
    let read = |(at, after): (&str, &str)| {
        Some((
            Timestamp::from_millis(at.parse().ok()?).clamp(Timestamp::UNIX_EPOCH, now),
            after.to_owned(),
        ))
    };
    let problem = || Problem::field("cursor", "must be the next_cursor of the previous page");
    key.split_once(' ').and_then(read).ok_or_else(problem)
}

impl ComparisonQuery {
    /// Returns the IDs and names of all monitors that match the filters.
    async fn find(
        self,
        tx: &mut Tx,
        organisation: OrganisationId,
    ) -> Result<Vec<(MonitorId, String)>, Problem> {
        let filter = Filter {
            text: search_text(self.text)?,
            labels: self.label.as_deref().map(labels).transpose()?.unwrap_or_default(),
            region: named::region(tx, organisation, self.region.as_deref()).await?,
            ..Filter::default()
        };

        let only = named::monitor(tx, organisation, self.monitor.as_deref()).await?;
        if let Some(id) = only
            && filter.is_empty()
        {
            let monitor = monitors::get(tx, organisation, id).await?;
            return Ok(monitor.map(|it| (id, it.spec.name)).into_iter().collect());
        }

        let mut found = monitors_found::list_names(tx, organisation, &filter, "", usize::MAX).await?;
        found.retain(|(id, _)| only.is_none_or(|only| only == *id));
        Ok(found)
    }
}
