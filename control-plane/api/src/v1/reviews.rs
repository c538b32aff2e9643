//! `GET /expirations` and `GET /alert-counts`, which summarise all monitors for routine reviews.

use crate::caller::Viewer;
use crate::limits::MAX_MONITORS_PER_EXPIRATION;
use crate::page::{ListQuery, Page, PageQuery, Paged};
use crate::v1::monitors::filter::parse_selector;
use crate::v1::named;
use crate::{Api, Problem, Timestamp as ApiTimestamp, teams};
use axum::extract::State;
use hyperverge_api_types::{AlertCount, Expiration};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::notification::{Selector, TEAM_LABEL};
use hyperverge_control_core::report::ReportTotals;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::limits::HISTORY_BATCH_SIZE;
use hyperverge_control_store::expirations::{self, MonitorExpiry};
use hyperverge_control_store::incidents::counts;
use hyperverge_control_store::{Tx, monitors, uptime_history};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::Deserialize;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::slice;
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

const DEFAULT_EXPIRY_WINDOW: Span = Span::from_secs(30 * 86_400);
const DEFAULT_ALERT_PERIOD: TimeDelta = TimeDelta::from_days(7);
const CERTIFICATE: &str = "certificate";
const DOMAIN: &str = "domain";

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list_expirations)).routes(routes!(list_alert_counts))
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ExpirationsQuery {
    /// How far to look ahead.
    #[param(value_type = Option<String>, default = "30d")]
    within: Option<Span>,
    /// Filter by kind: `certificate` or `domain`.
    kind: Option<String>,
    /// Filter by a label selector, such as `team=payments,env!=staging`.
    label: Option<String>,
    /// Only include monitors that belong to one of these comma-separated teams.
    team: Option<String>,
}

/// Lists the certificates and domain registrations that expire soon or have expired, earliest first.
/// Certificates come from every enabled monitor that uses TLS, and registrations from enabled
/// `domain` monitors.
#[utoipa::path(get, path = "/expirations", tag = "monitors", operation_id = "list_expirations",
    params(PageQuery, ExpirationsQuery), responses((status = 200, body = Page<Expiration>)))]
async fn list_expirations(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    ListQuery { page, filter: query }: ListQuery<ExpirationsQuery>,
) -> Result<Paged<Expiration>, Problem> {
    let kinds = [CERTIFICATE, DOMAIN].map(|kind| (kind, kind));
    let kind = named::parse_choice("kind", query.kind.as_deref(), &kinds)?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let selection = Selection::parse(query.label.as_deref(), query.team.as_deref())?;
    let window_ms = query.within.unwrap_or(DEFAULT_EXPIRY_WINDOW).as_millis();
    let until = tx.now().await?.as_millis().saturating_add_unsigned(window_ms);
    let until = Timestamp::from_millis(until);

    let mut items = Vec::new();
    for listed_kind in [CERTIFICATE, DOMAIN] {
        let mut monitors = match listed_kind {
            _ if kind.is_some_and(|kind| kind != listed_kind) => continue,
            DOMAIN => expirations::list_domains(&mut tx, organisation, until).await?,
            _ => expirations::list_certificates(&mut tx, organisation, until).await?,
        };
        let ids = monitors.iter().map(|monitor| monitor.id).collect();
        let specs = selection.load_specs(&mut tx, organisation, ids).await?;
        monitors.retain(|monitor| specs.contains_key(&monitor.id));
        items.extend(group_by_host(listed_kind, monitors));
    }
    items.sort_by_key(|item| item.expires_at);
    Paged::by_position(items, &page)
}

/// Combines the monitors that observe the same expiry on the same host.
fn group_by_host(kind: &str, mut monitors: Vec<MonitorExpiry>) -> Vec<Expiration> {
    monitors
        .sort_by(|a, b| (a.expires_at, &a.host, &a.name).cmp(&(b.expires_at, &b.host, &b.name)));

    let groups = monitors.chunk_by(|a, b| a.expires_at == b.expires_at && a.host == b.host);
    let to_item = |group: &[MonitorExpiry]| {
        let listed = group.iter().take(MAX_MONITORS_PER_EXPIRATION);
        Expiration {
            kind: kind.to_owned(),
            host: group[0].host.clone(),
            expires_at: group[0].expires_at.into(),
            monitor_count: group.len() as u64,
            monitors: listed.map(|monitor| monitor.name.clone()).collect(),
        }
    };
    groups.map(to_item).collect()
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct AlertCountsQuery {
    /// The start of the period. Defaults to seven days before its end.
    since: Option<ApiTimestamp>,
    /// The end of the period. Defaults to now.
    until: Option<ApiTimestamp>,
    /// Filter by a label selector, such as `team=payments,env!=staging`.
    label: Option<String>,
    /// Only include monitors that belong to one of these comma-separated teams.
    team: Option<String>,
}

/// Lists the monitors with incidents that started in a period, including deleted monitors. Monitors
/// that alerted come first, ranked by their alerts or outages, whichever are more.
/// Use `POST /backtests` to try other settings for a noisy monitor.
#[utoipa::path(get, path = "/alert-counts", tag = "incidents", operation_id = "list_alert_counts",
    params(PageQuery, AlertCountsQuery), responses((status = 200, body = Page<AlertCount>)))]
async fn list_alert_counts(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    ListQuery { page, filter: query }: ListQuery<AlertCountsQuery>,
) -> Result<Paged<AlertCount>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let end = query.until.map_or(now, Timestamp::from).min(now);
    let start = query.since.map_or(end - DEFAULT_ALERT_PERIOD, Timestamp::from);
    if start >= end {
        return Err(Problem::invalid_field("since", "must be in the past, and before `until`"));
    }

    let period = start..end;
    let selection = Selection::parse(query.label.as_deref(), query.team.as_deref())?;
    let counts = counts::count_by_monitor(&mut tx, organisation, period.clone()).await?;

    let mut items = Vec::new();
    for batch in counts.chunks(HISTORY_BATCH_SIZE) {
        let ids = batch.iter().map(|count| count.monitor_id).collect();
        let specs = selection.load_specs(&mut tx, organisation, ids).await?;
        let ids = Vec::from_iter(specs.keys().copied());
        let existing = monitors::names_by_id(&mut tx, organisation, ids.clone()).await?;
        let mut histories = uptime_history::load(&mut tx, organisation, &ids, &period).await?;
        let mut incidents =
            uptime_history::outage_incidents(&mut tx, organisation, &ids, &period).await?;

        for count in batch {
            let id = count.monitor_id;
            let Some(spec) = specs.get(&id) else { continue };
            let mut totals = ReportTotals::default();
            totals.add_monitor(
                &histories.remove(&id).unwrap_or_default(),
                &incidents.remove(&id).unwrap_or_default(),
                slice::from_ref(&period),
            );
            items.push(AlertCount {
                monitor_id: id.as_uuid(),
                monitor: spec.name.clone(),
                deleted: !existing.contains_key(&id),
                alerts: count.alerts.unsigned_abs(),
                incidents: count.incidents.unsigned_abs(),
                outages: totals.outage_count as u64,
                duration_seconds: (count.duration_ms.max(0) / 1_000).unsigned_abs(),
                last_started_at: count.last_started_at.into(),
            });
        }
    }

    // A flapping monitor has few alerts, because its outages share an incident.
    items.sort_by_key(|item| {
        let noise = (item.alerts > 0, item.alerts.max(item.outages), item.alerts, item.incidents);
        (Reverse((noise, item.last_started_at)), item.monitor_id)
    });
    Paged::by_position(items, &page)
}

/// A request's filters.
struct Selection {
    labels: Selector,
    teams: Vec<String>,
}

impl Selection {
    fn parse(label: Option<&str>, team: Option<&str>) -> Result<Self, Problem> {
        Ok(Self { labels: parse_selector(label)?, teams: teams::parse_filter(team)? })
    }

    /// Returns the latest specifications of the monitors that match, including deleted monitors.
    async fn load_specs(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        ids: Vec<MonitorId>,
    ) -> Result<BTreeMap<MonitorId, Arc<MonitorSpec>>, Problem> {
        let mut specs = monitors::latest_specs(tx, organisation, ids).await?;
        specs.retain(|_, spec| {
            let team = spec.labels.get(TEAM_LABEL);
            self.labels.matches(&spec.labels)
                && (self.teams.is_empty() || team.is_some_and(|team| self.teams.contains(team)))
        });
        Ok(specs)
    }
}
