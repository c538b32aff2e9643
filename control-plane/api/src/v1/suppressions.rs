//! Shared implementation of silences and maintenance windows. The `text` field holds a silence's
//! comment or a window's name.

use crate::page::{PageQuery, Paged};
use crate::precondition::{IfMatch, digest, etag_in_state, with_source};
use crate::resource::{self, Context, View};
use crate::{Api, Problem, Timestamp as ApiTimestamp, limits};
use http::{HeaderValue, StatusCode};
use hyperverge_api_types as types;
use hyperverge_api_types::SuppressionState;
use hyperverge_control_core::audit::Auditable;
use hyperverge_control_core::ids::{IncidentId, SuppressionId};
use hyperverge_control_core::notification::ANY;
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_MONITORS;
use hyperverge_control_core::notification::name_changes::NameChanges;
use hyperverge_control_core::notification::repeat::{NEVER, MAX_RECURRENCE_GAP, Recurrence};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::suppressions::{MAINTENANCE_WINDOWS, SILENCES, StoredSuppression};
use hyperverge_control_store::{StoreError, Table, Tx, Value, incidents, monitors, params};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Range;

fn read_matchers(body: types::Matchers) -> Matchers {
    Matchers { labels: body.labels, monitors: body.monitors }
}

fn show_repeats(repeats: Recurrence) -> types::Repeats {
    let Recurrence { weekdays: on, monthly, time_zone, until } = repeats;
    types::Repeats {
        on,
        monthly,
        time_zone,
        until: (until < NEVER).then_some(ApiTimestamp::from(until)),
    }
}

/// Returns the first active period of a suppression created at `now`.
pub(super) fn first_time(new: &New, repeats: Option<&Recurrence>, now: Timestamp) -> Range<Timestamp> {
    let asked = new.starts_at.map_or(now, Timestamp::from)..Timestamp::from(new.ends_at);
    let first = repeats.filter(|_| !asked.is_empty()).and_then(|it| it.first_occurrence(&asked, now));
    // Clamp the start to `now`, so that the suppression doesn't cover notifications that were
    // already sent.
    first.unwrap_or(asked.start.max(now)..asked.end)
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
pub(crate) struct New {
    pub text: String,
    pub matchers: types::Matchers,
    pub incident_id: Option<IncidentId>,
    pub starts_at: Option<ApiTimestamp>,
    pub ends_at: ApiTimestamp,
    pub repeats: Option<types::Repeats>,
}

/// A request to update a silence or maintenance window.
pub(crate) struct Change {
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
pub(super) struct Extras {
    pub(super) incident_id: Option<IncidentId>,
    pub(super) repeats: Option<types::Repeats>,
    pub(super) next_starts_at: Option<ApiTimestamp>,
}

/// The API representation of a silence or maintenance window.
pub(super) trait SuppressionView: Auditable + Serialize + Send + Sync {
    const KIND: SuppressionKind;

    fn new(text: String, shared: types::Suppression, extras: Extras) -> Self;
    fn shared(&self) -> &types::Suppression;
    fn next_starts_at(&self) -> Option<ApiTimestamp>;
}

impl<V: SuppressionView> View for V {
    type Row = StoredSuppression;
    type New = New;
    type Change = Change;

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

    async fn create(at: &mut Context<'_>, new: New) -> Result<StoredSuppression, Problem> {
        let (caller, now) = (at.caller, at.now);
        let repeats = new.repeats.clone().map(Recurrence::from);
        let first = first_time(&new, repeats.as_ref(), now);

        let mut matchers = read_matchers(new.matchers);
        if let Some(id) = new.incident_id {
            let unknown = || Problem::field("incident_id", "must be the id of an incident");
            let incident =
                incidents::get(at.tx, caller.organisation, id).await?.ok_or_else(unknown)?;
            // Match the incident's monitor too, because a warning that escalates to an outage opens
            // a new incident.
            if let Some(id) = incident.monitor_id()
                && matchers.is_empty()
            {
                let monitor = monitors::get(at.tx, caller.organisation, id).await?;
                matchers.monitors.extend(monitor.map(|monitor| monitor.spec.name));
            }
        }

        for monitor in matchers.monitors.iter_mut().take(MAX_SUPPRESSION_MONITORS) {
            if let Ok(id) = monitor.parse()
                && let Some(known) = monitors::get(at.tx, caller.organisation, id).await?
            {
                *monitor = known.spec.name;
            }
        }

        let suppression = Suppression {
            id: hyperverge_control_base::clock::new_id(),
            kind: V::KIND,
            text: new.text,
            matchers,
            incident_id: new.incident_id,
            starts_at: first.start,
            ends_at: first.end,
        };
        let created_by = caller.user;
        Ok(StoredSuppression {
            suppression,
            repeats,
            name_changes: NameChanges::default(),
            revision: 1,
            created_by,
            created_at: now,
        })
    }

    fn change(
        row: &mut StoredSuppression,
        change: Change,
        now: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem> {
        // Expired suppressions are immutable, because the `explain` endpoints rely on them as a
        // historical record.
        if row.expires_at() <= now {
            return Err(Problem::conflict("it has ended, so it cannot change; create a new one"));
        }
        if change.is_from_file
            && let Some(requested) = &change.matchers
        {
            row.set_monitors(requested.monitors.clone(), now);
        }

        let present = &mut row.suppression;
        let matchers = change.matchers.is_some_and(|sent| read_matchers(sent) != present.matchers);
        let starts_at =
            change.starts_at.is_some_and(|sent| Timestamp::from(sent) != present.starts_at);
        if let Some(text) = change.text {
            present.text = text;
        }

        let (mut ends_at, mut repeats) = (false, false);
        match (&mut row.repeats, change.repeats.map(Recurrence::from)) {
            (Some(present), Some(sent)) => {
                present.until = sent.until;
                repeats = sent != *present;
            }
            (None, Some(_)) => repeats = true,
            (_, None) => {}
        }
        match change.ends_at {
            Some(sent) if row.repeats.is_some() => {
                ends_at = Timestamp::from(sent) != present.ends_at
            }
            Some(sent) => present.ends_at = Timestamp::from(sent),
            None => {}
        }

        let fields = [
            ("matchers", matchers),
            ("incident_id", change.incident_id.is_some_and(|id| Some(id) != present.incident_id)),
            ("starts_at", starts_at),
            ("ends_at", ends_at),
            ("repeats", repeats),
        ];
        let changed = fields.into_iter().filter(|(_, is_changed)| *is_changed);
        let rule = "cannot change; create a new one";
        Ok(changed.map(|(field, _)| FieldProblem::new(field, rule)).collect())
    }

    async fn check(
        at: &mut Context<'_>,
        row: &StoredSuppression,
    ) -> Result<Vec<FieldProblem>, StoreError> {
        let one = &row.suppression;
        let Some(repeats) = &row.repeats else { return Ok(one.validate(at.now)) };
        // A recurring window's first occurrence is allowed to be in the past.
        let mut problems = one.validate(at.now.min(one.starts_at));
        problems.extend(repeats.validate(&(one.starts_at..one.ends_at)));
        if row.expires_at() <= at.now {
            problems.push(FieldProblem::new("repeats.until", "must be in the future"));
        }
        Ok(problems)
    }

    fn counted(now: Timestamp) -> Vec<Value> {
        params![now]
    }

    async fn show(
        at: &mut Context<'_>,
        rows: Vec<StoredSuppression>,
    ) -> Result<Vec<Self>, StoreError> {
        let named = rows.iter().flat_map(|row| &row.suppression.matchers.monitors);
        let named = named.collect::<BTreeSet<_>>().into_iter().cloned().collect();
        let known = monitors::ids_by_name(at.tx, at.caller.organisation, named).await?;
        let owners = at.owners("MaintenanceWindow", &rows).await?;
        let is_unknown = |name: &&String| *name != ANY && !known.contains_key(*name);

        let show = |row: StoredSuppression| {
            let soon = at.now..at.now + MAX_RECURRENCE_GAP;
            let next = row.occurrences(&soon).into_iter().find(|time| time.end > at.now);
            let next_starts_at = next.as_ref().map(|time| ApiTimestamp::from(time.start));
            let Suppression { id, text, matchers, incident_id, starts_at, ends_at, .. } =
                row.suppression;
            let shared = types::Suppression {
                id: id.as_uuid(),
                source: owners.get(&id).cloned(),
                unknown_monitors: matchers.monitors.iter().filter(is_unknown).cloned().collect(),
                matchers: matchers.into(),
                state: types::Word::Known(match next {
                    None if row.repeats.as_ref().is_some_and(|one| one.until > at.now) => {
                        SuppressionState::Pending
                    }
                    None => SuppressionState::Expired,
                    Some(time) if time.start > at.now => SuppressionState::Pending,
                    Some(_) => SuppressionState::Active,
                }),
                starts_at: ApiTimestamp::from(starts_at),
                ends_at: ApiTimestamp::from(ends_at),
                created_by: row.created_by.as_uuid(),
                created_at: ApiTimestamp::from(row.created_at),
                revision: row.revision,
            };
            let schedule = Extras {
                incident_id,
                next_starts_at: next_starts_at.filter(|_| row.repeats.is_some()),
                repeats: row.repeats.map(show_repeats),
            };
            V::new(text, shared, schedule)
        };
        Ok(rows.into_iter().map(show).collect())
    }

    fn etag(&self) -> HeaderValue {
        let types::Suppression { revision, state, unknown_monitors, source, .. } = self.shared();
        let state =
            self.next_starts_at().map_or(state.to_string(), |next| format!("{state}-{}", next.0));
        let tag = match unknown_monitors.is_empty() {
            true => etag_in_state(*revision, &state),
            false => etag_in_state(*revision, &format!("{state}-{}", digest(unknown_monitors))),
        };
        with_source(tag, source.as_ref())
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
pub(super) async fn end<V: SuppressionView>(
    api: &Api,
    caller: Caller,
    id: SuppressionId,
    preconditions: &IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = resource::lock::<V>(&mut tx, caller, id, preconditions).await?;
    if end_row::<V>(&mut tx, caller, row).await? {
        tx.commit().await?;
        api.shared.wake.correlator.notify_one();
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Expires a suppression that the caller has locked. Returns `false` if it had already expired.
pub(super) async fn end_row<V: SuppressionView>(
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
    resource::record_end::<V>(tx, caller, row).await?;
    Ok(true)
}
