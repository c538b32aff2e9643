//! Deletes resources that are no longer defined by their source.

use super::one::repository_conflict;
use super::response::ResponseBuilder;
use super::{AppliedIds, ApplyOptions, ResourceKind};
use crate::Problem;
use crate::resource::Context;
use crate::v1::monitors::{self, PruneOutcome, Referrers};
use hyperverge_api_types::MonitorReference;
use hyperverge_control_core::ids::{MonitorId, StatusPageId};
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::{Tx, sources, status_pages, status_subscribers};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use uuid::Uuid;

/// A resource that was applied from the request's source and repository.
pub(super) struct Managed {
    kind: ResourceKind,
    id: Uuid,
    paths: Vec<String>,
}

pub(super) async fn list_managed(
    ctx: &mut Context<'_>,
    options: &ApplyOptions,
) -> Result<Vec<Managed>, Problem> {
    let entries = sources::list_resources(ctx.tx, ctx.organisation, &options.source).await?;
    Ok(entries
        .into_iter()
        .filter(|entry| repository_conflict(entry.repository.as_deref(), options).is_none())
        .filter_map(|entry| {
            Some(Managed {
                kind: entry.kind.parse().ok()?,
                id: entry.resource_id,
                paths: entry.paths,
            })
        })
        .collect())
}

/// Keeps a team editor out of a source that only manages other teams' resources.
pub(super) async fn authorise_source(
    ctx: &mut Context<'_>,
    options: &ApplyOptions,
) -> Result<(), Problem> {
    if !ctx.caller.is_team_editor {
        return Ok(());
    }

    let mut denial = None;
    for Managed { kind, id, .. } in list_managed(ctx, options).await? {
        match Box::pin(kind.lock_revision(ctx, id)).await {
            Ok(Some(_)) => return Ok(()),
            Ok(None) => {}
            Err(problem) => denial = problem.into_field_errors()?.pop(),
        }
    }
    let Some(denial) = denial else { return Ok(()) };
    Err(Problem::forbidden(format!(
        "the source {} is already in use: {}; choose another name with --source",
        options.source, denial.rule
    )))
}

/// Deletes the resources in `managed` that came from the request's paths, and are not in
/// `applied_resources`. A resource that is still referenced is retried after the others.
pub(super) async fn prune(
    ctx: &mut Context<'_>,
    options: &ApplyOptions,
    managed: Vec<Managed>,
    applied_resources: &AppliedIds,
    response: &mut ResponseBuilder,
) -> Result<(), Problem> {
    let organisation = ctx.organisation;
    let (applied, missing): (Vec<_>, Vec<_>) =
        managed.into_iter().partition(|entry| applied_resources.contains(&(entry.kind, entry.id)));
    let earlier_requests = BTreeSet::from_iter(applied.into_iter().map(|entry| entry.paths));

    let other_paths = BTreeMap::from_iter(options.defined_elsewhere.iter().filter_map(|other| {
        Some(((other.kind.parse::<ResourceKind>().ok()?, other.name.as_str()), &other.path))
    }));

    let mut queue = VecDeque::new();
    for Managed { kind, id, paths } in missing {
        let unread = unread_paths(&paths, options, earlier_requests.contains(&paths));
        if !unread.is_empty() {
            response.unread_paths.extend(unread.into_iter().cloned());
            continue;
        }
        if let Some(names) = kind.info().names.filter(|_| !other_paths.is_empty())
            && let Some(name) = names.find_name(ctx.tx, organisation, id).await?
            && let Some(path) = other_paths.get(&(kind, name.as_str()))
        {
            response.unread_paths.extend([(*path).clone()]);
            continue;
        }
        match kind.authorise(ctx, id).await {
            Ok(()) => queue.push_back((kind, id)),
            // Leave resources that have been handed over to another team.
            Err(problem) if problem.is_forbidden() => {}
            Err(problem) => return Err(problem),
        }
    }

    // Each resource that was created beyond a limit must take the place of a deleted one.
    let mut freed = BTreeMap::<_, usize>::new();
    queue.iter().for_each(|(kind, _)| *freed.entry(kind.info().file_kind).or_default() += 1);
    for (kind, problem) in ctx.excess.take().unwrap_or_default() {
        let count = freed.entry(kind).or_default();
        *count = count.checked_sub(1).ok_or(problem)?;
    }

    queue.make_contiguous().sort_by_key(|(kind, ..)| deletion_rank(*kind));
    let mut consecutive_failures = 0;
    while let Some((kind, id)) = queue.pop_front() {
        if kind == ResourceKind::Monitor {
            let monitors: VecDeque<_>;
            (monitors, queue) =
                queue.into_iter().partition(|(kind, ..)| *kind == ResourceKind::Monitor);
            let ids = monitors.into_iter().map(|(_, id)| id).chain([id]).map(MonitorId::from_uuid);
            prune_monitors(ctx.tx, ctx.caller, ids.collect(), response).await?;
            consecutive_failures = 0;
            continue;
        }

        match delete_replaceable(ctx, kind, id).await {
            Ok(name) => {
                sources::delete(ctx.tx, organisation, kind.as_ref(), vec![id]).await?;
                if let Some(name) = name {
                    response.add_pruned(kind, name, Vec::new())?;
                }
                consecutive_failures = 0;
            }
            Err(problem) if consecutive_failures > queue.len() => {
                let name = match kind.info().names {
                    Some(names) => names.find_name(ctx.tx, organisation, id).await?,
                    None => None,
                };
                response.add_prune_failure(kind, name.unwrap_or_default(), problem)?;
            }
            Err(_) => {
                consecutive_failures += 1;
                queue.push_back((kind, id));
            }
        }
    }
    Ok(())
}

/// Deletes a resource, unless that would also delete records that no file can recreate.
async fn delete_replaceable(
    ctx: &mut Context<'_>,
    kind: ResourceKind,
    id: Uuid,
) -> Result<Option<String>, Problem> {
    if kind == ResourceKind::StatusPage {
        let page_id = StatusPageId::from_uuid(id);
        status_pages::STATUS_PAGES.lock(ctx.tx, ctx.organisation, page_id).await?;
        let posts = status_pages::count_written_posts(ctx.tx, ctx.organisation, page_id).await?;
        let subscribers =
            status_subscribers::count(ctx.tx, ctx.organisation, vec![page_id]).await?;
        let subscribers = subscribers.get(&page_id).map_or(0, |counts| counts.total);
        if posts + subscribers > 0 {
            return Err(Problem::conflict(format!(
                "its posts ({posts}) and subscribers ({subscribers}) would be lost; if you renamed \
                 the page, add `renamed_from`, or else run `hyperverge status-pages delete` first"
            )));
        }
    }
    kind.delete(ctx, id).await
}

/// Sorts each resource before those that it references. Maintenance windows, status pages, SLOs and
/// report schedules reference monitors, and monitors and routes reference channels.
fn deletion_rank(kind: ResourceKind) -> u8 {
    match kind {
        ResourceKind::MaintenanceWindow
        | ResourceKind::StatusPage
        | ResourceKind::Objective
        | ResourceKind::ReportSchedule => 0,
        ResourceKind::Monitor | ResourceKind::Route => 1,
        ResourceKind::Channel => 2,
        ResourceKind::Secret => 3,
    }
}

/// Deletes monitors in bulk.
async fn prune_monitors(
    tx: &mut Tx,
    caller: Caller,
    mut ids: Vec<MonitorId>,
    response: &mut ResponseBuilder,
) -> Result<(), Problem> {
    let kind = ResourceKind::Monitor;
    ids.sort_unstable();
    let referrers = Referrers::load(tx, caller.organisation, None).await?;
    for PruneOutcome { name, error, .. } in monitors::prune(tx, caller, ids.clone()).await? {
        if let Some(problem) = error {
            response.add_prune_failure(kind, name, problem)?;
            continue;
        }

        let warnings = referrers.for_monitor(&name).map(MonitorReference::warning).collect();
        response.add_pruned(kind, name, warnings)?;
    }
    Ok(sources::delete(tx, caller.organisation, kind.as_ref(), ids).await?)
}

/// Returns those of a resource's `stored_paths` that may still define it.
///
/// A removed path counts as read only if `is_same_job`, because another team's directory can also be
/// missing from an old commit.
fn unread_paths<'a>(
    stored_paths: &'a [String],
    options: &ApplyOptions,
    is_same_job: bool,
) -> Vec<&'a String> {
    if options.paths.is_empty() {
        return Vec::new();
    }
    let was_read = |path: &String| {
        let is_inside =
            |dir: &String| (dir == "." && path != "-") || Path::new(path).starts_with(dir);
        options.paths.iter().any(is_inside) || (is_same_job && options.removed_paths.contains(path))
    };
    stored_paths.iter().filter(|path| !was_read(path)).collect()
}
