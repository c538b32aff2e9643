//! Applies the resources in an order in which each one finds those that it names.

use super::answer::Answer;
use super::order::parents_first;
use super::request::Resource;
use super::{ApplyOptions, Kind, Put};
use crate::api::v1::monitors::Referrers;
use crate::api::v1::secrets::pass_on;
use crate::api::{Api, Problem};
use crate::secrets::SourceValues;
use crate::store::{Tx, sources};
use hyperverge_api_types::MonitorReference;
use hyperverge_control_core::people::Caller;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::{BTreeSet, VecDeque};
use strum::VariantArray;
use uuid::Uuid;

pub(super) async fn all(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    (wanted, resources, values): (&ApplyOptions, &[Resource], &SourceValues),
    answer: &mut Answer,
) -> Result<(), Problem> {
    let kinds: Vec<&str> = Kind::VARIANTS.iter().map(Kind::as_ref).collect();
    for (index, resource) in resources.iter().enumerate() {
        if !kinds.contains(&resource.kind.as_str()) {
            let rule = format!("must be one of {}", kinds.join(", "));
            answer.refuse(index, resource, vec![FieldProblem::new("kind", rule)])?;
        }
    }
    let (mut seen, mut secrets) = (BTreeSet::new(), Vec::new());
    for &kind in Kind::VARIANTS {
        for index in in_order(resources, kind) {
            if answer.is_full() {
                return Ok(());
            }
            let resource = &resources[index];
            match put(tx, api, caller, kind, (resource, values)).await {
                Ok(put) if seen.insert((kind, put.id)) => {
                    let id = (kind.as_ref(), put.id);
                    sources::set(tx, caller.organisation, id, &wanted.source).await?;
                    if kind == Kind::Secret && !put.is_new {
                        secrets.push((index, put.id, put.changes.clone()));
                    }
                    answer.put(index, kind, put)?;
                }
                Ok(_) => {
                    let rule = "is the name of another resource of this kind in these files";
                    answer.refuse(index, resource, vec![FieldProblem::new("name", rule)])?;
                }
                Err(problem) => {
                    answer.refuse(index, resource, problem.into_errors()?)?;
                    // A refusal may need no query, and then nothing else lets other requests run.
                    tokio::task::yield_now().await;
                }
            }
        }
    }
    if wanted.prune && !answer.is_refused() {
        prune(tx, caller, &wanted.source, &seen, answer).await?;
    }
    // At the end, so that a secret and its monitors can move to another host together.
    for (index, id, changes) in secrets {
        if let Err(problem) = pass_on(tx, api, (caller.organisation, id), &changes).await {
            answer.refuse(index, &resources[index], problem.into_errors()?)?;
        }
    }
    Ok(())
}

async fn put(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    kind: Kind,
    (resource, values): (&Resource, &SourceValues),
) -> Result<Put, Problem> {
    kind.put(tx, api, caller, resource.body()?, values).await
}

/// Deletes resources that the source does not have any more. If another resource still names one,
/// it tries again after the others.
async fn prune(
    tx: &mut Tx,
    caller: Caller,
    source: &str,
    seen: &BTreeSet<(Kind, Uuid)>,
    answer: &mut Answer,
) -> Result<(), Problem> {
    let organisation = caller.organisation;
    let known = sources::of(tx, organisation, source).await?;
    let known = known.into_iter().filter_map(|(kind, id)| Some((kind.parse().ok()?, id)));
    let mut rest: VecDeque<(Kind, Uuid)> = known.filter(|one| !seen.contains(one)).collect();
    // Pages and windows name monitors, and monitors and routes name channels.
    rest.make_contiguous().sort_by_key(|(kind, _)| match kind {
        Kind::MaintenanceWindow | Kind::StatusPage => 0,
        Kind::Monitor | Kind::Route => 1,
        Kind::Channel => 2,
        Kind::Secret => 3,
    });
    let (mut waited, mut referrers) = (0, None);
    while let Some((kind, id)) = rest.pop_front() {
        if kind == Kind::Monitor && referrers.is_none() {
            referrers = Some(Referrers::read(tx, organisation, None).await?);
        }
        match kind.end(tx, caller, id).await {
            Ok(name) => {
                sources::forget(tx, organisation, (kind.as_ref(), id)).await?;
                if let Some(name) = name {
                    let referrers = referrers.iter().filter(|_| kind == Kind::Monitor);
                    let warnings = referrers.flat_map(|all| all.of(&name));
                    let warnings = warnings.map(MonitorReference::warning).collect();
                    answer.prune(kind, name, warnings)?;
                }
                waited = 0;
            }
            Err(problem) if waited > rest.len() => {
                answer.refuse_prune(kind, id.to_string(), problem.into_errors()?)?;
            }
            Err(_) => {
                waited += 1;
                rest.push_back((kind, id));
            }
        }
    }
    Ok(())
}

/// The positions of the resources of a kind, in the order in which they are applied.
fn in_order(resources: &[Resource], kind: Kind) -> Vec<usize> {
    let these = resources.iter().enumerate().filter(|(_, one)| one.kind == kind.as_ref());
    let (positions, names): (Vec<_>, Vec<_>) =
        these.map(|(index, one)| (index, (one.name.as_str(), one.depends_on.as_slice()))).unzip();
    parents_first(&names).into_iter().map(|index| positions[index]).collect()
}
