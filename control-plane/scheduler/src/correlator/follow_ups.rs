//! Sends what is due while incidents go on (`hyperverge_control_core::paging::follow_up`).
//!
//! It takes no lease, so a step of an escalation does not wait for that of a killed process. A round
//! decides without a lock. If something is due, it locks those incidents and decides again.

use super::apply;
use super::threads::{ENDED_MS, snapshot};
use crate::limits::{CORRELATED_ORGANISATIONS, FOLLOWED_IN_VAIN, FOLLOWED_INCIDENTS};
use crate::task::{Outcome, Process, Worker};
use async_trait::async_trait;
use hyperverge_control_core::paging::{Agenda, ThreadSummary, follow_up, idle_until};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{StoreError, follow_ups, incidents, states};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The agenda of each organisation.
#[derive(Debug, Default)]
pub(crate) struct Agendas(BTreeMap<Uuid, Agenda>);

#[async_trait]
impl Worker for Agendas {
    async fn round(&mut self, process: &Process) -> Outcome {
        Ok(round(&process.shared, &mut self.0).await?.into())
    }
}

/// Handles every organisation. A failure in one does not stop the others.
pub async fn round(
    shared: &Shared,
    agendas: &mut BTreeMap<Uuid, Agenda>,
) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let since = tx.now().await? - ENDED_MS;
    let organisations = follow_ups::organisations(&mut tx, since, CORRELATED_ORGANISATIONS).await?;
    drop(tx);
    agendas.retain(|id, _| organisations.contains(id));
    let mut failed = Ok(());
    for organisation_id in organisations {
        let agenda = agendas.entry(organisation_id).or_default();
        failed = failed.and(organisation(shared, organisation_id, agenda).await);
    }
    failed
}

async fn organisation(
    shared: &Shared,
    organisation_id: Uuid,
    agenda: &mut Agenda,
) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let threads = follow_ups::threads(&mut tx, organisation_id, now - ENDED_MS).await?;
    drop(tx);
    let is_large = threads.iter().map(|thread| thread.incidents).sum::<i64>() > FOLLOWED_INCIDENTS;
    let mut in_vain = 0;
    for page in agenda.pages(threads, FOLLOWED_INCIDENTS, now) {
        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let snapshot = snapshot(&mut tx, organisation_id, &page, now).await?;
        drop(tx);
        let notices = follow_up(&snapshot, "", now).notices;
        let due: BTreeSet<Uuid> = notices.iter().map(|new| new.notice.incident_id).collect();
        if !due.is_empty() {
            drop((snapshot, notices));
            send(shared, organisation_id, &page, &due).await?;
        } else if is_large {
            agenda.postpone(&page, idle_until(snapshot, now));
            in_vain += page.iter().map(|thread| thread.incidents).sum::<i64>();
            if in_vain >= FOLLOWED_IN_VAIN {
                break;
            }
        }
    }
    Ok(())
}

/// Locks the incidents that are `due`, decides again, and stores their notifications.
async fn send(
    shared: &Shared,
    organisation_id: Uuid,
    threads: &[ThreadSummary],
    due: &BTreeSet<Uuid>,
) -> Result<(), StoreError> {
    let (mut tx, ids) = (shared.store.begin().await?, Vec::from_iter(due.iter().copied()));
    let monitors = incidents::monitors_of(&mut tx, organisation_id, ids.clone()).await?;
    states::lock(&mut tx, organisation_id, monitors.into_iter().collect()).await?;
    follow_ups::lock(&mut tx, organisation_id, ids).await?;
    let now = tx.now().await?;
    let snapshot = snapshot(&mut tx, organisation_id, threads, now).await?;
    let mut changes = follow_up(&snapshot, &shared.settings().server.public_url, now);
    changes.notices.retain(|new| due.contains(&new.notice.incident_id));
    apply::apply(&mut tx, organisation_id, &changes, now).await?;
    tx.commit().await?;
    shared.wake.delivery.notify_one();
    Ok(())
}
