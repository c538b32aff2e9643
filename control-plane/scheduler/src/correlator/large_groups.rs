//! Limits how many grouped incidents one transaction handles. Updating one incident's alerts
//! requires loading its whole group.

use crate::limits::{FOLLOW_UP_BATCH_SIZE, MAX_FOLLOW_UP_MEMBERS, MAX_INLINE_GROUP_MEMBERS};
use hyperverge_control_core::ids::{GroupId, IncidentId, OrganisationId};
use hyperverge_control_core::paging::{PagingChanges, ReconcileRequest};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::alerts::marks;
use hyperverge_control_store::{StoreError, Tx, groups};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the incidents whose alerts should be updated now, and defers the rest to the
/// `follow_ups` task, which reads without holding locks.
///
/// Large groups are always deferred. Small groups are deferred once their combined size exceeds the
/// limit.
pub(super) async fn defer_large_groups(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &PagingChanges,
    now: Timestamp,
) -> Result<Vec<IncidentId>, StoreError> {
    let ids: Vec<GroupId> = changes.to_reconcile.keys().flatten().copied().collect();
    let sizes = if ids.is_empty() {
        BTreeMap::new()
    } else {
        groups::load_sizes(tx, organisation_id, ids).await?
    };

    let mut deferred_requests = Vec::new();
    let mut immediate_ids = Vec::new();
    let mut member_count = 0;
    for (group, incidents) in &changes.to_reconcile {
        let members = group.and_then(|id| sizes.get(&id)).map_or(0, |size| size.members);
        // Apply the size limit to each new group separately, so that other groups don't delay a
        // small group's first notification.
        let is_new =
            group.is_none_or(|id| changes.new_groups.values().any(|new_group| new_group.id == id));
        let total = if is_new { members } else { member_count + members };
        if total > MAX_INLINE_GROUP_MEMBERS
            && let Some(id) = incidents.first()
        {
            deferred_requests.push(ReconcileRequest {
                incident_id: *id,
                due_at: Timestamp::UNIX_EPOCH,
                announced_since: Some(now),
            });
        } else {
            member_count += if is_new { 0 } else { members };
            immediate_ids.extend(incidents);
        }
    }

    marks::insert(tx, organisation_id, &deferred_requests).await?;
    Ok(immediate_ids)
}

/// Removes and returns the next batch of incidents to reconcile from `queued_ids`, always taking at
/// least one.
///
/// `group_sizes` maps each incident to the size of its group.
pub(super) fn take_batch(
    queued_ids: &mut BTreeSet<IncidentId>,
    group_sizes: &BTreeMap<IncidentId, u32>,
) -> Vec<IncidentId> {
    let mut batch = Vec::new();
    let mut member_count = 0;
    while batch.len() < FOLLOW_UP_BATCH_SIZE
        && member_count < MAX_FOLLOW_UP_MEMBERS
        && let Some(id) = queued_ids.pop_first()
    {
        member_count += group_sizes.get(&id).copied().unwrap_or(1);
        batch.push(id);
    }
    batch
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_are_limited_by_group_size_and_incident_count() {
        let mut queued_ids: BTreeSet<IncidentId> = (0..300).map(IncidentId::from_u128).collect();
        let sizes =
            [3 * MAX_FOLLOW_UP_MEMBERS, MAX_FOLLOW_UP_MEMBERS / 2, MAX_FOLLOW_UP_MEMBERS / 2];
        let group_sizes = queued_ids.iter().copied().zip(sizes).collect();
        let counts = [(); 4].map(|()| take_batch(&mut queued_ids, &group_sizes).len());
        assert_eq!(counts, [1, 2, FOLLOW_UP_BATCH_SIZE, 297 - FOLLOW_UP_BATCH_SIZE]);
    }
}
