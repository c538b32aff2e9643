//! Shows which monitors have changed, at little cost for each.

use super::Behind;
use crate::params;
use crate::{StoreError, Tx, gather, gathered};
use hyperverge_control_core::correlation::{Scope, Verdict};
use std::collections::BTreeMap;
use uuid::Uuid;

/// It changes with each edit of a monitor, and with its verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stamp {
    revision: i64,
    pub is_enabled: bool,
    /// As people see it.
    pub verdict: Verdict,
    pub scope: Option<Scope>,
    pub since: i64,
}

/// The stamps of all monitors.
pub async fn stamps(
    tx: &mut Tx,
    organisation_id: Uuid,
) -> Result<BTreeMap<Uuid, Stamp>, StoreError> {
    // Without a join, no plan depends on statistics.
    let monitors = gathered!(tx, "revision, CASE WHEN enabled THEN 1 ELSE 0 END", bytes [], uuids ["id"],
        "FROM monitors WHERE organisation_id = $1");
    let verdicts = gathered!(tx, "verdict, scope, since", bytes [], uuids ["monitor_id"],
        "FROM monitor_states WHERE organisation_id = $1");
    let monitors: Vec<(i64, u8, Uuid)> = gather(tx, monitors, params![organisation_id]).await?;
    let monitors: BTreeMap<Uuid, (i64, bool)> = monitors
        .into_iter()
        .map(|(revision, enabled, id)| (id, (revision, enabled == 1)))
        .collect();
    let behind = Behind::read(tx, organisation_id, None).await?;
    let stamp = |(verdict, scope, since, id): (Verdict, Option<Scope>, i64, Uuid)| {
        let (revision, is_enabled) = *monitors.get(&id)?;
        let (verdict, since) = behind.shown(id, (verdict, since));
        Some((id, Stamp { revision, is_enabled, verdict, scope, since }))
    };
    let verdicts = gather(tx, verdicts, params![organisation_id]).await?;
    Ok(verdicts.into_iter().filter_map(stamp).collect())
}
