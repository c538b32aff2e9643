//! Shared implementation of silences and maintenance windows. The `text` field holds a silence's
//! comment or a window's name.

use super::maintenance_windows::has_expired;
use crate::resource::table::{self, TableResource};
use crate::resource::{self, Context, Identity, Kind, ListFilter, Resource, Stored, Writable};
use crate::{Problem, Timestamp as ApiTimestamp, limits};
use hyperverge_api_types as types;
use hyperverge_api_types::SuppressionState;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::notification::ANY;
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_MONITORS;
use hyperverge_control_core::notification::name_changes::NameChanges;
use hyperverge_control_core::notification::repeat::{MAX_RECURRENCE_GAP, NEVER, Recurrence};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::selection::Selection;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::suppressions::{MAINTENANCE_WINDOWS, SILENCES, StoredSuppression};
use hyperverge_control_store::{Record, StoreError, Table, Value, incidents, monitors, params};
use hyperverge_protocol::json::{Draft, merge_problems};
use hyperverge_protocol::problem::FieldProblem;
use serde::Serialize;
use std::collections::BTreeSet;
use std::ops::Range;

fn matchers_from_request(body: types::Matchers) -> Matchers {
    Matchers { labels: body.labels, selector: body.selector, monitors: body.monitors }
}

fn recurrence_to_response(recurrence: Recurrence) -> types::Repeats {
    let Recurrence { weekdays, monthly, time_zone, until, .. } = recurrence;
    types::Repeats {
        on: weekdays,
        monthly,
        time_zone,
        until: (until < NEVER).then_some(ApiTimestamp::from(until)),
    }
}

/// Returns the first active period of a suppression created at `now`.
pub(super) fn first_period(
    request: &NewSuppression,
    repeats: Option<&Recurrence>,
    now: Timestamp,
) -> Range<Timestamp> {
    let requested_period =
        request.starts_at.map_or(now, Timestamp::from)..Timestamp::from(request.ends_at);
    let first_occurrence = repeats
        .filter(|_| !requested_period.is_empty())
        .and_then(|repeats| repeats.first_occurrence(&requested_period, now));
    // Clamp the start to `now`, so that the suppression doesn't cover notifications that were
    // already sent.
    first_occurrence.unwrap_or(requested_period.start.max(now)..requested_period.end)
}

/// A request to create or replace a silence or maintenance window.
pub(crate) struct NewSuppression {
    pub text: String,
    pub matchers: types::Matchers,
    pub incident_id: Option<IncidentId>,
    pub starts_at: Option<ApiTimestamp>,
    pub ends_at: ApiTimestamp,
    pub repeats: Option<types::Repeats>,
}

/// Response fields that apply only to silences or only to maintenance windows.
pub(crate) struct KindSpecificFields {
    pub(super) incident_id: Option<IncidentId>,
    pub(super) repeats: Option<types::Repeats>,
    /// The current or next occurrence of a recurring window.
    pub(super) next_occurrence: Option<Range<Timestamp>>,
}

/// The API representation of a silence or maintenance window.
pub(crate) trait SuppressionView:
    Serialize + utoipa::ToSchema + Send + Sync + 'static
{
    type Filter: ListFilter;

    const RESOURCE_KIND: &'static Kind;
    const SUPPRESSION_KIND: SuppressionKind;

    fn new(text: String, common_fields: types::Suppression, extras: KindSpecificFields) -> Self;
    fn text(&self) -> &str;
    fn common_fields(&self) -> &types::Suppression;
}

const fn table_for(kind: SuppressionKind) -> &'static Table<StoredSuppression> {
    match kind {
        SuppressionKind::Silence => &SILENCES,
        SuppressionKind::Maintenance => &MAINTENANCE_WINDOWS,
    }
}

impl<V: SuppressionView> Resource for V {
    type Row = StoredSuppression;

    const KIND: &'static Kind = V::RESOURCE_KIND;

    fn identity(&self) -> Identity<'_> {
        let types::Suppression { id, revision, .. } = *self.common_fields();
        Identity { id, name: self.text(), revision }
    }

    async fn from_rows(ctx: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, Problem> {
        let monitor_names = rows.iter().flat_map(|row| &row.suppression.matchers.monitors);
        let monitor_names = monitor_names.collect::<BTreeSet<_>>().into_iter().cloned().collect();
        let existing_monitors =
            monitors::ids_by_name(ctx.tx, ctx.organisation, monitor_names).await?;
        let owners = ctx.load_sources(Self::KIND, &rows).await?;
        let is_unknown = |name: &&String| *name != ANY && !existing_monitors.contains_key(*name);

        let to_response = |row: StoredSuppression| {
            let lookahead = ctx.now..ctx.now + MAX_RECURRENCE_GAP;
            let next_period =
                row.occurrences(&lookahead).into_iter().find(|period| period.end > ctx.now);
            let next_occurrence = next_period.clone().filter(|_| row.recurrence.is_some());
            let Suppression { id, text, matchers, incident_id, starts_at, ends_at, .. } =
                row.suppression;
            let common_fields = types::Suppression {
                id: id.as_uuid(),
                source: owners.get(&id).cloned(),
                unknown_monitors: matchers.monitors.iter().filter(is_unknown).cloned().collect(),
                matchers: matchers.into(),
                state: types::OpenEnum::Known(match next_period {
                    None if row
                        .recurrence
                        .as_ref()
                        .is_some_and(|repeats| repeats.until > ctx.now) =>
                    {
                        SuppressionState::Pending
                    }
                    None => SuppressionState::Expired,
                    Some(period) if period.start > ctx.now => SuppressionState::Pending,
                    Some(_) => SuppressionState::Active,
                }),
                starts_at: ApiTimestamp::from(starts_at),
                ends_at: ApiTimestamp::from(ends_at),
                created_by: row.created_by.as_uuid(),
                created_at: ApiTimestamp::from(row.created_at),
                updated_at: row.updated_at.unwrap_or(row.created_at).into(),
                revision: row.revision,
            };
            let extras = KindSpecificFields {
                incident_id,
                next_occurrence,
                repeats: row.recurrence.map(recurrence_to_response),
            };
            V::new(text, common_fields, extras)
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    fn selection(row: &Self::Row) -> Option<(&'static str, Selection<'_>)> {
        let Matchers { labels, selector, monitors } = &row.suppression.matchers;
        Some(("matchers.", Selection { monitors, labels, selector }))
    }

    async fn delete(ctx: &mut Context<'_>, mut row: Self::Row) -> Result<bool, Problem> {
        if row.expires_at() <= ctx.now {
            return Ok(false);
        }
        row.expire(ctx.now);
        row.bump_revision(ctx.now);
        table_for(V::SUPPRESSION_KIND).update(ctx.tx, ctx.organisation, &row).await?;
        Ok(true)
    }
}

impl<V: SuppressionView> TableResource for V {
    type Filter = <V as SuppressionView>::Filter;

    const TABLE: &'static Table<Self::Row> = table_for(V::SUPPRESSION_KIND);
    const LIMIT: i64 = match V::SUPPRESSION_KIND {
        SuppressionKind::Silence => limits::MAX_SILENCES,
        SuppressionKind::Maintenance => limits::MAX_MAINTENANCE_WINDOWS,
    };

    async fn validate(
        ctx: &mut Context<'_>,
        _: Option<&Self::Row>,
        row: &Self::Row,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let suppression = &row.suppression;
        let Some(repeats) = &row.recurrence else { return Ok(suppression.validate(ctx.now)) };
        // A recurring window's first occurrence is allowed to be in the past.
        let mut problems = suppression.validate(ctx.now.min(suppression.starts_at));
        problems.extend(repeats.validate(&(suppression.starts_at..suppression.ends_at)));
        if row.expires_at() <= ctx.now {
            problems.push(FieldProblem::new("repeats.until", "must be in the future"));
        }
        Ok(problems)
    }

    fn count_filter(now: Timestamp) -> Vec<Value> {
        params![now]
    }
}

/// Creates a suppression, or updates the text and end of `old_row`.
pub(super) async fn store<V: SuppressionView + Writable<Row = StoredSuppression>>(
    ctx: &mut Context<'_>,
    old_row: Option<StoredSuppression>,
    draft: Draft<NewSuppression>,
) -> Result<Stored<StoredSuppression>, Problem> {
    let Draft { value: mut request, mut problems } = draft;
    // The start moves to the current time, so later validation would only find the times reversed.
    if request.repeats.is_none() && has_expired(&request, ctx.now) {
        let rule = "must be in the future; to exclude a past period from uptime, add a correction";
        problems = merge_problems(problems, vec![FieldProblem::new("ends_at", rule)]);
    }
    resolve_monitor_ids(ctx, &mut request.matchers.monitors).await?;
    let draft = match old_row.clone() {
        Some(row) => update_row(row, request, problems, ctx.now)?,
        None => Draft { value: new_row(ctx, V::SUPPRESSION_KIND, request).await?, problems },
    };
    table::store::<V>(ctx, old_row, draft).await
}

/// Replaces any monitor IDs with the monitors' names.
pub(super) async fn resolve_monitor_ids(
    ctx: &mut Context<'_>,
    names_or_ids: &mut [String],
) -> Result<(), StoreError> {
    for entry in names_or_ids.iter_mut().take(MAX_SUPPRESSION_MONITORS) {
        if let Ok(id) = entry.parse()
            && let Some(monitor) = monitors::get(ctx.tx, ctx.organisation, id).await?
        {
            *entry = monitor.spec.name;
        }
    }
    Ok(())
}

/// Expired suppressions are immutable, because the `explain` endpoints rely on them as a historical
/// record.
pub(super) fn ensure_unfinished(row: &StoredSuppression, now: Timestamp) -> Result<(), Problem> {
    if row.expires_at() <= now {
        return Err(Problem::conflict(
            "a silence or maintenance window cannot be changed after it has ended; create a \
             new one instead",
        ));
    }
    Ok(())
}

pub(super) async fn new_row(
    ctx: &mut Context<'_>,
    kind: SuppressionKind,
    request: NewSuppression,
) -> Result<StoredSuppression, Problem> {
    let caller = ctx.caller;
    let now = ctx.now;
    let recurrence = request.repeats.clone().map(Recurrence::from);
    let period = first_period(&request, recurrence.as_ref(), now);

    let mut matchers = matchers_from_request(request.matchers);
    if let Some(id) = request.incident_id {
        let names = list_incident_monitors(ctx, id).await?;
        // A group that is too large to list is only silenced until its incidents resolve.
        if matchers.is_empty() && names.len() <= MAX_SUPPRESSION_MONITORS {
            matchers.monitors = Vec::from_iter(names);
        }
    }

    let suppression = Suppression {
        id: hyperverge_control_base::clock::new_id(),
        kind,
        text: request.text,
        matchers,
        incident_id: request.incident_id,
        starts_at: period.start,
        ends_at: period.end,
    };
    let created_by = caller.actor;
    Ok(StoredSuppression {
        suppression,
        recurrence,
        name_changes: NameChanges::default(),
        revision: 1,
        created_by,
        created_at: now,
        updated_at: None,
    })
}

/// Returns the monitors of an incident and of the open incidents in the group that it leads. A
/// silence lists them, because a relapse, or a warning that becomes an outage, opens a new incident.
async fn list_incident_monitors(
    ctx: &mut Context<'_>,
    id: IncidentId,
) -> Result<BTreeSet<String>, Problem> {
    let mut members = incidents::list_with_group(ctx.tx, ctx.organisation, id).await?;
    match members.as_slice() {
        [] => Err(Problem::invalid_field("incident_id", "must be the ID of an existing incident")),
        [incident] => {
            let Some(id) = incident.monitor_id() else { return Ok(BTreeSet::new()) };
            let monitor = monitors::get(ctx.tx, ctx.organisation, id).await?;
            Ok(BTreeSet::from_iter(monitor.map(|monitor| monitor.spec.name)))
        }
        _ => {
            // An open incident always has its monitor's current name.
            members.retain(|member| member.resolved_at.is_none() && member.monitor_id().is_some());
            Ok(members.into_iter().map(|member| member.subject_name).collect())
        }
    }
}

/// Updates the text and the final end of `row`, and reports a change to any other field as an error.
pub(super) fn update_row(
    mut row: StoredSuppression,
    request: NewSuppression,
    problems: Vec<FieldProblem>,
    now: Timestamp,
) -> Result<Draft<StoredSuppression>, Problem> {
    ensure_unfinished(&row, now)?;
    let mut recurrence = request.repeats.map(Recurrence::from);
    row.suppression.text = request.text;
    match (&mut row.recurrence, &mut recurrence) {
        (Some(current), Some(new)) => {
            current.until = new.until;
            new.early_ends.clone_from(&current.early_ends);
        }
        (Some(_), None) => {}
        (None, _) => row.suppression.ends_at = request.ends_at.into(),
    }

    let current = &row.suppression;
    let immutable_fields = [
        ("matchers", matchers_from_request(request.matchers) != current.matchers),
        ("incident_id", request.incident_id.is_some_and(|id| Some(id) != current.incident_id)),
        ("starts_at", request.starts_at.is_some_and(|start| current.starts_at != start.into())),
        ("ends_at", current.ends_at != request.ends_at.into()),
        ("repeats", recurrence != row.recurrence),
    ];
    let problems = merge_problems(problems, resource::immutable_field_errors(&immutable_fields));
    Ok(Draft { value: row, problems })
}
