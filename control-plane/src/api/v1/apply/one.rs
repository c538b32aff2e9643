//! Applies one resource, unless another source owns it.

use super::request::Resource;
use super::{ApplyOptions, Kind, Put};
use crate::api::{Api, Problem};
use crate::secrets::SourceValues;
use crate::store::audit::{self, Act, Changes};
use crate::store::{Tx, sources};
use hyperverge_control_core::people::{Caller, Role};
use serde_json::json;

/// What all resources of a request share.
#[derive(Clone, Copy)]
pub(super) struct Work<'a> {
    pub(super) api: &'a Api,
    pub(super) caller: Caller,
    pub(super) wanted: &'a ApplyOptions,
    /// The values of the secrets that come from managers.
    pub(super) values: &'a SourceValues,
}

/// Creates or changes a resource, and makes it one of this source.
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
        Some(id) => sources::owner(tx, caller.organisation, kind.as_ref(), id).await?,
        None => None,
    };
    if let Some(other) =
        owner.as_ref().filter(|it| **it != wanted.source && wanted.take_over == Some(false))
    {
        let rule = format!(
            "belongs to the source {other}; choose another name, or take it with --take-over"
        );
        return Err(Problem::field("name", rule));
    }
    let mut put = kind.put(tx, work, body, present).await?;
    if caller.role < Role::Editor {
        put.changes.retain(|_, change| *change != audit::new_value().1);
    }
    let Some(id) = put.id else { return Ok(put) };
    sources::set(tx, caller.organisation, (kind.as_ref(), id), (&wanted.source, &wanted.paths))
        .await?;
    if present.is_some() && owner.as_ref() != Some(&wanted.source) {
        let changes =
            Changes::from_iter([("applied_by".to_owned(), json!([owner, wanted.source]))]);
        put.changes.extend(changes.clone());
        let (kind, id) = (kind.in_audit_log(), id.to_string());
        audit::record(tx, &caller, Act { action: "changed", kind, id, name: &put.name, changes })
            .await?;
    }
    Ok(put)
}
