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
use crate::v1::apply::{Applied, Put};
use crate::v1::suppressions::{self, Change, New, first_time};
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

impl Applied for MaintenanceWindows {
    type Id = SuppressionId;

    async fn put(
        tx: &mut Tx,
        _: &Api,
        caller: Caller,
        body: JsonBody,
        present: Option<SuppressionId>,
    ) -> Result<Put, Problem> {
        let new =
            body.copied(&returned::MAINTENANCE_WINDOW)?.map(types::NewMaintenanceWindow::into);
        let new: New = new.into_result(Vec::new()).map_err(Problem::invalid)?;
        let (name, now) = (new.text.trim().to_owned(), tx.now().await?);

        let present = MAINTENANCE_WINDOWS.lock_optional(tx, caller.organisation, present).await?;
        let (kept, other) = match present {
            Some(row) if has_schedule(&row, &new) => (Some(row), None),
            other => (None, other),
        };

        if is_over(&new, now) {
            let Some(row) = kept else {
                return Ok(Put { id: None, name, is_new: false, changes: Changes::new() });
            };
            let (id, changes) =
                (Some(row.id()), [("state".to_owned(), json!(["active", "expired"]))]);
            suppressions::end_row::<types::MaintenanceWindow>(tx, caller, row).await?;
            return Ok(Put {
                id: id.map(SuppressionId::as_uuid),
                name,
                is_new: false,
                changes: Changes::from_iter(changes),
            });
        }

        let change = match &kept {
            Some(row) => change_of_file(tx, caller.organisation, row, &body).await,
            None => Err(Problem::not_found("maintenance window")),
        };
        if let Some(row) = other.clone() {
            suppressions::end_row::<types::MaintenanceWindow>(tx, caller, row).await?;
        }

        let new = || Ok(Draft { value: New { text: name.clone(), ..new }, problems: Vec::new() });
        let put = resource::put::<types::MaintenanceWindow>(
            (tx, caller),
            name.clone(),
            kept,
            (new, |_| change),
        )
        .await?;
        Ok(Put { is_new: put.is_new && other.is_none(), ..put })
    }

    async fn end(
        tx: &mut Tx,
        caller: Caller,
        id: SuppressionId,
    ) -> Result<Option<String>, Problem> {
        let window = MAINTENANCE_WINDOWS.lock(tx, caller.organisation, id).await?;
        let Some(window) = window else { return Ok(None) };
        let name = window.suppression.text.clone();
        let is_over =
            !suppressions::end_row::<types::MaintenanceWindow>(tx, caller, window).await?;
        Ok((!is_over).then_some(name))
    }
}

/// Returns `true` if the window has already ended.
///
/// Returns `false` for a window that ends before it starts, so that validation can reject it later.
pub(super) fn is_over(new: &New, now: Timestamp) -> bool {
    let last = new.repeats.as_ref().map_or(Some(new.ends_at), |repeats| repeats.until);
    last.is_some_and(|last| Timestamp::from(last) <= now)
        && new.starts_at.is_none_or(|start| start.0 < new.ends_at.0)
}

/// Returns `true` if applying `new` at the time `row` was created would have produced the same
/// schedule and labels.
fn has_schedule(row: &StoredSuppression, new: &New) -> bool {
    let endless = |repeats: Recurrence| Recurrence { until: NEVER, ..repeats };
    let (repeats, stored) = (new.repeats.clone().map(Recurrence::from).map(endless), &row.suppression);
    let first = first_time(new, repeats.as_ref(), row.created_at);
    first.start == stored.starts_at
        && (repeats.is_none() || first.end == stored.ends_at)
        && repeats == row.repeats.clone().map(endless)
        && new.matchers.labels == stored.matchers.labels
}

/// Builds the update that a configuration file specifies for a stored window.
///
/// A renamed monitor can still be referenced by its old name, unless another monitor now has that
/// name.
async fn change_of_file(
    tx: &mut Tx,
    organisation: OrganisationId,
    row: &StoredSuppression,
    body: &JsonBody,
) -> Result<Draft<Change>, Problem> {
    let (_, draft) = body.returned(&returned::MAINTENANCE_WINDOW, row.id())?;
    let mut draft: Draft<Change> = draft.map(MaintenanceWindowChange::into);
    draft.value.is_from_file = true;

    // Keep the stored times. They are derived from the times in the file, but may be later.
    draft.value.starts_at = None;
    if row.repeats.is_some() {
        draft.value.ends_at = None;
    }

    let Some(wanted) = &mut draft.value.matchers else { return Ok(draft) };
    let present = &row.suppression.matchers.monitors;
    let other = wanted.monitors.iter().take(MAX_SUPPRESSION_MONITORS);
    let other: Vec<String> = other.filter(|name| !present.contains(name)).cloned().collect();
    let known = monitors::ids_by_name(tx, organisation, other.clone()).await?;
    for name in other.iter().filter(|name| !known.contains_key(*name)) {
        let successor = row.name_changes.current_name(name);
        if present.iter().any(|one| one == successor) {
            replace_name(&mut wanted.monitors, name, successor);
        }
    }
    Ok(draft)
}
