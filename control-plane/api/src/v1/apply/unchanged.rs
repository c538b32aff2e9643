//! Finds the monitors that need no change, before the transaction begins.
//!
//! Most monitors of a large request are such. On SQLite, results and the reports of jobs would wait for their comparison.

use super::Kind;
use super::request::Resource;
use crate::limits::BULK_BATCH;
use crate::v1::monitors::Monitors;
use crate::{Api, Problem};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_protocol::names::{is_slug, to_slug};
use std::collections::BTreeMap;

/// By the position of a resource: the id and the revision of the monitor that equals it.
pub(super) type UnchangedMonitors = BTreeMap<usize, (MonitorId, i64)>;

pub(super) async fn find(
    api: &Api,
    caller: Caller,
    resources: &[Resource],
) -> Result<UnchangedMonitors, Problem> {
    let wanted = resources.iter().enumerate().filter(|(_, it)| it.kind == Kind::Monitor.as_ref());
    let mut unchanged = UnchangedMonitors::new();
    for batch in wanted.collect::<Vec<_>>().chunks(BULK_BATCH) {
        let names = names(batch.iter().map(|(_, resource)| *resource));
        let mut tx = api.shared.store.read().await?;
        let ids = monitors::ids_of(&mut tx, caller.organisation, names).await?;
        let stored = monitors::these(&mut tx, caller.organisation, ids.into_values().collect());
        let mut stored: BTreeMap<String, Monitor> =
            stored.await?.into_iter().map(|it| (it.spec.name.clone(), it)).collect();
        drop(tx);
        for (index, resource) in batch {
            let Some(monitor) = stored.remove(&to_slug(resource.name.clone())) else { continue };
            let draft = resource.body().and_then(|body| Monitors::draft(&body));
            if draft.is_ok_and(|draft| Monitors::is_unchanged(api, caller, &monitor, draft)) {
                unchanged.insert(*index, (monitor.id, monitor.revision));
            }
            // Nothing else lets other requests run.
            tokio::task::yield_now().await;
        }
    }
    Ok(unchanged)
}

/// The names under which these monitors can be stored.
pub(super) fn names<'a>(resources: impl Iterator<Item = &'a Resource>) -> Vec<String> {
    resources.map(|it| to_slug(it.name.clone())).filter(|name| is_slug(name)).collect()
}
