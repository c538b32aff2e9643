//! Matches maintenance windows in configuration files to stored windows.
//!
//! Unlike other resources, windows don't have unique names: two teams may each have one called
//! `deploy`. A file can also keep a window after it has ended.

use super::one::ownership_conflict;
use super::request::RawResource;
use super::{AppliedIds, ApplyOptions, ResourceKind, UpsertOutcome};
use crate::Problem;
use crate::resource::Context;
use crate::v1::maintenance_windows::{KIND, has_expired, has_same_schedule};
use crate::v1::suppressions::NewSuppression;
use hyperverge_api_types::NewMaintenanceWindow;
use hyperverge_control_store::{sources, suppressions};
use serde_json::json;
use uuid::Uuid;

pub(super) fn parse(resource: &RawResource) -> Result<NewSuppression, Problem> {
    let draft = resource.parse::<NewMaintenanceWindow>(&KIND)?;
    Ok(draft.into_result(Vec::new()).map_err(Problem::invalid)?.into())
}

/// How well a stored window matches a window in a file. Earlier fields matter more.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Similarity {
    is_own: bool,
    /// Whether no other entry in the request has matched this window.
    is_unclaimed: bool,
    has_same_scope: bool,
    has_same_schedule: bool,
    has_same_monitors: bool,
}

/// Returns the unfinished window called `name` that `window` is a new version of.
pub(super) async fn find(
    ctx: &mut Context<'_>,
    options: &ApplyOptions,
    name: &str,
    window: &NewSuppression,
    applied: &AppliedIds,
) -> Result<Option<Uuid>, Problem> {
    let rows =
        suppressions::find_unfinished_windows(ctx.tx, ctx.organisation, name, ctx.now).await?;
    let is_unambiguous_takeover = rows.len() == 1 && options.take_over == Some(true);
    let monitors = &window.matchers.monitors;

    let mut candidates = Vec::new();
    for row in rows {
        let id = row.suppression.id.as_uuid();
        let stored = &row.suppression.matchers;
        let owner = sources::find_owner(ctx.tx, ctx.organisation, KIND.file_kind, id).await?;
        let has_same_monitors = stored.monitors == *monitors;
        let shares_monitors =
            has_same_monitors || stored.monitors.iter().any(|name| monitors.contains(name));
        let similarity = Similarity {
            is_own: owner.is_some_and(|owner| ownership_conflict(&owner, options).is_none()),
            is_unclaimed: !applied.contains(&(ResourceKind::MaintenanceWindow, id)),
            has_same_scope: stored.labels == window.matchers.labels && shares_monitors,
            has_same_schedule: has_same_schedule(&row, window),
            has_same_monitors,
        };

        let is_related = similarity.is_own || similarity.has_same_scope || is_unambiguous_takeover;
        // An exact duplicate matches a claimed window, so that it is rejected rather than stored twice.
        let is_available =
            similarity.is_unclaimed || (similarity.has_same_schedule && has_same_monitors);
        // An entry that has expired can end its own window, but never supersedes another.
        let is_affected = similarity.has_same_schedule || !has_expired(window, ctx.now);
        if is_related && is_available && is_affected {
            candidates.push((similarity, id));
        }
    }
    Ok(candidates.into_iter().max().map(|(_, id)| id))
}

/// Applies a window whose end is in the past, by ending the stored window if there is one.
pub(super) async fn end(
    ctx: &mut Context<'_>,
    name: String,
    id: Option<Uuid>,
) -> Result<UpsertOutcome, Problem> {
    let mut outcome = UpsertOutcome::unchanged(id, name);
    if let Some(id) = id {
        ResourceKind::MaintenanceWindow.delete(ctx, id).await?;
        outcome.changes.insert("state".to_owned(), json!(["active", "expired"]));
    }
    Ok(outcome)
}
