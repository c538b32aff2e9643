//! Lists incidents that match a filter.

use super::{Incident, incident_from_row};
use crate::{Dialect, StoreError, Tx, monitor_search, params};
use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::ids::{GroupId, IncidentId, OrganisationId};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;

/// Criteria for listing incidents.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// `Some(true)` selects resolved incidents, and `Some(false)` selects open or acknowledged
    /// incidents.
    pub resolved: Option<bool>,
    /// Only incidents in this state.
    pub state: Option<IncidentState>,
    pub subject: Option<(SubjectKind, String)>,
    pub subject_kind: Option<SubjectKind>,
    pub scope: Option<Scope>,
    pub severity: Option<Severity>,
    pub group: Option<GroupId>,
    /// Excludes incidents that resolved before this time.
    pub since: Option<Timestamp>,
    /// Only include incidents that started before this time.
    pub until: Option<Timestamp>,
    /// Case-insensitive text to find in the subject's name, the monitor's title, the summary or the group's cause.
    pub text: Option<String>,
    /// Returns only one matching incident per group, preferring unresolved incidents and then the
    /// group's primary incident.
    pub collapse_groups: bool,
}

/// Builds the `FROM` and `WHERE` clauses with an extra condition that can use an index. Without
/// that condition, listing open incidents would scan the whole table.
macro_rules! matching_incidents_sql {
    ($indexed_condition:literal, $in_titled_monitors:literal) => {
        concat!(
            " FROM incidents WHERE organisation_id = $1 AND ",
            $indexed_condition,
            " AND ($3 = 0 OR ($3 = 1 AND resolved_at IS NULL)
                    OR ($3 = 2 AND resolved_at IS NOT NULL))
                AND ($4 = '' OR (subject_kind = $4 AND subject_id = $5))
                AND ($7 = '' OR state = $7)
                AND ($8 = '' OR subject_kind = $8)
                AND ($9 = '' OR scope = $9)
                AND ($10 = '' OR severity = $10)
                AND ($11 = $12 OR group_id = $11)
                AND (resolved_at IS NULL OR resolved_at >= $13)
                AND (started_at < $14 OR opened_at < $14)
                AND ($15 = '' OR LOWER(subject_name || ' ' || summary) LIKE LOWER($15) ESCAPE '!'
                    OR subject_id ",
            $in_titled_monitors,
            " OR group_id IN (SELECT g.id FROM incident_groups g WHERE g.organisation_id = $1
                        AND LOWER(g.cause_value) LIKE LOWER($15) ESCAPE '!'))"
        )
    };
}

/// Selects the SQL for [`list_page`]. The incident that represents a group doesn't depend on the
/// cursor, so the group appears on exactly one page.
macro_rules! list_page_sql {
    (@build $filter:expr, $indexed_condition:literal, $in_titled_monitors:literal) => {
        if $filter.collapse_groups {
            concat!(
                "SELECT *",
                matching_incidents_sql!($indexed_condition, $in_titled_monitors),
                " AND id < $2 AND (group_id IS NULL OR id IN (
                    SELECT DISTINCT FIRST_VALUE(id) OVER (PARTITION BY group_id ORDER BY
                        resolved_at IS NOT NULL,
                        id <> (SELECT g.lead_incident_id FROM incident_groups g
                            WHERE g.organisation_id = $1 AND g.id = incidents.group_id),
                        id)",
                matching_incidents_sql!($indexed_condition, $in_titled_monitors),
                " AND group_id IS NOT NULL)) ORDER BY id DESC LIMIT $6"
            )
        } else {
            concat!(
                "SELECT *",
                matching_incidents_sql!($indexed_condition, $in_titled_monitors),
                " AND id < $2 ORDER BY id DESC LIMIT $6"
            )
        }
    };
    ($tx:expr, $filter:expr, $indexed_condition:literal) => {
        match $tx.dialect() {
            Dialect::Sqlite => list_page_sql!(
                @build $filter, $indexed_condition, "IN (SELECT value FROM json_each($16))"),
            Dialect::Postgres => list_page_sql!(@build $filter, $indexed_condition, "= ANY($16)"),
        }
    };
}

/// Returns a page of incidents with an ID lower than `before_id`, most recent first. IDs are
/// ordered by creation time.
pub async fn list_page(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    filter: &Filter,
    before_id: Option<IncidentId>,
    limit: i64,
) -> Result<Vec<Incident>, StoreError> {
    let state_is_resolved = filter.state.map(|state| state == IncidentState::Resolved);
    let sql = match filter.resolved.or(state_is_resolved) {
        Some(false) => list_page_sql!(tx, filter, "resolved_at IS NULL"),
        _ if filter.group.is_some() => list_page_sql!(tx, filter, "group_id = $11"),
        _ if filter.subject.is_some() => {
            list_page_sql!(tx, filter, "subject_kind = $4 AND subject_id = $5")
        }
        _ => list_page_sql!(tx, filter, "TRUE"),
    };

    let resolved_filter: i64 = match filter.resolved {
        None => 0,
        Some(false) => 1,
        Some(true) => 2,
    };
    let (kind, subject) = match &filter.subject {
        Some((kind, id)) => (kind.as_str(), id.as_str()),
        None => ("", ""),
    };
    let before_id = before_id.unwrap_or(IncidentId::max());

    let titled_monitors = match &filter.text {
        Some(text) => monitor_search::find_by_title(tx, organisation_id, text).await?,
        None => Vec::new(),
    };

    let mut values = params![organisation_id, before_id, resolved_filter, kind, subject, limit];
    values.extend(params![
        filter.state.map_or("", IncidentState::as_str),
        filter.subject_kind.map_or("", SubjectKind::as_str),
        filter.scope.map_or("", Scope::as_str),
        filter.severity.map_or("", Severity::as_str),
        filter.group.unwrap_or(GroupId::nil()),
        GroupId::nil(),
        filter.since.unwrap_or(Timestamp::MIN),
        filter.until.unwrap_or(Timestamp::MAX),
        filter.text.as_deref().map(contains_pattern).unwrap_or_default(),
        Vec::from_iter(titled_monitors.iter().map(ToString::to_string)),
    ]);
    tx.fetch_as(sql, values, incident_from_row).await
}

/// Builds a `LIKE` pattern that matches any string containing `text`, with `!` as the escape
/// character.
fn contains_pattern(text: &str) -> String {
    format!("%{}%", text.replace('!', "!!").replace('%', "!%").replace('_', "!_"))
}
