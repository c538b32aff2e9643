//! Deletes monitors in bulk, skipping any that a remaining monitor depends on.

use super::delete::{delete_many, has_dependents_error};
use crate::Problem;
use crate::limits::APPLY_BATCH_SIZE;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::audit::{self, AuditEvent, Diff};
use hyperverge_control_store::{Tx, monitors, references};
use std::collections::{BTreeMap, BTreeSet};

/// The outcome of trying to delete one monitor.
pub(in crate::v1) struct PruneOutcome {
    id: MonitorId,
    pub(in crate::v1) name: String,
    /// The reason why the monitor was not deleted, or `None` if it was.
    pub(in crate::v1) error: Option<Problem>,
}

/// Tries to delete the given monitors, and returns an outcome for each monitor that existed.
pub(in crate::v1) async fn prune(
    tx: &mut Tx,
    caller: Caller,
    ids: Vec<MonitorId>,
) -> Result<Vec<PruneOutcome>, Problem> {
    let locked_monitors = monitors::lock_all(tx, caller.organisation, ids).await?;
    let dependencies = references::load_dependencies(tx, caller.organisation).await?;
    let required_monitors = find_required_monitors(
        &dependencies,
        locked_monitors.iter().map(|(_, name)| name.as_str()).collect(),
    );
    let outcomes = locked_monitors.into_iter().map(|(id, name)| {
        let error = required_monitors
            .get(name.as_str())
            .map(|dependents| has_dependents_error(dependents.iter().copied()));
        PruneOutcome { id, name, error }
    });
    let outcomes: Vec<PruneOutcome> = outcomes.collect();

    for batch in outcomes.chunks(APPLY_BATCH_SIZE) {
        let ids = batch
            .iter()
            .filter(|outcome| outcome.error.is_none())
            .map(|outcome| outcome.id)
            .collect();
        let batch = monitors::get_many(tx, caller.organisation, ids).await?;
        delete_many(tx, &caller, &batch).await?;

        let entries = batch.iter().map(|monitor| {
            let id = monitor.id.to_string();
            let name = &*monitor.spec.name;
            AuditEvent { action: "deleted", kind: "monitor", id, name, changes: Diff::default() }
        });
        audit::record_all(tx, &caller, entries.collect()).await?;
    }
    Ok(outcomes)
}

/// Maps each monitor that must be kept to the remaining monitors that depend on it.
fn find_required_monitors<'a>(
    dependencies: &'a BTreeMap<String, Vec<String>>,
    mut to_delete: BTreeSet<&str>,
) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut required_monitors: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut to_visit: Vec<&String> =
        dependencies.keys().filter(|name| !to_delete.contains(name.as_str())).collect();
    while let Some(child) = to_visit.pop() {
        for parent in dependencies.get(child).into_iter().flatten() {
            required_monitors.entry(parent).or_default().insert(child);
            if to_delete.remove(parent.as_str()) {
                to_visit.push(parent);
            }
        }
    }
    required_monitors
}
