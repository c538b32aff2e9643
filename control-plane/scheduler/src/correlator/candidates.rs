//! Selects the incidents that a correlator round loads.
//!
//! In a large outage, most incidents are already grouped or are waiting for a parent monitor. These
//! don't affect decisions about other incidents, so only some of them are loaded.

use crate::limits::{
    CORRELATED_BYSTANDERS, CORRELATED_INCIDENTS, CORRELATED_INTENTS, CORRELATED_MINOR_INTENTS,
};
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::paging::{MonitorFacts, RECENT_WARNING_WINDOW};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::incidents::{self, Incident};
use hyperverge_control_store::intents::{self, IntentLimits, PendingIntentRow};
use hyperverge_control_store::{StoreError, Tx, groups, monitors};
use std::collections::{BTreeMap, BTreeSet};

/// Loads the pending notification intents that are relevant at `now`.
pub(super) async fn intents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Vec<PendingIntentRow>, StoreError> {
    let next = intents::list_pending(tx, organisation_id, CORRELATED_BYSTANDERS).await?;
    if (next.len() as i64) < CORRELATED_BYSTANDERS {
        return Ok(next);
    }

    // A group must not close while a member's resolution is still pending, so load those intents if
    // any group could close.
    let may_end = !groups::list_ready_to_close(tx, organisation_id, 1).await?.is_empty();
    let limits = IntentLimits { urgent: CORRELATED_INTENTS, non_urgent: CORRELATED_MINOR_INTENTS };
    intents::load_next_batch(tx, organisation_id, may_end, now, limits).await
}

/// Loads the `pending` incidents, plus the open incidents that could affect their notifications.
pub(super) async fn incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    waiting: &BTreeSet<IncidentId>,
    now: Timestamp,
) -> Result<Vec<Incident>, StoreError> {
    let recent = now - RECENT_WARNING_WINDOW;
    let mut found =
        incidents::list_failing(tx, organisation_id, recent, CORRELATED_BYSTANDERS).await?;

    let mut more = waiting.clone();
    if found.len() as i64 == CORRELATED_BYSTANDERS {
        more.extend(
            incidents::list_grouping_candidates(tx, organisation_id, recent, CORRELATED_INCIDENTS).await?,
        );
    }
    for known in &found {
        more.remove(&known.id);
    }

    found.extend(incidents::get_many(tx, organisation_id, more.into_iter().collect()).await?);
    Ok(found)
}

/// Loads the outages of the monitors' dependencies, skipping dependencies that are already in
/// `loaded`.
pub(super) async fn of_parents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    known: &BTreeMap<MonitorId, MonitorFacts>,
) -> Result<Vec<Incident>, StoreError> {
    let names: BTreeSet<String> =
        known.values().flat_map(|monitor| monitor.spec.depends_on.clone()).collect();
    if names.is_empty() {
        return Ok(Vec::new());
    }

    let ids = monitors::ids_by_name(tx, organisation_id, names.into_iter().collect()).await?;
    let missing: Vec<MonitorId> = ids.into_values().filter(|id| !known.contains_key(id)).collect();
    incidents::list_open_outages(tx, organisation_id, &missing).await
}
