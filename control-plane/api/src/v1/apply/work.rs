//! Applies resources in dependency order, so that every reference can be resolved.

use super::Kind;
use super::answer::Answer;
use super::batch::Batch;
use super::one::Work;
use super::order::parents_first;
use super::prune::prune;
use super::request::Resource;
use crate::Problem;
use crate::limits::BULK_BATCH;
use crate::v1::monitors::unknown_parent;
use crate::v1::secrets::pass_on;
use hyperverge_control_core::ids::SecretId;
use hyperverge_control_store::Tx;
use hyperverge_protocol::limits::MAX_DEPENDENCIES;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeSet;
use strum::VariantArray;

pub(super) async fn all(
    tx: &mut Tx,
    work: Work<'_>,
    resources: &[Resource],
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
    let mut batch = Batch::new(work);
    for (kind, indices) in batches(resources) {
        batch.read(tx, kind, indices.iter().map(|index| &resources[*index]).collect()).await?;
        for index in indices {
            if answer.is_full() {
                return Ok(());
            }
            let resource = &resources[index];
            match batch.put(tx, kind, index, resource).await {
                Ok(put) if put.id.is_none_or(|id| seen.insert((kind, id))) => {
                    if kind == Kind::Secret && !put.is_new {
                        secrets.extend(put.id.map(|id| (index, id, put.changes.clone())));
                    }
                    answer.put(index, kind, put)?;
                }
                Ok(_) => {
                    let rule = "is the name of another resource of this kind in these files";
                    answer.refuse(index, resource, vec![FieldProblem::new("name", rule)])?;
                }
                Err(problem) => {
                    let mut errors = problem.into_errors()?;
                    explain_parents(&mut errors, resource, resources);
                    answer.refuse(index, resource, errors)?;
                }
            }
            // Yield explicitly, because applying a resource does not always await a query.
            tokio::task::yield_now().await;
        }
        batch.write(tx).await?;
    }

    if work.wanted.prune && !answer.is_refused() {
        prune(tx, work.caller, work.wanted, &seen, answer).await?;
    }

    // Propagate secret changes last, so that a secret and its monitors can move to a new host in
    // the same request.
    for (index, id, changes) in secrets {
        if let Err(problem) =
            pass_on(tx, work.api, (work.caller.organisation, SecretId::from_uuid(id)), &changes)
                .await
        {
            answer.refuse(index, &resources[index], problem.into_errors()?)?;
        }
    }
    Ok(())
}

/// Rewrites "unknown parent" errors where the parent is in the request but could not be created.
fn explain_parents(errors: &mut [FieldProblem], resource: &Resource, all: &[Resource]) {
    for (index, parent) in resource.depends_on.iter().enumerate().take(MAX_DEPENDENCIES) {
        let unknown = unknown_parent(index);
        if let Some(error) = errors.iter_mut().find(|error| **error == unknown)
            && all.iter().any(|other| other.name == *parent && other.kind == resource.kind)
        {
            error.rule =
                "names a new monitor that has an error, or that depends on this one".into();
        }
    }
}

/// Returns the indices of all resources in apply order, split into batches of a single kind.
fn batches(resources: &[Resource]) -> Vec<(Kind, Vec<usize>)> {
    let mut batches = Vec::new();
    for &kind in Kind::VARIANTS {
        batches.extend(in_order(resources, kind).chunks(BULK_BATCH).map(|it| (kind, it.to_vec())));
    }
    batches
}

/// Returns the indices of the resources of `kind`, in apply order. Renames come first, so that a
/// new resource can reuse a name that has been freed.
fn in_order(resources: &[Resource], kind: Kind) -> Vec<usize> {
    let mut these: Vec<_> =
        resources.iter().enumerate().filter(|(_, one)| one.kind == kind.as_ref()).collect();
    these.sort_by_key(|(_, one)| one.renamed_from.is_none());
    let names: Vec<_> =
        these.iter().map(|(_, one)| (one.name.as_str(), one.depends_on.as_slice())).collect();
    parents_first(&names).into_iter().map(|index| these[index].0).collect()
}
