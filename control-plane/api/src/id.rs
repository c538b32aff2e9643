//! Extracts a resource ID from the request path. Named resources can also be addressed by name.

use super::input::IdOrName;
use super::resource::{Identity, Kind};
use super::{Api, Problem, teams, v1};
use axum::extract::{FromRequestParts, MatchedPath};
use http::request::Parts;
use hyperverge_control_core::ids;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::suppressions::find_unfinished_windows;
use uuid::Uuid;
use uuid::fmt::Hyphenated;

/// Extractor for the `{id}` path segment.
#[derive(Debug, Clone, Copy)]
pub struct Id<I>(pub I);

impl<I: ids::Id> FromRequestParts<Api> for Id<I> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Problem> {
        let IdOrName(segment) = IdOrName::from_request_parts(parts, api).await?;
        let route = parts.extensions.get::<MatchedPath>().map_or("", MatchedPath::as_str);
        let id = match named_kind(route) {
            Some(kind) if !is_canonical_id(&segment) => {
                resolve(api, Caller::from_request_parts(parts, api).await?, kind, &segment).await?
            }
            _ => parse_id(&segment)?,
        };
        Ok(Self(I::from_uuid(id)))
    }
}

/// Returns the kind of resource that `{id}` refers to in `route`, if it can be addressed by name.
pub(super) fn named_kind(route: &str) -> Option<&'static Kind> {
    let (collection, _) = route.split_once("/{id}")?;
    v1::KINDS.into_iter().find(|kind| kind.names.is_some() && collection.ends_with(kind.path))
}

/// Resolves an ID or name. If the segment could be either, an existing ID takes precedence.
pub(super) async fn resolve(
    api: &Api,
    caller: Caller,
    kind: &Kind,
    segment: &str,
) -> Result<Uuid, Problem> {
    let names = match kind.names {
        Some(names) if !is_canonical_id(segment) => names,
        _ => return parse_id(segment),
    };

    let mut tx = api.shared.store.read().await?;
    let parsed_id: Option<Uuid> = segment.parse().ok();
    if let Some(id) = parsed_id
        && names.find_name(&mut tx, caller.organisation, id).await?.is_some()
    {
        return Ok(id);
    }
    // Window names aren't unique, so prefer a window of the caller's own teams, and never guess.
    if kind.path == v1::maintenance_windows::KIND.path {
        let now = tx.now().await?;
        let windows = find_unfinished_windows(&mut tx, caller.organisation, segment, now).await?;
        let mut own_ids = Vec::new();
        for row in &windows {
            if teams::is_authorised(&mut tx, caller, row).await? {
                own_ids.push(row.suppression.id.as_uuid());
            }
        }
        if let [id] = own_ids[..] {
            return Ok(id);
        }
        if windows.len() > 1 {
            return Err(Problem::conflict(
                "several maintenance windows have this name; use the window's ID instead",
            ));
        }
    }
    let id = names.find_id(&mut tx, caller.organisation, segment).await?;
    id.or(parsed_id).ok_or_else(|| kind.not_found())
}

/// Returns a warning if a path with the resource's name wouldn't lead to the resource.
pub(super) fn unusable_name_warning(
    kind: &Kind,
    Identity { id, name, .. }: Identity<'_>,
) -> Option<String> {
    let is_unusable =
        kind.get_paths.contains(&name) || is_canonical_id(name) || matches!(name, "." | "..");
    (kind.names.is_some() && is_unusable)
        .then(|| format!("the name `{name}` cannot be used in API paths; use the ID {id} instead"))
}

/// Returns `true` if `text` has the form of the IDs in responses, and so is never looked up as a name.
fn is_canonical_id(text: &str) -> bool {
    text.len() == Hyphenated::LENGTH
        && Uuid::parse_str(text).is_ok_and(|id| id.get_version_num() == 7)
}

fn parse_id(segment: &str) -> Result<Uuid, Problem> {
    segment.parse().map_err(|_| Problem::invalid_path_id())
}
