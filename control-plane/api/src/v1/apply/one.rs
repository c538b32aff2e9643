//! Applies a single resource, checking whether another source manages it.

use super::request::RawResource;
use super::unchanged::UnchangedMonitors;
use super::{ApplyOptions, ResourceKind, UpsertOutcome};
use crate::{Api, Problem};
use hyperverge_control_core::audit::secret_change;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_services::secrets::SourceValues;
use hyperverge_control_store::Tx;
use hyperverge_control_store::audit::{self, AuditEvent, Changes, Diff, Field};
use hyperverge_control_store::sources::{self, Owner};

/// State shared by all resources in an apply request.
#[derive(Clone, Copy)]
pub(super) struct ApplyContext<'a> {
    pub(super) api: &'a Api,
    pub(super) caller: Caller,
    pub(super) options: &'a ApplyOptions,
    /// Secret values fetched from secret managers.
    pub(super) secret_values: &'a SourceValues,
    pub(super) unchanged_monitors: &'a UnchangedMonitors,
}

/// Creates or updates a resource, and assigns it to the request's source.
pub(super) async fn upsert(
    tx: &mut Tx,
    ctx: ApplyContext<'_>,
    kind: ResourceKind,
    resource: &RawResource,
) -> Result<UpsertOutcome, Problem> {
    let ApplyContext { caller, options, .. } = ctx;
    let body = resource.to_request_body()?;
    let mut existing_id = kind.find_by_name(tx, caller.organisation, &resource.name).await?;
    if let (None, Some(old_name)) = (existing_id, &resource.renamed_from) {
        existing_id = kind.find_by_name(tx, caller.organisation, old_name).await?;
    }

    let owner = match existing_id {
        Some(id) => sources::find_owner(tx, caller.organisation, kind.as_ref(), id).await?,
        None => None,
    };
    let conflict = owner.as_ref().and_then(|owner| ownership_conflict(owner, options));
    if let Some((noun, current_owner, _)) = conflict
        && options.take_over == Some(false)
    {
        let message = format!(
            "belongs to the {noun} {current_owner}; choose another name, or take it with --take-over"
        );
        return Err(Problem::invalid_field("name", message));
    }

    let mut outcome = kind.upsert(tx, ctx, body, existing_id).await?;
    if caller.role < Role::Editor {
        outcome.changes.retain(|_, change| *change != secret_change());
    }
    let Some(id) = outcome.id else { return Ok(outcome) };

    // If the request does not specify a repository, keep the resource's existing one.
    let existing_repository =
        owner.as_ref().filter(|_| conflict.is_none()).and_then(|owner| owner.repository.clone());
    let new_owner = Owner {
        source: options.source.clone(),
        repository: options.repository.clone().or(existing_repository),
    };
    sources::set_owner(tx, caller.organisation, kind.as_ref(), &[id], &new_owner, &options.paths)
        .await?;

    if existing_id.is_some() && (owner.is_none() || conflict.is_some()) {
        let changes = match conflict {
            Some((_, from, to)) => Diff::between(&Field::AppliedBy(from), &Field::AppliedBy(to)),
            None => Diff::added(&Field::AppliedBy(&options.source)),
        };
        outcome.changes.extend(Changes::from(changes.clone()));
        let kind = kind.audit_name();
        let id = id.to_string();
        audit::record(
            tx,
            &caller,
            AuditEvent { action: "changed", kind, id, name: &outcome.name, changes },
        )
        .await?;
    }
    Ok(outcome)
}

/// Checks whether `owner` differs from the request's source or repository. If so, returns the name
/// of the field, its stored value and its requested value.
fn ownership_conflict<'a>(
    owner: &'a Owner,
    options: &'a ApplyOptions,
) -> Option<(&'static str, &'a str, &'a str)> {
    if owner.source != options.source {
        return Some(("source", &owner.source, &options.source));
    }
    let (stored_repository, requested_repository) =
        repository_conflict(owner.repository.as_deref(), options)?;
    Some(("repository", stored_repository, requested_repository))
}

/// Returns the stored and requested repositories if both are set and they differ.
pub(super) fn repository_conflict<'a>(
    stored_repository: Option<&'a str>,
    options: &'a ApplyOptions,
) -> Option<(&'a str, &'a str)> {
    stored_repository
        .zip(options.repository.as_deref())
        .filter(|(current, requested)| current != requested)
}
