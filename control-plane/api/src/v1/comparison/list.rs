//! `GET /region-comparison`.

use super::order::{Listing, Order};
use super::stats;
use crate::caller::Viewer;
use crate::input::Params;
use crate::limits::COMPARISON_SERIES_PER_PAGE;
use crate::page::{Page, PageQuery, Paged};
use crate::v1::monitors::filter::{parse_selector, validate_search_text};
use crate::v1::named;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::latency::region_comparison;
use hyperverge_control_store::monitor_search::{self, Filter};
use hyperverge_control_store::{Tx, monitors, states};
use hyperverge_protocol::monitor::Kind;
use serde::Deserialize;

const DAY: TimeDelta = TimeDelta::from_days(1);
/// Sort rank of monitors with no incident or slowdown, which are listed last.
const HEALTHY_RANK: u8 = 2;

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
    /// Filter by a label selector, such as `team=payments,env!=staging`.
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
    let (as_of, after_key) =
        page.decode_cursor()?.map_or(Ok((now, String::new())), |key| parse_cursor(&key, now))?;
    let to = query.to.map_or(as_of, |to| Timestamp::from(to).min(as_of));
    let range = query.from.map_or(to - DAY, Timestamp::from).max(Timestamp::UNIX_EPOCH)..to;
    if range.is_empty() {
        return Err(Problem::invalid_field("from", "must be in the past and earlier than `to`"));
    }

    let filters = [&query.monitor, &query.text, &query.label, &query.region].map(Clone::clone);
    let listing = Listing { organisation, as_of, range: range.clone(), filters };
    let order = match api.comparison_orders.take(&listing) {
        Some(order) => order,
        None => query.sort_monitors(&mut tx, &listing).await?,
    };
    let remaining_monitors = &order[order.partition_point(|(key, _)| *key <= after_key)..];

    let ids: Vec<MonitorId> = remaining_monitors.iter().take(limit).map(|(_, id)| *id).collect();
    let loaded_monitors = states::load_monitors(&mut tx, organisation, &ids).await?;
    let mut page_monitors = Vec::new();
    let mut series_count = 0;
    let mut processed_count = 0;
    while processed_count < ids.len() && series_count < COMPARISON_SERIES_PER_PAGE {
        let monitor =
            loaded_monitors.iter().find(|monitor| monitor.monitor_id == ids[processed_count]);
        page_monitors.extend(monitor.filter(|monitor| monitor.spec.kind != Kind::Heartbeat));
        series_count += monitor.map_or(0, |monitor| monitor.regions.len());
        processed_count += 1;
    }

    let next_cursor = (processed_count < remaining_monitors.len())
        .then(|| format!("{as_of} {}", remaining_monitors[processed_count - 1].0));
    // The console polls the first page, which would evict the listings that are being paged.
    if next_cursor.is_some() && !after_key.is_empty() {
        api.comparison_orders.insert(listing, order);
    }
    Ok(Paged::with_next_key(
        stats::load(&mut tx, organisation, &page_monitors, &range, now).await?,
        next_cursor,
    ))
}

fn parse_cursor(key: &str, now: Timestamp) -> Result<(Timestamp, String), Problem> {
    let parse = |(as_of, after_key): (&str, &str)| {
        Some((
            Timestamp::from_millis(as_of.parse().ok()?).clamp(Timestamp::UNIX_EPOCH, now),
            after_key.to_owned(),
        ))
    };
    let invalid_cursor =
        || Problem::invalid_field("cursor", "must be the next_cursor value from the previous page");
    key.split_once(' ').and_then(parse).ok_or_else(invalid_cursor)
}

impl ComparisonQuery {
    async fn sort_monitors(self, tx: &mut Tx, listing: &Listing) -> Result<Order, Problem> {
        let Listing { organisation, as_of, range, .. } = listing;
        let is_first_page = self.cursor.is_none();
        let matches = self.find_monitors(tx, *organisation).await?;
        let ranks = if matches.len() > 1 || !is_first_page {
            region_comparison::rank_affected_monitors(tx, *organisation, range, *as_of).await?
        } else {
            Default::default()
        };

        let with_sort_key =
            |(id, name)| (format!("{}{name}", ranks.get(&id).unwrap_or(&HEALTHY_RANK)), id);
        let mut order: Vec<_> = matches.into_iter().map(with_sort_key).collect();
        order.sort_unstable();
        Ok(order.into())
    }

    /// Returns the IDs and names of all monitors that match the filters.
    async fn find_monitors(
        self,
        tx: &mut Tx,
        organisation: OrganisationId,
    ) -> Result<Vec<(MonitorId, String)>, Problem> {
        let filter = Filter {
            text: validate_search_text(self.text)?,
            labels: parse_selector(self.label.as_deref())?,
            region: named::resolve_region(tx, organisation, self.region.as_deref()).await?,
            ..Filter::default()
        };

        let requested_id =
            named::resolve_monitor_id(tx, organisation, self.monitor.as_deref()).await?;
        if let Some(id) = requested_id
            && filter.is_empty()
        {
            let monitor = monitors::get(tx, organisation, id).await?;
            return Ok(monitor.map(|monitor| (id, monitor.spec.name)).into_iter().collect());
        }

        let mut matches =
            monitor_search::list_names(tx, organisation, &filter, "", usize::MAX).await?;
        matches.retain(|(id, _)| requested_id.is_none_or(|requested_id| requested_id == *id));
        Ok(matches)
    }
}
