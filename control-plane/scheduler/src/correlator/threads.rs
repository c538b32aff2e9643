//! Reads what the follow-ups of some groups and single incidents depend on.

use super::{load, surroundings};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{FollowUpSnapshot, PagingSnapshot, ThreadSummary};
use hyperverge_control_store::groups::{self, StoredGroup};
use hyperverge_control_store::{StoreError, Tx, follow_ups, incidents, objectives, suppressions};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// How long the members of a group are read after their end, ms.
pub(super) const ENDED_MS: i64 = 300_000;

pub(super) async fn snapshot(
    tx: &mut Tx,
    organisation_id: Uuid,
    threads: &[ThreadSummary],
    now: i64,
) -> Result<FollowUpSnapshot, StoreError> {
    let (incidents, groups) = members(tx, organisation_id, threads, now).await?;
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
    let paging = PagingSnapshot {
        monitors: load::monitors(tx, organisation_id, &incidents, (&[], true), now).await?,
        groups: groups.into_iter().filter(|it| it.paged).map(|it| (it.id, (it, 0))).collect(),
        objectives: objectives::of_incidents(tx, organisation_id, &incidents).await?,
        suppressions: suppressions::active(tx, organisation_id, now).await?,
        incidents,
        ..PagingSnapshot::default()
    };
    Ok(FollowUpSnapshot { paging, recipients, announced, paused })
}

/// The incidents and open groups of `threads`. A lead that has left its group brings its own thread.
async fn members(
    tx: &mut Tx,
    organisation_id: Uuid,
    threads: &[ThreadSummary],
    now: i64,
) -> Result<(BTreeMap<Uuid, Incident>, Vec<StoredGroup>), StoreError> {
    let (mut found, mut open) = (BTreeMap::new(), Vec::new());
    let mut next: Vec<Uuid> = threads.iter().map(|thread| thread.id).collect();
    while !next.is_empty() {
        let members =
            follow_ups::incidents(tx, organisation_id, next.clone(), now - ENDED_MS).await?;
        found.extend(members.into_iter().map(|one| (one.id, one)));
        let mut groups = groups::some(tx, organisation_id, next).await?;
        groups.retain(|group| group.resolved_at.is_none());
        let leads = groups.iter().map(|group| group.lead_incident_id);
        let leads = leads.filter(|id| !found.contains_key(id)).collect();
        let leads = incidents::these(tx, organisation_id, leads).await?;
        next = leads.iter().filter_map(|lead| lead.group_id).collect();
        found.extend(leads.into_iter().map(|one| (one.id, one)));
        open.extend(groups);
    }
    Ok((found, open))
}
