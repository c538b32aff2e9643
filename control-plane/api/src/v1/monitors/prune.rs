//! Deletes monitors in bulk, skipping any that a remaining monitor depends on.

use super::delete::{end_all, needed_by};
use crate::Problem;
use crate::limits::BULK_BATCH;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::{Tx, monitors, references};
use std::collections::{BTreeMap, BTreeSet};

/// The outcome of trying to delete one monitor.
pub(in crate::v1) struct Pruned {
    pub(in crate::v1) id: MonitorId,
    pub(in crate::v1) name: String,
    /// The reason why the monitor was not deleted, or `None` if it was.
    pub(in crate::v1) refusal: Option<Problem>,
}

/// Tries to delete the given monitors, and returns an outcome for each monitor that existed.
pub(in crate::v1) async fn prune(
    tx: &mut Tx,
    caller: Caller,
    ids: Vec<MonitorId>,
) -> Result<Vec<Pruned>, Problem> {
    let locked = monitors::lock_all(tx, caller.organisation, ids).await?;
    let parents = references::load_dependencies(tx, caller.organisation).await?;
    let needed = needed(&parents, locked.iter().map(|(_, name)| name.as_str()).collect());
    let pruned = locked.into_iter().map(|(id, name)| {
        let refusal = needed.get(name.as_str()).map(|children| needed_by(children.iter().copied()));
        Pruned { id, name, refusal }
    });
    let pruned: Vec<Pruned> = pruned.collect();

    for batch in pruned.chunks(BULK_BATCH) {
        let ids = batch.iter().filter(|one| one.refusal.is_none()).map(|one| one.id).collect();
        let batch = monitors::get_many(tx, caller.organisation, ids).await?;
        end_all(tx, &caller, &batch).await?;
    }
    Ok(pruned)
}

/// Maps each monitor that must be kept to the remaining monitors that depend on it.
fn needed<'a>(
    parents: &'a BTreeMap<String, Vec<String>>,
    mut leaving: BTreeSet<&str>,
) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut needed: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut staying: Vec<&String> =
        parents.keys().filter(|name| !leaving.contains(name.as_str())).collect();
    while let Some(child) = staying.pop() {
        for parent in parents.get(child).into_iter().flatten() {
            needed.entry(parent).or_default().insert(child);
            if leaving.remove(parent.as_str()) {
                staying.push(parent);
            }
        }
    }
    needed
}
