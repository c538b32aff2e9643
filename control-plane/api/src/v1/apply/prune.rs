//! Deletes resources that are no longer defined by their source.

use super::answer::Answer;
use super::one::other_repository;
use super::{ApplyOptions, Kind};
use crate::Problem;
use crate::v1::monitors::{self, Pruned, Referrers};
use hyperverge_api_types::MonitorReference;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::{Tx, sources};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use uuid::Uuid;

/// Deletes the source's resources that are not in `applied`. A resource that is still referenced is
/// retried after the others.
pub(super) async fn prune(
    tx: &mut Tx,
    caller: Caller,
    wanted: &ApplyOptions,
    seen: &BTreeSet<(Kind, Uuid)>,
    answer: &mut Answer,
) -> Result<(), Problem> {
    let organisation = caller.organisation;
    let known = sources::list_resources(tx, organisation, &wanted.source).await?.into_iter();
    let known = known.filter(|one| other_repository(one.repository.as_deref(), wanted).is_none());
    let known = known.filter_map(|one| Some((one.kind.parse().ok()?, one.resource_id, one.paths)));
    let mut rest: VecDeque<(Kind, Uuid, _)> =
        known.filter(|(kind, id, _)| !seen.contains(&(*kind, *id))).collect();

    // Delete referrers first: the first group references monitors, and monitors and routes
    // reference channels.
    rest.make_contiguous().sort_by_key(|(kind, ..)| match kind {
        Kind::MaintenanceWindow | Kind::StatusPage | Kind::Objective | Kind::ReportSchedule => 0,
        Kind::Monitor | Kind::Route => 1,
        Kind::Channel => 2,
        Kind::Secret => 3,
    });

    let mut waited = 0;
    while let Some((kind, id, paths)) = rest.pop_front() {
        if kind == Kind::Monitor {
            let monitors: VecDeque<_>;
            (monitors, rest) = rest.into_iter().partition(|(kind, ..)| *kind == Kind::Monitor);
            let all = monitors
                .into_iter()
                .map(|(_, id, paths)| (id, paths))
                .chain([(id, paths)])
                .map(|(id, paths)| (MonitorId::from_uuid(id), paths))
                .collect();
            prune_monitors(tx, caller, wanted, all, answer).await?;
            waited = 0;
            continue;
        }

        match kind.end(tx, caller, id).await {
            Ok(name) => {
                sources::delete(tx, organisation, (kind.as_ref(), vec![id])).await?;
                if let Some(name) = name {
                    let warnings = Vec::from_iter(from_elsewhere(&paths, &wanted.paths));
                    answer.prune(kind, name, warnings)?;
                }
                waited = 0;
            }
            Err(problem) if waited > rest.len() => {
                let name = kind.names().find_name(tx, organisation, id).await?;
                answer.refuse_prune(kind, name.unwrap_or_default(), problem.into_errors()?)?;
            }
            Err(_) => {
                waited += 1;
                rest.push_back((kind, id, paths));
            }
        }
    }
    Ok(())
}

/// Deletes monitors in bulk. `paths` maps each monitor's ID to the paths that it was applied from.
async fn prune_monitors(
    tx: &mut Tx,
    caller: Caller,
    wanted: &ApplyOptions,
    paths: BTreeMap<MonitorId, Vec<String>>,
    answer: &mut Answer,
) -> Result<(), Problem> {
    let (kind, ids) = (Kind::Monitor, Vec::from_iter(paths.keys().copied()));
    let referrers = Referrers::read(tx, caller.organisation, None).await?;
    for Pruned { id, name, refusal } in monitors::prune(tx, caller, ids.clone()).await? {
        if let Some(problem) = refusal {
            answer.refuse_prune(kind, name, problem.into_errors()?)?;
            continue;
        }

        let warnings = referrers.of(&name).map(MonitorReference::warning);
        let warnings = warnings.chain(from_elsewhere(&paths[&id], &wanted.paths)).collect();
        answer.prune(kind, name, warnings)?;
    }
    Ok(sources::delete(tx, caller.organisation, (kind.as_ref(), ids)).await?)
}

/// Returns a warning if a resource was applied from a path that this request did not read.
fn from_elsewhere(before: &[String], read: &[String]) -> Option<String> {
    let is_read =
        |path: &String| read.iter().any(|it| it == "." || Path::new(path).starts_with(it));
    let unread: Vec<&str> =
        before.iter().filter(|path| !is_read(path)).map(String::as_str).collect();
    (!read.is_empty() && !unread.is_empty()).then(|| {
        let unread = unread.join(", ");
        format!("it may come from {unread}, which was not read; give each folder its own --source")
    })
}
