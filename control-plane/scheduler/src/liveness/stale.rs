//! Evaluates monitors whose verdict may change because results become too old, or arrive again.
//! Asks for the extra checks that are due.
//!
//! Only monitors that may change are read: those with a region that is not steadily up, with a
//! verdict other than up, or with an agent that lags. A healthy fleet has none. If a whole fleet is
//! offline, that is every monitor, so a round handles a limited number and the next one continues.

use super::guarded;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::evaluation;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::{StoreError, states};
use std::collections::BTreeMap;

/// An agent sends a batch at least every 10 s. It lags if it is this late.
const LAG_MS: TimeDelta = TimeDelta::from_secs(15);
/// Monitors in one transaction, and in one round of an organisation.
const PAGE: usize = 250;
const ROUND: i64 = 1_000;
/// Monitors among which one round searches.
const SEARCHED: i64 = 12_000;

/// Where the next round of each organisation continues.
pub type Cursor = BTreeMap<OrganisationId, MonitorId>;

/// Runs one round for an organisation.
pub(super) async fn round(
    shared: &Shared,
    lease: &Lease,
    organisation_id: OrganisationId,
    cursor: &mut Cursor,
) -> Result<(), StoreError> {
    let group_wait_ms = shared.settings().correlator.group_wait_ms();
    let after = cursor.get(&organisation_id).copied().unwrap_or(MonitorId::nil());
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let fresh = now - LAG_MS..=now + LAG_MS;
    let last = states::nth_after(&mut tx, organisation_id, after, SEARCHED).await?;
    let ids = (after, last.unwrap_or(MonitorId::max()));
    let due = states::due_for_evaluation(&mut tx, organisation_id, fresh, ids, ROUND).await?;
    drop(tx);
    match due.last().filter(|_| due.len() as i64 == ROUND).copied().or(last) {
        Some(last) => cursor.insert(organisation_id, last),
        None => cursor.remove(&organisation_id),
    };
    for ids in due.chunks(PAGE).map(<[MonitorId]>::to_vec) {
        let Some(mut tx) = guarded(shared, lease).await? else { return Ok(()) };
        let now = tx.now().await?;
        let (turned, asked) =
            evaluation::evaluate_and_recheck(&mut tx, organisation_id, ids, group_wait_ms, now)
                .await?;
        tx.commit().await?;
        turned.count(&shared.metrics);
        if asked > 0 {
            shared.metrics.bursts_asked_total.inc_by(asked);
            shared.wake.confirmations.notify_one();
        }
        if turned.intents > 0 {
            shared.wake.correlator.notify_one();
        }
    }
    Ok(())
}
