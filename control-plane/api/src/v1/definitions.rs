//! Shared code for SLOs and report schedules. Both use a single specification type for API
//! requests, configuration files and database rows.

use crate::Problem;
use crate::resource::table::{self, TableResource};
use crate::resource::{Context, Stored, Writable};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_core::selection::MAX_MONITOR_NAMES;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::definitions::{self, Definition, Spec};
use hyperverge_control_store::{Record, StoreError, Tx, monitors, references};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::names::is_slug;
use hyperverge_protocol::problem::FieldProblem;

/// Stores a specification as a new row, or as the next revision of `old_row`.
pub(super) async fn store<S: Spec, V: TableResource<Row = Definition<S>>>(
    ctx: &mut Context<'_>,
    old_row: Option<Definition<S>>,
    draft: Draft<S>,
) -> Result<Stored<Definition<S>>, Problem> {
    let now = ctx.now;
    let draft = draft.map(|spec| match &old_row {
        Some(old_row) => Definition { spec, ..*old_row },
        None => {
            Definition { id: clock::new_id(), spec, revision: 1, created_at: now, updated_at: now }
        }
    });
    table::store::<V>(ctx, old_row, draft).await
}

/// Returns a validation error for each name that matches no existing or deleted monitor.
pub(super) async fn validate_monitor_names(
    tx: &mut Tx,
    organisation: OrganisationId,
    names: &[String],
) -> Result<Vec<FieldProblem>, StoreError> {
    let mut unknown_names =
        Vec::from_iter(names.iter().take(MAX_MONITOR_NAMES).filter(|name| is_slug(name)).cloned());
    let existing_monitors = monitors::ids_by_name(tx, organisation, unknown_names.clone()).await?;
    unknown_names.retain(|name| !existing_monitors.contains_key(name));
    let deleted_monitors =
        monitors::deleted_ids_by_name(tx, organisation, &unknown_names, Timestamp::UNIX_EPOCH)
            .await?;
    unknown_names.retain(|name| !deleted_monitors.contains_key(name));

    let mut problems = Vec::new();
    for (index, name) in names.iter().enumerate().take(MAX_MONITOR_NAMES) {
        if unknown_names.contains(name) {
            let field = format!("monitors[{index}]");
            problems.push(
                super::monitors::KIND.unknown_reference(tx, organisation, &field, name).await?,
            );
        }
    }
    Ok(problems)
}

/// Like [`validate_monitor_names`], but only checks names that are not already in
/// `stored_names`. Locks those monitors against concurrent renames.
pub(super) async fn validate_added_monitors(
    ctx: &mut Context<'_>,
    stored_names: &[String],
    names: &[String],
) -> Result<Vec<FieldProblem>, StoreError> {
    // Replace names that need no validation with empty strings, so that errors report the original
    // indices.
    let keep_if_new = |name: &String| {
        Some(name).filter(|name| is_slug(name) && !stored_names.contains(name)).cloned()
    };
    let added_names = Vec::from_iter(
        names.iter().take(MAX_MONITOR_NAMES).map(|name| keep_if_new(name).unwrap_or_default()),
    );
    references::lock_referenced_monitors(ctx.tx, ctx.organisation, added_names.clone()).await?;
    validate_monitor_names(ctx.tx, ctx.organisation, &added_names).await
}

/// Updates all SLOs or report schedules that reference a renamed monitor.
pub(super) async fn propagate_rename<S: Spec, V: TableResource<Row = Definition<S>> + Writable>(
    ctx: &mut Context<'_>,
    (old_name, new_name): (&str, &str),
) -> Result<(), Problem> {
    let organisation = ctx.organisation;
    for definition in definitions::find::<S>(ctx.tx, organisation, Some(old_name)).await? {
        let Some(old_row) = S::TABLE.lock(ctx.tx, organisation, definition.id()).await? else {
            continue;
        };
        let mut row = old_row.clone();
        replace_name(row.spec.monitors_mut(), old_name, new_name);
        if row != old_row {
            // If a deleted monitor also had the old name, keep that name so that its history is
            // still included.
            let deleted_monitors = monitors::deleted_ids_by_name(
                ctx.tx,
                organisation,
                &[old_name.to_owned()],
                Timestamp::UNIX_EPOCH,
            )
            .await?;
            row.spec.monitors_mut().extend(deleted_monitors.into_keys());
            table::save_revision::<V>(ctx, old_row, row).await?;
        }
    }
    Ok(())
}
