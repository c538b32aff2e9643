//! Applies maintenance windows defined in configuration files.
//!
//! Applying the same file can have different effects as time passes:
//!
//! | Window in the file | Effect on the stored window |
//! |---|---|
//! | Has expired | Ended if it has the same start time, otherwise unchanged |
//! | Has the same start time, labels and days | Updated in place |
//! | Has a different start time, labels or days | Ended and replaced, to preserve history |

use super::MaintenanceWindowChange;
use crate::input::JsonBody;
use crate::v1::apply::{ManagedResource, UpsertOutcome};
use crate::v1::suppressions::{self, NewSuppression, SuppressionChange, first_period};
use crate::{Api, Problem, resource, returned};
use hyperverge_api_types as types;
use hyperverge_control_core::audit::Changes;
use hyperverge_control_core::ids::{OrganisationId, SuppressionId};
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_MONITORS;
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_core::notification::repeat::{NEVER, Recurrence};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::suppressions::{MAINTENANCE_WINDOWS, StoredSuppression};
use hyperverge_control_store::{Record, Tx, monitors};
use hyperverge_protocol::json::Draft;
use serde_json::json;

pub(in crate::v1) struct MaintenanceWindows;

impl ManagedResource for MaintenanceWindows {
    type Id = SuppressionId;

    async fn upsert(
        tx: &mut Tx,
        _: &Api,
        caller: Caller,
        body: JsonBody,
        existing_id: Option<SuppressionId>,
    ) -> Result<UpsertOutcome, Problem> {
        let draft = body
            .parse_create(&returned::MAINTENANCE_WINDOW)?
            .map(types::NewMaintenanceWindow::into);
        let new_window: NewSuppression = draft.into_result(Vec::new()).map_err(Problem::invalid)?;
        let name = new_window.text.trim().to_owned();
        let now = tx.now().await?;

        let existing_row =
            MAINTENANCE_WINDOWS.lock_optional(tx, caller.organisation, existing_id).await?;
        let (matching_row, superseded_row) = match existing_row {
            Some(row) if has_same_schedule(&row, &new_window) => (Some(row), None),
            other => (None, other),
        };

        if has_expired(&new_window, now) {
            let Some(row) = matching_row else {
                return Ok(UpsertOutcome {
                    id: None,
                    name,
                    is_new: false,
                    changes: Changes::new(),
                });
            };
            let id = Some(row.id());
            let changes = [("state".to_owned(), json!(["active", "expired"]))];
            suppressions::expire_locked_row::<types::MaintenanceWindow>(tx, caller, row).await?;
            return Ok(UpsertOutcome {
                id: id.map(SuppressionId::as_uuid),
                name,
                is_new: false,
                changes: Changes::from_iter(changes),
            });
        }

        let change = match &matching_row {
            Some(row) => change_from_file(tx, caller.organisation, row, &body).await,
            None => Err(Problem::not_found("maintenance window")),
        };
        if let Some(row) = superseded_row.clone() {
            suppressions::expire_locked_row::<types::MaintenanceWindow>(tx, caller, row).await?;
        }

        let new_draft = || {
            Ok(Draft {
                value: NewSuppression { text: name.clone(), ..new_window },
                problems: Vec::new(),
            })
        };
        let outcome = resource::upsert::<types::MaintenanceWindow>(
            tx,
            caller,
            name.clone(),
            matching_row,
            (new_draft, |_| change),
        )
        .await?;
        Ok(UpsertOutcome { is_new: outcome.is_new && superseded_row.is_none(), ..outcome })
    }

    async fn delete(
        tx: &mut Tx,
        caller: Caller,
        id: SuppressionId,
    ) -> Result<Option<String>, Problem> {
        let window = MAINTENANCE_WINDOWS.lock(tx, caller.organisation, id).await?;
        let Some(window) = window else { return Ok(None) };
        let name = window.suppression.text.clone();
        let already_ended =
            !suppressions::expire_locked_row::<types::MaintenanceWindow>(tx, caller, window)
                .await?;
        Ok((!already_ended).then_some(name))
    }
}

/// Returns `true` if the window has already ended.
///
/// Returns `false` for a window that ends before it starts, so that validation can reject it later.
pub(super) fn has_expired(window: &NewSuppression, now: Timestamp) -> bool {
    let final_end = window.repeats.as_ref().map_or(Some(window.ends_at), |repeats| repeats.until);
    final_end.is_some_and(|end| Timestamp::from(end) <= now)
        && window.starts_at.is_none_or(|start| start.0 < window.ends_at.0)
}

/// Returns `true` if applying `new_window` at the time `row` was created would have produced the
/// same schedule and labels.
fn has_same_schedule(row: &StoredSuppression, new_window: &NewSuppression) -> bool {
    let without_end = |repeats: Recurrence| Recurrence { until: NEVER, ..repeats };
    let repeats = new_window.repeats.clone().map(Recurrence::from).map(without_end);
    let stored_window = &row.suppression;
    let first_occurrence = first_period(new_window, repeats.as_ref(), row.created_at);
    first_occurrence.start == stored_window.starts_at
        && (repeats.is_none() || first_occurrence.end == stored_window.ends_at)
        && repeats == row.recurrence.clone().map(without_end)
        && new_window.matchers.labels == stored_window.matchers.labels
}

/// Builds the update that a configuration file specifies for a stored window.
///
/// A renamed monitor can still be referenced by its old name, unless another monitor now has that
/// name.
async fn change_from_file(
    tx: &mut Tx,
    organisation: OrganisationId,
    row: &StoredSuppression,
    body: &JsonBody,
) -> Result<Draft<SuppressionChange>, Problem> {
    let (_, draft) = body.parse_update(&returned::MAINTENANCE_WINDOW, row.id())?;
    let mut draft: Draft<SuppressionChange> = draft.map(MaintenanceWindowChange::into);
    draft.value.is_from_file = true;

    // Keep the stored times. They are derived from the times in the file, but may be later.
    draft.value.starts_at = None;
    if row.recurrence.is_some() {
        draft.value.ends_at = None;
    }

    let Some(matchers) = &mut draft.value.matchers else { return Ok(draft) };
    let stored_names = &row.suppression.matchers.monitors;
    let requested_names = matchers.monitors.iter().take(MAX_SUPPRESSION_MONITORS);
    let added_names: Vec<String> =
        requested_names.filter(|name| !stored_names.contains(name)).cloned().collect();
    let existing_monitors = monitors::ids_by_name(tx, organisation, added_names.clone()).await?;
    for name in added_names.iter().filter(|name| !existing_monitors.contains_key(*name)) {
        let current_name = row.name_changes.current_name(name);
        if stored_names.iter().any(|stored_name| stored_name == current_name) {
            replace_name(&mut matchers.monitors, name, current_name);
        }
    }
    Ok(draft)
}
