//! Identifies unchanged monitors before the write transaction starts.
//!
//! Most monitors in a large request are unchanged. Comparing them inside the transaction would
//! block check results and heartbeat pings on SQLite.

use super::ResourceKind;
use super::request::RawResource;
use crate::limits::APPLY_BATCH_SIZE;
use crate::v1::monitors::{KIND, is_unchanged};
use crate::{Api, Problem};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_protocol::names::{is_slug, to_slug};
use std::collections::BTreeMap;

/// Maps a resource's index in the request to the ID and revision of the identical stored monitor.
pub(super) type UnchangedMonitors = BTreeMap<usize, (MonitorId, i64)>;

pub(super) async fn find(
    api: &Api,
    caller: Caller,
    resources: &[RawResource],
) -> Result<UnchangedMonitors, Problem> {
    let requested_monitors = resources
        .iter()
        .enumerate()
        .filter(|(_, resource)| resource.kind == ResourceKind::Monitor.as_ref());
    let mut unchanged_monitors = UnchangedMonitors::new();
    for batch in requested_monitors.collect::<Vec<_>>().chunks(APPLY_BATCH_SIZE) {
        let names = valid_slugs(batch.iter().map(|(_, resource)| *resource));
        let mut tx = api.shared.store.read().await?;
        let ids = monitors::ids_by_name(&mut tx, caller.organisation, names).await?;
        let monitors_query =
            monitors::get_many(&mut tx, caller.organisation, ids.into_values().collect());
        let mut stored_monitors: BTreeMap<String, Monitor> = monitors_query
            .await?
            .into_iter()
            .map(|monitor| (monitor.spec.name.clone(), monitor))
            .collect();
        drop(tx);

        for (index, resource) in batch {
            let Some(monitor) = stored_monitors.remove(&to_slug(resource.name.clone())) else {
                continue;
            };
            let draft = resource.parse(&KIND);
            if draft.is_ok_and(|draft| is_unchanged(api, caller.organisation, &monitor, draft)) {
                unchanged_monitors.insert(*index, (monitor.id, monitor.revision));
            }
            // Yield explicitly, because this loop has no other await points.
            tokio::task::yield_now().await;
        }
    }
    Ok(unchanged_monitors)
}

/// Returns the resources' names as slugs, skipping any that are invalid.
pub(super) fn valid_slugs<'a>(resources: impl Iterator<Item = &'a RawResource>) -> Vec<String> {
    resources.map(|resource| to_slug(resource.name.clone())).filter(|name| is_slug(name)).collect()
}
