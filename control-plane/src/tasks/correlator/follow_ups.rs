//! Sends what is due while incidents go on (`hyperverge_control_core::paging::follow_up`).
//!
//! It takes no lease, so a step of an escalation does not wait for that of a killed process. A round
//! decides without a lock. If something is due, it locks those incidents and decides again.

use super::{apply, load, surroundings};
use crate::clock;
use crate::limits::{CORRELATED_GROUPS, CORRELATED_INTENTS, CORRELATED_ORGANISATIONS};
use crate::shared::Shared;
use crate::store::{StoreError, Tx, follow_ups, groups, incidents, states, suppressions};
use crate::tasks::reconcile;
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{FollowUpSnapshot, PagingChanges, PagingSnapshot, follow_up};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

const PERIOD: Duration = Duration::from_secs(1);
/// After a round, the task rests this many times as long. Thousands of incidents take their time.
const REST: u32 = 10;
const LONGEST_REST: Duration = Duration::from_secs(15);
/// How long the members of a group are read after their end, ms.
const ENDED_MS: i64 = 300_000;

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let nobody = Notify::new();
    reconcile("follow_ups", &shared, &nobody, PERIOD, stop.clone(), || async {
        let began = clock::monotonic();
        round(&shared).await?;
        let rest = (began.elapsed() * REST).min(LONGEST_REST).saturating_sub(PERIOD);
        stop.run_until_cancelled(tokio::time::sleep(rest)).await;
        Ok::<_, StoreError>(())
    })
    .await;
}

/// Handles every organisation. A failure in one does not stop the others.
pub async fn round(shared: &Shared) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let since = tx.now().await? - ENDED_MS;
    let organisations = follow_ups::organisations(&mut tx, since, CORRELATED_ORGANISATIONS).await?;
    drop(tx);
    let mut failed = Ok(());
    for organisation_id in organisations {
        failed = failed.and(organisation(shared, organisation_id).await);
    }
    failed
}

async fn organisation(shared: &Shared, organisation_id: Uuid) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let (changes, _) = decide(&mut tx, shared, organisation_id).await?;
    drop(tx);
    let due: BTreeSet<Uuid> = changes.notices.iter().map(|new| new.notice.incident_id).collect();
    if due.is_empty() {
        return Ok(());
    }
    let (mut tx, ids) = (shared.store.begin().await?, Vec::from_iter(due.iter().copied()));
    let monitors = incidents::monitors_of(&mut tx, organisation_id, ids.clone()).await?;
    states::lock(&mut tx, organisation_id, monitors.into_iter().collect()).await?;
    follow_ups::lock(&mut tx, organisation_id, ids).await?;
    let (mut changes, now) = decide(&mut tx, shared, organisation_id).await?;
    changes.notices.retain(|new| due.contains(&new.notice.incident_id));
    apply::apply(&mut tx, organisation_id, &changes, now).await?;
    tx.commit().await?;
    shared.wake.delivery.notify_one();
    Ok(())
}

/// What is due, and the time of that decision.
async fn decide(
    tx: &mut Tx,
    shared: &Shared,
    organisation_id: Uuid,
) -> Result<(PagingChanges, i64), StoreError> {
    let now = tx.now().await?;
    let snapshot = snapshot(tx, organisation_id, now).await?;
    Ok((follow_up(&snapshot, &shared.settings().server.public_url, now), now))
}

async fn snapshot(
    tx: &mut Tx,
    organisation_id: Uuid,
    now: i64,
) -> Result<FollowUpSnapshot, StoreError> {
    let all =
        follow_ups::incidents(tx, organisation_id, now - ENDED_MS, CORRELATED_INTENTS).await?;
    let incidents: BTreeMap<Uuid, Incident> = all.into_iter().map(|one| (one.id, one)).collect();
    let recipients =
        surroundings::recipients(tx, organisation_id, incidents.keys().copied().collect(), now)
            .await?;
    let open = || incidents.values().filter(|one| one.resolved_at.is_none());
    let announced =
        follow_ups::announced(tx, organisation_id, open().map(|one| one.id).collect()).await?;
    let escalates = recipients.routes.iter().any(|route| !route.escalate.is_empty());
    let paused = match announced.values().min().filter(|_| escalates) {
        Some(from) => {
            let monitors: BTreeSet<Uuid> = open().filter_map(Incident::monitor_id).collect();
            suppressions::covering(
                tx,
                organisation_id,
                monitors.into_iter().collect(),
                &(*from..now),
            )
            .await?
        }
        None => BTreeMap::new(),
    };
    let groups = groups::open(tx, organisation_id, CORRELATED_GROUPS).await?;
    let paging = PagingSnapshot {
        monitors: load::monitors(tx, organisation_id, &incidents, (&[], true), now).await?,
        groups: groups.into_iter().filter(|it| it.paged).map(|it| (it.id, (it, 0))).collect(),
        suppressions: suppressions::active(tx, organisation_id, now).await?,
        incidents,
        ..PagingSnapshot::default()
    };
    Ok(FollowUpSnapshot { paging, recipients, announced, paused })
}
