//! Shared implementation of silences and maintenance windows. The `text` field holds a silence's
//! comment or a window's name.

use crate::page::{PageQuery, Paged};
use crate::precondition::{IfMatch, etag_with_source, etag_with_state, short_hash};
use crate::resource::{self, Context, CrudResource};
use crate::{Api, Problem, Timestamp as ApiTimestamp, limits};
use http::{HeaderValue, StatusCode};
use hyperverge_api_types as types;
use hyperverge_api_types::SuppressionState;
use hyperverge_control_core::audit::Auditable;
use hyperverge_control_core::ids::{IncidentId, SuppressionId};
use hyperverge_control_core::notification::ANY;
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_MONITORS;
use hyperverge_control_core::notification::name_changes::NameChanges;
use hyperverge_control_core::notification::repeat::{MAX_RECURRENCE_GAP, NEVER, Recurrence};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::suppressions::{MAINTENANCE_WINDOWS, SILENCES, StoredSuppression};
use hyperverge_control_store::{StoreError, Table, Tx, Value, incidents, monitors, params};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Range;

fn matchers_from_request(body: types::Matchers) -> Matchers {
    Matchers { labels: body.labels, monitors: body.monitors }
}

fn recurrence_to_response(recurrence: Recurrence) -> types::Repeats {
    let Recurrence { weekdays, monthly, time_zone, until } = recurrence;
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

/// Pagination and filter parameters.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct SuppressionsQuery {
    /// Maximum number of items per page, from 1 to 200.
    #[param(default = 50, minimum = 1, maximum = 200)]
    limit: Option<i64>,
    /// The `next_cursor` from the previous page. Omit to get the first page.
    cursor: Option<String>,
    /// Set to `true` to list only active items, or `false` to list only inactive items. A recurring
    /// window counts as active from the start of its first occurrence to the end of its last.
    active: Option<bool>,
}

/// A request to create a silence or maintenance window.
pub(crate) struct NewSuppression {
    pub text: String,
    pub matchers: types::Matchers,
    pub incident_id: Option<IncidentId>,
    pub starts_at: Option<ApiTimestamp>,
    pub ends_at: ApiTimestamp,
    pub repeats: Option<types::Repeats>,
}

/// A request to update a silence or maintenance window.
pub(crate) struct SuppressionChange {
    pub text: Option<String>,
    pub matchers: Option<types::Matchers>,
    pub incident_id: Option<IncidentId>,
    /// Whether the update comes from a configuration file. Files may change `matchers.monitors`, so
    /// that they can still be applied after a monitor is renamed.
    pub is_from_file: bool,
    pub starts_at: Option<ApiTimestamp>,
    pub ends_at: Option<ApiTimestamp>,
    pub repeats: Option<types::Repeats>,
}

/// Response fields that apply only to silences or only to maintenance windows.
pub(super) struct KindSpecificFields {
    pub(super) incident_id: Option<IncidentId>,
    pub(super) repeats: Option<types::Repeats>,
    pub(super) next_starts_at: Option<ApiTimestamp>,
}

/// The API representation of a silence or maintenance window.
pub(super) trait SuppressionView: Auditable + Serialize + Send + Sync {
    const KIND: SuppressionKind;

    fn new(text: String, common_fields: types::Suppression, extras: KindSpecificFields) -> Self;
    fn common_fields(&self) -> &types::Suppression;
    fn next_starts_at(&self) -> Option<ApiTimestamp>;
}

impl<V: SuppressionView> CrudResource for V {
    type Row = StoredSuppression;
    type New = NewSuppression;
    type Update = SuppressionChange;

    const TABLE: &'static Table<StoredSuppression> = match V::KIND {
        SuppressionKind::Silence => &SILENCES,
        SuppressionKind::Maintenance => &MAINTENANCE_WINDOWS,
    };
    const NAME: &'static str = match V::KIND {
        SuppressionKind::Silence => "silence",
        SuppressionKind::Maintenance => "maintenance window",
    };
    const LIMIT: (i64, &'static str) = match V::KIND {
        SuppressionKind::Silence => (limits::MAX_SILENCES, "silences that have not ended"),
        SuppressionKind::Maintenance => {
            (limits::MAX_MAINTENANCE_WINDOWS, "maintenance windows that have not ended")
        }
    };

    async fn build_row(
        ctx: &mut Context<'_>,
        request: NewSuppression,
    ) -> Result<StoredSuppression, Problem> {
        let caller = ctx.caller;
        let now = ctx.now;
        let recurrence = request.repeats.clone().map(Recurrence::from);
        let period = first_period(&request, recurrence.as_ref(), now);

        let mut matchers = matchers_from_request(request.matchers);
        if let Some(id) = request.incident_id {
            let unknown_incident =
                || Problem::invalid_field("incident_id", "must be the id of an incident");
            let incident = incidents::get(ctx.tx, caller.organisation, id)
                .await?
                .ok_or_else(unknown_incident)?;
            // Match the incident's monitor too, because a warning that escalates to an outage opens
            // a new incident.
            if let Some(id) = incident.monitor_id()
                && matchers.is_empty()
            {
                let monitor = monitors::get(ctx.tx, caller.organisation, id).await?;
                matchers.monitors.extend(monitor.map(|monitor| monitor.spec.name));
            }
        }

        for monitor in matchers.monitors.iter_mut().take(MAX_SUPPRESSION_MONITORS) {
            if let Ok(id) = monitor.parse()
                && let Some(stored_monitor) = monitors::get(ctx.tx, caller.organisation, id).await?
            {
                *monitor = stored_monitor.spec.name;
            }
        }

        let suppression = Suppression {
            id: hyperverge_control_base::clock::new_id(),
            kind: V::KIND,
            text: request.text,
            matchers,
            incident_id: request.incident_id,
            starts_at: period.start,
            ends_at: period.end,
        };
        let created_by = caller.user;
        Ok(StoredSuppression {
            suppression,
            recurrence,
            name_changes: NameChanges::default(),
            revision: 1,
            created_by,
            created_at: now,
        })
    }

    fn apply_update(
        row: &mut StoredSuppression,
        change: SuppressionChange,
        now: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem> {
        // Expired suppressions are immutable, because the `explain` endpoints rely on them as a
        // historical record.
        if row.expires_at() <= now {
            return Err(Problem::conflict("it has ended, so it cannot change; create a new one"));
        }
        if change.is_from_file
            && let Some(new_matchers) = &change.matchers
        {
            row.set_monitors(new_matchers.monitors.clone(), now);
        }

        let suppression = &mut row.suppression;
        let matchers_changed = change.matchers.is_some_and(|new_matchers| {
            matchers_from_request(new_matchers) != suppression.matchers
        });
        let start_changed = change
            .starts_at
            .is_some_and(|new_start| Timestamp::from(new_start) != suppression.starts_at);
        if let Some(text) = change.text {
            suppression.text = text;
        }

        let mut end_changed = false;
        let mut repeats_changed = false;
        match (&mut row.recurrence, change.repeats.map(Recurrence::from)) {
            (Some(current_recurrence), Some(new_recurrence)) => {
                current_recurrence.until = new_recurrence.until;
                repeats_changed = new_recurrence != *current_recurrence;
            }
            (None, Some(_)) => repeats_changed = true,
            (_, None) => {}
        }
        match change.ends_at {
            Some(new_end) if row.recurrence.is_some() => {
                end_changed = Timestamp::from(new_end) != suppression.ends_at
            }
            Some(new_end) => suppression.ends_at = Timestamp::from(new_end),
            None => {}
        }

        let immutable_fields = [
            ("matchers", matchers_changed),
            (
                "incident_id",
                change.incident_id.is_some_and(|id| Some(id) != suppression.incident_id),
            ),
            ("starts_at", start_changed),
            ("ends_at", end_changed),
            ("repeats", repeats_changed),
        ];
        let changed_fields = immutable_fields.into_iter().filter(|(_, is_changed)| *is_changed);
        let message = "cannot change; create a new one";
        Ok(changed_fields.map(|(field, _)| FieldProblem::new(field, message)).collect())
    }

    async fn validate(
        ctx: &mut Context<'_>,
        row: &StoredSuppression,
    ) -> Result<Vec<FieldProblem>, StoreError> {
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

    async fn from_rows(
        ctx: &mut Context<'_>,
        rows: Vec<StoredSuppression>,
    ) -> Result<Vec<Self>, StoreError> {
        let monitor_names = rows.iter().flat_map(|row| &row.suppression.matchers.monitors);
        let monitor_names = monitor_names.collect::<BTreeSet<_>>().into_iter().cloned().collect();
        let existing_monitors =
            monitors::ids_by_name(ctx.tx, ctx.caller.organisation, monitor_names).await?;
        let owners = ctx.load_sources("MaintenanceWindow", &rows).await?;
        let is_unknown = |name: &&String| *name != ANY && !existing_monitors.contains_key(*name);

        let to_response = |row: StoredSuppression| {
            let lookahead = ctx.now..ctx.now + MAX_RECURRENCE_GAP;
            let next_period =
                row.occurrences(&lookahead).into_iter().find(|period| period.end > ctx.now);
            let next_starts_at =
                next_period.as_ref().map(|period| ApiTimestamp::from(period.start));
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
                revision: row.revision,
            };
            let extras = KindSpecificFields {
                incident_id,
                next_starts_at: next_starts_at.filter(|_| row.recurrence.is_some()),
                repeats: row.recurrence.map(recurrence_to_response),
            };
            V::new(text, common_fields, extras)
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    fn etag(&self) -> HeaderValue {
        let types::Suppression { revision, state, unknown_monitors, source, .. } =
            self.common_fields();
        let state = self
            .next_starts_at()
            .map_or(state.to_string(), |next_start| format!("{state}-{}", next_start.0));
        let tag = if unknown_monitors.is_empty() {
            etag_with_state(*revision, &state)
        } else {
            etag_with_state(*revision, &format!("{state}-{}", short_hash(unknown_monitors)))
        };
        etag_with_source(tag, source.as_ref())
    }
}

pub(super) async fn list<V: SuppressionView>(
    api: &Api,
    caller: Caller,
    query: SuppressionsQuery,
) -> Result<Paged<V>, Problem> {
    let page = PageQuery { limit: query.limit, cursor: query.cursor };
    resource::list(api, caller, &page, |now| params![query.active, now]).await
}

/// Expires a suppression immediately. Does nothing if it has already expired.
pub(super) async fn expire<V: SuppressionView>(
    api: &Api,
    caller: Caller,
    id: SuppressionId,
    preconditions: &IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = resource::lock::<V>(&mut tx, caller, id, preconditions).await?;
    if expire_locked_row::<V>(&mut tx, caller, row).await? {
        tx.commit().await?;
        api.shared.wake_signals.correlator.notify_one();
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Expires a suppression that the caller has locked. Returns `false` if it had already expired.
pub(super) async fn expire_locked_row<V: SuppressionView>(
    tx: &mut Tx,
    caller: Caller,
    mut row: StoredSuppression,
) -> Result<bool, Problem> {
    let now = tx.now().await?;
    if row.expires_at() <= now {
        return Ok(false);
    }
    row.expire(now);
    row.revision += 1;
    V::TABLE.update(tx, caller.organisation, &row).await?;
    resource::audit_deletion::<V>(tx, caller, row).await?;
    Ok(true)
}
