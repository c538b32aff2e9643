//! Shared handlers for SLOs and report schedules. Both use a single specification type for API
//! requests, configuration files and database rows.

use super::apply::Put;
use crate::input::JsonBody;
use crate::precondition::{IfMatch, digest, etag_in_state};
use crate::resource::{self, Context, View};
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
pub(super) trait Defined<S: Spec>:
    View<Row = Definition<S>, New = S, Change = SpecChange<S>>
{
}

impl<S: Spec, V: View<Row = Definition<S>, New = S, Change = SpecChange<S>>> Defined<S> for V {}

/// A full or partial update to a specification.
pub(crate) enum SpecChange<S> {
    Whole(S),
    /// Replaces only the given fields. A `null` value resets a field to its default.
    Fields(Map<String, Value>),
}

impl<S: Spec> SpecChange<S> {
    /// Applies the update to `row` and returns any field validation errors.
    pub(super) fn apply(self, row: &mut Definition<S>) -> Result<Vec<FieldProblem>, Problem> {
        let draft = match self {
            Self::Whole(value) => Draft { value, problems: Vec::new() },
            Self::Fields(fields) => {
                let mut whole = serde_json::to_value(&row.spec).map_err(Problem::internal)?;
                fields.into_iter().for_each(|(name, value)| whole[name] = value);
                JsonBody(whole.to_string().into()).draft()?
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
pub(super) fn etag(revision: i64, answer: &impl Serialize) -> HeaderValue {
    etag_in_state(revision, &digest(&[serde_json::to_string(answer).unwrap_or_default()]))
}

/// Returns a validation error for each name that matches no existing or deleted monitor.
pub(super) async fn unknown_monitors(
    tx: &mut Tx,
    organisation: OrganisationId,
    names: &[String],
) -> Result<Vec<FieldProblem>, StoreError> {
    let mut unknown = Vec::from_iter(names.iter().take(MAX_MONITOR_NAMES).filter(|it| is_slug(it)).cloned());
    let present = monitors::ids_by_name(tx, organisation, unknown.clone()).await?;
    unknown.retain(|name| !present.contains_key(name));
    let deleted =
        monitors::deleted_ids_by_name(tx, organisation, &unknown, Timestamp::UNIX_EPOCH).await?;
    unknown.retain(|name| !deleted.contains_key(name));

    let places = (0..names.len()).filter(|place| unknown.contains(&names[*place]));
    let rule = "names a monitor that does not exist";
    Ok(places.map(|place| FieldProblem::new(format!("monitors[{place}]"), rule)).collect())
}

/// Like [`validate_monitor_names`], but only checks names that are not already in the stored
/// definition. Locks those monitors against concurrent renames.
pub(super) async fn check_monitors<S: Spec>(
    at: &mut Context<'_>,
    id: S::Id,
    names: &[String],
) -> Result<Vec<FieldProblem>, StoreError> {
    let stored = S::TABLE.get(at.tx, at.caller.organisation, id).await?;
    let stored = stored.map(|mut it| std::mem::take(it.spec.monitors_mut())).unwrap_or_default();
    // Replace names that need no validation with empty strings, so that errors report the original
    // indices.
    let added =
        |name: &String| Some(name).filter(|it| is_slug(it) && !stored.contains(it)).cloned();
    let added =
        Vec::from_iter(names.iter().take(MAX_MONITOR_NAMES).map(|name| added(name).unwrap_or_default()));
    references::lock_referenced_monitors(at.tx, at.caller.organisation, added.clone()).await?;
    unknown_monitors(at.tx, at.caller.organisation, &added).await
}

/// Handles a `PUT` or `PATCH` request. `to_change` converts the request body to a full or partial
/// update.
pub(super) async fn change<S: Spec, V: Defined<S>, B: serde::de::DeserializeOwned>(
    (api, caller): (&Api, Caller),
    (id, preconditions, body): (S::Id, IfMatch, JsonBody),
    kind: fn(B) -> SpecChange<S>,
) -> Result<Response, Problem> {
    let change = body.returned(&DEFINITION, id).map(|(seen, draft)| (seen, draft.map(kind)))?;
    resource::change::<V>(api, caller, id, &preconditions, change).await
}

/// Handles a `DELETE` request.
pub(super) async fn delete<S: Spec, V: Defined<S>>(
    (api, caller): (&Api, Caller),
    id: S::Id,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    resource::lock::<V>(&mut tx, caller, id, &preconditions).await?;
    end::<S, V>(&mut tx, caller, id).await?;
    tx.commit().await?;
    V::committed(api);
    Ok(StatusCode::NO_CONTENT)
}

/// Applies a resource from a configuration file, replacing the resource with `existing_id` or
/// creating a new one.
pub(super) async fn put<S: Spec, V: Defined<S>>(
    (tx, caller): (&mut Tx, Caller),
    body: JsonBody,
    present: Option<S::Id>,
) -> Result<Put, Problem> {
    let present = S::TABLE.lock_optional(tx, caller.organisation, present).await?;
    let read = || body.copied::<S>(&DEFINITION);
    let name = read()?.value.name().to_owned();
    resource::put::<V>((tx, caller), name, present, (read, |_| Ok(read()?.map(SpecChange::Whole))))
        .await
}

/// Deletes a definition and returns its name, or `None` if it does not exist.
pub(super) async fn end<S: Spec, V: Defined<S>>(
    tx: &mut Tx,
    caller: Caller,
    id: S::Id,
) -> Result<Option<String>, Problem> {
    let Some(row) = S::TABLE.lock(tx, caller.organisation, id).await? else { return Ok(None) };
    let name = row.spec.name().to_owned();
    resource::record_end::<V>(tx, caller, row).await?;
    definitions::delete::<S>(tx, caller.organisation, id).await?;
    Ok(Some(name))
}

/// Updates all definitions that reference a renamed monitor.
pub(super) async fn follow_rename<S: Spec, V: Defined<S>>(
    at: &mut Context<'_>,
    (from, to): (&str, &str),
) -> Result<(), Problem> {
    let organisation = at.caller.organisation;
    for found in definitions::find::<S>(at.tx, organisation, Some(from)).await? {
        let Some(before) = S::TABLE.lock(at.tx, organisation, found.id).await? else { continue };
        let mut row = before.clone();
        replace_name(row.spec.monitors_mut(), from, to);
        if row != before {
            // If a deleted monitor also had the old name, keep that name so that its history is
            // still included.
            let deleted = monitors::deleted_ids_by_name(
                at.tx,
                organisation,
                &[from.to_owned()],
                Timestamp::UNIX_EPOCH,
            )
            .await?;
            row.spec.monitors_mut().extend(deleted.into_keys());
            resource::save::<V>(at, before, row).await?;
        }
    }
    Ok(())
}
