//! Shared handlers for SLOs and report schedules. Both use a single specification type for API
//! requests, configuration files and database rows.

use super::apply::UpsertOutcome;
use crate::input::JsonBody;
use crate::precondition::{IfMatch, etag_with_state, short_hash};
use crate::resource::{self, Context, CrudResource};
use crate::returned::DEFINITION;
use crate::{Api, Problem};
use axum::response::Response;
use http::{HeaderValue, StatusCode};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::selection::MAX_MONITOR_NAMES;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::definitions::{self, Definition, Spec};
use hyperverge_control_store::{StoreError, Tx, monitors, references};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::names::is_slug;
use hyperverge_protocol::problem::FieldProblem;
use serde::Serialize;
use serde_json::{Map, Value};

/// The API representation of a resource whose specification type is `S`.
pub(super) trait DefinitionView<S: Spec>:
    CrudResource<Row = Definition<S>, New = S, Update = SpecChange<S>>
{
}

impl<S: Spec, V: CrudResource<Row = Definition<S>, New = S, Update = SpecChange<S>>>
    DefinitionView<S> for V
{
}

/// A full or partial update to a specification.
pub(crate) enum SpecChange<S> {
    Replace(S),
    /// Replaces only the given fields. A `null` value resets a field to its default.
    Patch(Map<String, Value>),
}

impl<S: Spec> SpecChange<S> {
    /// Applies the update to `row` and returns any field validation errors.
    pub(super) fn apply(self, row: &mut Definition<S>) -> Result<Vec<FieldProblem>, Problem> {
        let draft = match self {
            Self::Replace(value) => Draft { value, problems: Vec::new() },
            Self::Patch(fields) => {
                let mut merged_json = serde_json::to_value(&row.spec).map_err(Problem::internal)?;
                fields.into_iter().for_each(|(name, value)| merged_json[name] = value);
                JsonBody(merged_json.to_string().into()).parse_draft()?
            }
        };
        row.spec = draft.value;
        Ok(draft.problems)
    }
}

pub(super) fn new_row<S: Spec>(spec: S, now: Timestamp) -> Definition<S> {
    Definition {
        id: hyperverge_control_base::clock::new_id(),
        spec,
        revision: 1,
        created_at: now,
        updated_at: now,
    }
}

/// Computes an ETag for a response whose content can change without a new revision.
pub(super) fn etag(revision: i64, response: &impl Serialize) -> HeaderValue {
    etag_with_state(revision, &short_hash(&[serde_json::to_string(response).unwrap_or_default()]))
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

    let indices = (0..names.len()).filter(|index| unknown_names.contains(&names[*index]));
    let message = "names a monitor that does not exist";
    Ok(indices.map(|index| FieldProblem::new(format!("monitors[{index}]"), message)).collect())
}

/// Like [`validate_monitor_names`], but only checks names that are not already in the stored
/// definition. Locks those monitors against concurrent renames.
pub(super) async fn validate_added_monitors<S: Spec>(
    ctx: &mut Context<'_>,
    id: S::Id,
    names: &[String],
) -> Result<Vec<FieldProblem>, StoreError> {
    let stored_row = S::TABLE.get(ctx.tx, ctx.caller.organisation, id).await?;
    let stored_names =
        stored_row.map(|mut row| std::mem::take(row.spec.monitors_mut())).unwrap_or_default();
    // Replace names that need no validation with empty strings, so that errors report the original
    // indices.
    let keep_if_new = |name: &String| {
        Some(name).filter(|name| is_slug(name) && !stored_names.contains(name)).cloned()
    };
    let added_names = Vec::from_iter(
        names.iter().take(MAX_MONITOR_NAMES).map(|name| keep_if_new(name).unwrap_or_default()),
    );
    references::lock_referenced_monitors(ctx.tx, ctx.caller.organisation, added_names.clone())
        .await?;
    validate_monitor_names(ctx.tx, ctx.caller.organisation, &added_names).await
}

/// Handles a `PUT` or `PATCH` request. `to_change` converts the request body to a full or partial
/// update.
pub(super) async fn update<S: Spec, V: DefinitionView<S>, B: serde::de::DeserializeOwned>(
    api: &Api,
    caller: Caller,
    id: S::Id,
    preconditions: IfMatch,
    body: JsonBody,
    to_change: fn(B) -> SpecChange<S>,
) -> Result<Response, Problem> {
    let change = body
        .parse_update(&DEFINITION, id)
        .map(|(body_revision, draft)| (body_revision, draft.map(to_change)))?;
    resource::update::<V>(api, caller, id, &preconditions, change).await
}

/// Handles a `DELETE` request.
pub(super) async fn delete<S: Spec, V: DefinitionView<S>>(
    api: &Api,
    caller: Caller,
    id: S::Id,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    resource::lock::<V>(&mut tx, caller, id, &preconditions).await?;
    delete_by_id::<S, V>(&mut tx, caller, id).await?;
    tx.commit().await?;
    V::after_commit(api);
    Ok(StatusCode::NO_CONTENT)
}

/// Applies a resource from a configuration file, replacing the resource with `existing_id` or
/// creating a new one.
pub(super) async fn put<S: Spec, V: DefinitionView<S>>(
    tx: &mut Tx,
    caller: Caller,
    body: JsonBody,
    existing_id: Option<S::Id>,
) -> Result<UpsertOutcome, Problem> {
    let existing_row = S::TABLE.lock_optional(tx, caller.organisation, existing_id).await?;
    let parse_body = || body.parse_create::<S>(&DEFINITION);
    let name = parse_body()?.value.name().to_owned();
    resource::upsert::<V>(
        tx,
        caller,
        name,
        existing_row,
        (parse_body, |_| Ok(parse_body()?.map(SpecChange::Replace))),
    )
    .await
}

/// Deletes an SLO or report schedule and returns its name, or `None` if it does not exist.
pub(super) async fn delete_by_id<S: Spec, V: DefinitionView<S>>(
    tx: &mut Tx,
    caller: Caller,
    id: S::Id,
) -> Result<Option<String>, Problem> {
    let Some(row) = S::TABLE.lock(tx, caller.organisation, id).await? else { return Ok(None) };
    let name = row.spec.name().to_owned();
    resource::audit_deletion::<V>(tx, caller, row).await?;
    definitions::delete::<S>(tx, caller.organisation, id).await?;
    Ok(Some(name))
}

/// Updates all SLOs or report schedules that reference a renamed monitor.
pub(super) async fn propagate_rename<S: Spec, V: DefinitionView<S>>(
    ctx: &mut Context<'_>,
    (old_name, new_name): (&str, &str),
) -> Result<(), Problem> {
    let organisation = ctx.caller.organisation;
    for definition in definitions::find::<S>(ctx.tx, organisation, Some(old_name)).await? {
        let Some(old_row) = S::TABLE.lock(ctx.tx, organisation, definition.id).await? else {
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
            resource::save_revision::<V>(ctx, old_row, row).await?;
        }
    }
    Ok(())
}
