//! `GET /incidents`.

use super::build_responses;
use crate::caller::Viewer;
use crate::input::Params;
use crate::page::{Page, PageQuery, Paged};
use crate::v1::named;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::GroupId;
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::incidents::{self, Filter};
use serde::Deserialize;
use std::str::FromStr;
use uuid::Uuid;

/// Pagination and filter parameters. An incident must match all filters.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct IncidentsQuery {
    /// Maximum number of items per page, from 1 to 200.
    #[param(default = 50, minimum = 1, maximum = 200)]
    limit: Option<i64>,
    /// The `next_cursor` from the previous page. Omit to get the first page.
    cursor: Option<String>,
    /// Filter by state: `open`, `acknowledged`, `resolved` or `unresolved` (open or acknowledged).
    state: Option<String>,
    /// Filter by monitor name or ID.
    monitor: Option<String>,
    /// Filter by subject type: `monitor`, `agent`, `region`, `database`, `channel`, `secret` or
    /// `latency`.
    subject: Option<String>,
    /// Filter by scope: `local`, `regional` or `global`.
    scope: Option<String>,
    /// Filter by severity: `critical`, `warning` or `info`.
    severity: Option<String>,
    /// Filter by incident group ID.
    group: Option<Uuid>,
    /// Exclude incidents that ended before this time (RFC 3339).
    since: Option<String>,
    /// Only include incidents that started before this time (RFC 3339).
    until: Option<String>,
}

/// Lists incidents, newest first.
#[utoipa::path(get, path = "/incidents", tag = "incidents", operation_id = "list_incidents",
    params(IncidentsQuery), responses((status = 200, body = Page<types::Incident>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<IncidentsQuery>,
) -> Result<Paged<types::Incident>, Problem> {
    let mut filter = parse_filter(&query)?;
    let page = PageQuery { limit: query.limit, cursor: query.cursor };
    let before_id = page.cursor_id()?;
    let fetch_limit = page.fetch_limit()?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let monitor =
        named::resolve_monitor_id(&mut tx, organisation, query.monitor.as_deref()).await?;
    filter.subject = monitor.map(|id| (SubjectKind::Monitor, id.to_string()));
    let matches =
        incidents::list_page(&mut tx, organisation, &filter, before_id, fetch_limit).await?;
    let Page { items, next_cursor } =
        Paged::new(matches, &page, |incident| incident.id.to_string())?.0;
    Ok(Paged(Page { items: build_responses(&mut tx, organisation, items).await?, next_cursor }))
}

fn parse_filter(query: &IncidentsQuery) -> Result<Filter, Problem> {
    let (resolved, state) = match query.state.as_deref() {
        Some("unresolved") => (Some(false), None),
        state => {
            let message = "must be open, acknowledged, resolved or unresolved";
            (None, parse_enum_param::<IncidentState>("state", state, message)?)
        }
    };
    Ok(Filter {
        resolved,
        state,
        subject: None,
        subject_kind: parse_enum_param(
            "subject",
            query.subject.as_deref(),
            "must be monitor, agent, region, database, channel or secret",
        )?,
        scope: parse_enum_param(
            "scope",
            query.scope.as_deref(),
            "must be local, regional or global",
        )?,
        severity: parse_enum_param(
            "severity",
            query.severity.as_deref(),
            "must be critical, warning or info",
        )?,
        group: query.group.map(GroupId::from_uuid),
        since: parse_time_param("since", query.since.as_deref())?,
        until: parse_time_param("until", query.until.as_deref())?,
    })
}

fn parse_enum_param<T: FromStr>(
    field: &str,
    text: Option<&str>,
    message: &str,
) -> Result<Option<T>, Problem> {
    text.map(|text| text.parse().map_err(|_| Problem::invalid_field(field, message))).transpose()
}

fn parse_time_param(field: &str, text: Option<&str>) -> Result<Option<Timestamp>, Problem> {
    let parse = |text: &str| text.parse::<ApiTimestamp>().map(Timestamp::from);
    text.map(|text| parse(text).map_err(|error| Problem::invalid_field(field, error))).transpose()
}
