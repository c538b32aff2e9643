//! Applies a single resource, checking whether another source manages it.

use super::request::Resource;
use super::unchanged::UnchangedMonitors;
use super::{ApplyOptions, Kind, Put};
use crate::{Api, Problem};
use hyperverge_control_core::audit::secret_change;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_services::secrets::SourceValues;
use hyperverge_control_store::Tx;
use hyperverge_control_store::audit::{self, AuditEvent, Changes, Diff, Field};
use hyperverge_control_store::sources::{self, Owner};

/// State shared by all resources in an apply request.
#[derive(Clone, Copy)]
pub(super) struct Work<'a> {
    pub(super) api: &'a Api,
    pub(super) caller: Caller,
    pub(super) wanted: &'a ApplyOptions,
    /// Secret values fetched from secret managers.
    pub(super) values: &'a SourceValues,
    pub(super) unchanged: &'a UnchangedMonitors,
}

/// Creates or updates a resource, and assigns it to the request's source.
pub(super) async fn put(
    tx: &mut Tx,
    work: Work<'_>,
    kind: Kind,
    resource: &Resource,
) -> Result<Put, Problem> {
    let (Work { caller, wanted, .. }, body) = (work, resource.body()?);
    let mut present = kind.find(tx, caller.organisation, &resource.name).await?;
    if let (None, Some(former)) = (present, &resource.renamed_from) {
        present = kind.find(tx, caller.organisation, former).await?;
    }

    let owner = match present {
        Some(id) => sources::find_owner(tx, caller.organisation, kind.as_ref(), id).await?,
        None => None,
    };
    let rival = owner.as_ref().and_then(|owner| rival(owner, wanted));
    if let Some((noun, other, _)) = rival
        && wanted.take_over == Some(false)
    {
        let rule = format!(
            "belongs to the {noun} {other}; choose another name, or take it with --take-over"
        );
        return Err(Problem::field("name", rule));
    }

    let mut put = kind.put(tx, work, body, present).await?;
    if caller.role < Role::Editor {
        put.changes.retain(|_, change| *change != secret_change());
    }
    let Some(id) = put.id else { return Ok(put) };

    // If the request does not specify a repository, keep the resource's existing one.
    let kept = owner.as_ref().filter(|_| rival.is_none()).and_then(|it| it.repository.clone());
    let new =
        Owner { source: wanted.source.clone(), repository: wanted.repository.clone().or(kept) };
    sources::set_owner(tx, caller.organisation, (kind.as_ref(), &[id]), (&new, &wanted.paths)).await?;

    if present.is_some() && (owner.is_none() || rival.is_some()) {
        let changes = match rival {
            Some((_, from, to)) => Diff::between(&Field::AppliedBy(from), &Field::AppliedBy(to)),
            None => Diff::added(&Field::AppliedBy(&wanted.source)),
        };
        put.changes.extend(Changes::from(changes.clone()));
        let (kind, id) = (kind.in_audit_log(), id.to_string());
        audit::record(tx, &caller, AuditEvent { action: "changed", kind, id, name: &put.name, changes })
            .await?;
    }
    Ok(put)
}

/// Checks whether `owner` differs from the request's source or repository. If so, returns the name
/// of the field, its stored value and its requested value.
fn rival<'a>(
    owner: &'a Owner,
    wanted: &'a ApplyOptions,
) -> Option<(&'static str, &'a str, &'a str)> {
    if owner.source != wanted.source {
        return Some(("source", &owner.source, &wanted.source));
    }
    let (other, own) = other_repository(owner.repository.as_deref(), wanted)?;
    Some(("repository", other, own))
}

/// Returns the stored and requested repositories if both are set and they differ.
pub(super) fn other_repository<'a>(
    stored: Option<&'a str>,
    wanted: &'a ApplyOptions,
) -> Option<(&'a str, &'a str)> {
    stored.zip(wanted.repository.as_deref()).filter(|(other, own)| other != own)
}
