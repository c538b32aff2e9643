//! Replaces a maintenance window, for `PUT` and `apply`.
//!
//! A window with the same start time, labels and days is updated in place. Any other change ends
//! the window and creates a new one, to preserve history.

use crate::Problem;
use crate::resource::table::{self};
use crate::resource::{self, Context, Loaded, Stored};
use crate::v1::suppressions::{self, NewSuppression, first_period};
use hyperverge_api_types::{MaintenanceWindow, Matchers};
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_MONITORS;
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_core::notification::repeat::{NEVER, Recurrence};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::suppressions::StoredSuppression;
use hyperverge_control_store::{Record, monitors, sources};
use hyperverge_protocol::json::Draft;

pub(super) async fn replace(
    ctx: &mut Context<'_>,
    old_row: StoredSuppression,
    draft: Draft<NewSuppression>,
) -> Result<Stored<StoredSuppression>, Problem> {
    let mut window = draft.into_result(Vec::new()).map_err(Problem::invalid)?;
    suppressions::ensure_unfinished(&old_row, ctx.now)?;
    if has_expired(&window, ctx.now) {
        let field = if window.repeats.is_some() { "repeats.until" } else { "ends_at" };
        return Err(Problem::invalid_field(field, "must be in the future"));
    }

    suppressions::resolve_monitor_ids(ctx, &mut window.matchers.monitors).await?;
    if !has_same_schedule(&old_row, &window) {
        let old_id = old_row.id();
        // Continue the revisions, so that a client that addresses the window by name sees the change.
        let mut row = suppressions::new_row(ctx, old_row.suppression.kind, window).await?;
        row.revision = old_row.revision + 1;
        // An edit must not restart an occurrence that a user has ended.
        if let (Some(new), Some(old)) = (&mut row.recurrence, &old_row.recurrence) {
            new.early_ends.extend(old.early_ends.last());
        }

        let superseded = Loaded::<MaintenanceWindow>::new(ctx, old_row).await?;
        resource::delete(ctx, superseded).await?;
        let draft = Draft { value: row, problems: Vec::new() };
        let stored = table::store::<MaintenanceWindow>(ctx, None, draft).await?;
        sources::transfer(ctx.tx, ctx.organisation, old_id, stored.row.id()).await?;
        return Ok(stored);
    }

    // Keep the stored times. They are derived from the requested times, but may be later.
    window.starts_at = None;
    if old_row.recurrence.is_some() {
        window.ends_at = old_row.suppression.ends_at.into();
    }

    let mut row = old_row.clone();
    follow_renames(ctx, &row, &mut window.matchers).await?;
    row.set_monitors(window.matchers.monitors.clone(), ctx.now);
    let draft = suppressions::update_row(row, window, Vec::new(), ctx.now)?;
    table::store::<MaintenanceWindow>(ctx, Some(old_row), draft).await
}

/// Returns `true` if the window has already ended.
///
/// Returns `false` for a window that ends before it starts, so that validation can reject it later.
pub(in crate::v1) fn has_expired(window: &NewSuppression, now: Timestamp) -> bool {
    let final_end = window.repeats.as_ref().map_or(Some(window.ends_at), |repeats| repeats.until);
    final_end.is_some_and(|end| Timestamp::from(end) <= now)
        && window.starts_at.is_none_or(|start| start.0 < window.ends_at.0)
}

/// Returns `true` if applying `new_window` at the time `row` was created would have produced the
/// same schedule and labels.
pub(in crate::v1) fn has_same_schedule(
    row: &StoredSuppression,
    new_window: &NewSuppression,
) -> bool {
    let without_end =
        |repeats: Recurrence| Recurrence { until: NEVER, early_ends: Vec::new(), ..repeats };
    let repeats = new_window.repeats.clone().map(Recurrence::from).map(without_end);
    let stored_window = &row.suppression;
    let first_occurrence = first_period(new_window, repeats.as_ref(), row.created_at);
    first_occurrence.start == stored_window.starts_at
        && (repeats.is_none() || first_occurrence.end == stored_window.ends_at)
        && repeats == row.recurrence.clone().map(without_end)
        && new_window.matchers.labels == stored_window.matchers.labels
        && new_window.matchers.selector == stored_window.matchers.selector
}

/// Replaces the former names of the window's monitors with their current names, unless another
/// monitor now has the former name.
async fn follow_renames(
    ctx: &mut Context<'_>,
    row: &StoredSuppression,
    matchers: &mut Matchers,
) -> Result<(), Problem> {
    let stored_names = &row.suppression.matchers.monitors;
    let requested_names = matchers.monitors.iter().take(MAX_SUPPRESSION_MONITORS);
    let added_names: Vec<String> =
        requested_names.filter(|name| !stored_names.contains(name)).cloned().collect();
    let existing_monitors =
        monitors::ids_by_name(ctx.tx, ctx.organisation, added_names.clone()).await?;
    for name in added_names.iter().filter(|name| !existing_monitors.contains_key(*name)) {
        let current_name = row.name_changes.current_name(name);
        if stored_names.iter().any(|stored_name| stored_name == current_name) {
            replace_name(&mut matchers.monitors, name, current_name);
        }
    }
    Ok(())
}
