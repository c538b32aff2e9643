//! Limits the number of group members reconciled per transaction, since reconciling an incident
//! loads its whole group.

use crate::limits::{COMPARED_MEMBERS, FOLLOWED_MEMBERS, MARKS_AT_ONCE};
use hyperverge_control_core::ids::{GroupId, IncidentId, OrganisationId};
use hyperverge_control_core::paging::{ReconcileRequest, PagingChanges};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::alerts::marks;
use hyperverge_control_store::{StoreError, Tx, groups};
use std::collections::{BTreeMap, BTreeSet};

/// Defers large groups, and small groups beyond the limit, to the `follow_ups` task, which reads
/// without holding locks. Returns the incidents to reconcile now.
pub(super) async fn mark(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &PagingChanges,
    now: Timestamp,
) -> Result<Vec<IncidentId>, StoreError> {
    let ids: Vec<GroupId> = changes.to_reconcile.keys().flatten().copied().collect();
    let sizes = match ids.is_empty() {
        true => BTreeMap::new(),
        false => groups::load_sizes(tx, organisation_id, ids).await?,
    };

    let (mut large, mut others, mut compared) = (Vec::new(), Vec::new(), 0);
    for (group, incidents) in &changes.to_reconcile {
        let members = group.and_then(|id| sizes.get(&id)).map_or(0, |size| size.members);
        // New groups are sized on their own, so that other groups don't delay a small group's first
        // notification.
        let is_new = group.is_none_or(|id| changes.new_groups.values().any(|formed| formed.id == id));
        let together = if is_new { members } else { compared + members };
        if together > COMPARED_MEMBERS && let Some(id) = incidents.first() {
large.push(ReconcileRequest { incident_id: *id, due_at: Timestamp::UNIX_EPOCH, announced_since: Some(now) });
} else {
                compared += if is_new { 0 } else { members };
                others.extend(incidents);
            }
    }

    marks::insert(tx, organisation_id, &large).await?;
    Ok(others)
}

/// Removes the incidents for the next `follow_ups` transaction from `marked`, always taking at
/// least one.
///
/// `group_sizes` maps each incident to the size of its group.
pub(super) fn take_some(marked: &mut BTreeSet<IncidentId>, members: &BTreeMap<IncidentId, u32>) -> Vec<IncidentId> {
    let (mut taken, mut together) = (Vec::new(), 0);
    while taken.len() < MARKS_AT_ONCE
        && together < FOLLOWED_MEMBERS
        && let Some(id) = marked.pop_first()
    {
        together += members.get(&id).copied().unwrap_or(1);
        taken.push(id);
    }
    taken
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_groups_are_compared_apart_and_single_incidents_together() {
        let mut marked: BTreeSet<IncidentId> = (0..300).map(IncidentId::from_u128).collect();
        let sizes = [3 * FOLLOWED_MEMBERS, FOLLOWED_MEMBERS / 2, FOLLOWED_MEMBERS / 2];
        let members = marked.iter().copied().zip(sizes).collect();
        let counts = [(); 4].map(|()| take_some(&mut marked, &members).len());
        assert_eq!(counts, [1, 2, MARKS_AT_ONCE, 297 - MARKS_AT_ONCE]);
    }
}
