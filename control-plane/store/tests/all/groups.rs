//! Tests for opening, reopening, listing and closing incident groups.

use crate::at;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{GroupId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::{Announcement, Finding};
use hyperverge_control_core::paging::{Cause, CauseKind};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::groups::{self, StoredGroup};
use hyperverge_control_store::{Tx, incidents, params};
use hyperverge_test_servers::back_ends::on_both_databases;

fn group(primary_incident_id: IncidentId, newest_started_at: Timestamp) -> StoredGroup {
    StoredGroup {
        id: clock::new_id(),
        cause: Cause::new(CauseKind::Host, "edge.example"),
        summary: "2 monitors on the host edge.example are down".into(),
        lead_incident_id: primary_incident_id,
        opened_at: at(100),
        resolved_at: None,
        paged: true,
        quiet: false,
        started_at: None,
        newest_started_at,
        interval_ms: TimeDelta::from_mins(1),
    }
}

/// Inserts an open monitor incident, optionally in a group, and returns its ID.
async fn insert_incident(
    tx: &mut Tx,
    organisation: OrganisationId,
    group: Option<GroupId>,
) -> IncidentId {
    let id: IncidentId = clock::new_id();
    let monitor: MonitorId = clock::new_id();
    let sql = "INSERT INTO incidents (organisation_id, id, subject_kind, subject_id, subject_name,
            state, verdict, scope, severity, summary, regions, group_id, started_at, opened_at,
            last_event, paged)
        VALUES ($1, $2, 'monitor', $3, 'm', 'open', 'down', 'global', 'critical', '', '[]', $4, 1, 1,
            1, FALSE)";
    let values = params![organisation, id, monitor.to_string(), group];
    tx.execute(sql, values).await.unwrap();
    id
}

#[tokio::test]
async fn group_with_same_primary_incident_and_priority_is_reopened() {
    on_both_databases(async |store| {
        let organisation = clock::new_id();
        let primary_incident_id = clock::new_id();
        let mut tx = store.begin().await.unwrap();
        let low_priority_group = StoredGroup { quiet: true, ..group(primary_incident_id, at(1)) };
        assert_eq!(
            groups::insert(&mut tx, organisation, &low_priority_group).await.unwrap(),
            low_priority_group.id
        );
        let high_priority_group = group(primary_incident_id, at(2));
        assert_eq!(
            groups::insert(&mut tx, organisation, &high_priority_group).await.unwrap(),
            high_priority_group.id
        );

        groups::close(&mut tx, organisation, vec![high_priority_group.id], at(200)).await.unwrap();
        let reopened_group = StoredGroup {
            started_at: None,
            newest_started_at: at(3),
            opened_at: at(300),
            ..group(primary_incident_id, at(3))
        };
        assert_eq!(
            groups::insert(&mut tx, organisation, &reopened_group).await.unwrap(),
            high_priority_group.id
        );
        let stored_group =
            groups::get(&mut tx, organisation, high_priority_group.id).await.unwrap().unwrap();
        assert_eq!(stored_group, StoredGroup { id: high_priority_group.id, ..reopened_group });
    })
    .await;
}

#[tokio::test]
async fn groups_are_listed_by_recency_and_closed_when_resolved() {
    on_both_databases(async |store| {
        let organisation = clock::new_id();
        let mut tx = store.begin().await.unwrap();
        let older_group = group(clock::new_id(), at(10));
        let newer_group = group(clock::new_id(), at(20));
        let unnotified_group =
            StoredGroup { paged: false, quiet: true, ..group(clock::new_id(), at(5)) };
        for entry in [&older_group, &newer_group, &unnotified_group] {
            groups::insert(&mut tx, organisation, entry).await.unwrap();
        }

        let open_groups = groups::list_open(&mut tx, organisation, 1).await.unwrap();
        assert_eq!(open_groups[0].id, newer_group.id);

        let member = insert_incident(&mut tx, organisation, None).await;
        groups::set_members(&mut tx, organisation, [(member, Some(older_group.id))].into())
            .await
            .unwrap();
        let announcements = [(member, Announcement { at: at(1), finding: Finding::Down })].into();
        incidents::record_announcements(&mut tx, organisation, &announcements).await.unwrap();
        let suppressed_member = insert_incident(&mut tx, organisation, Some(newer_group.id)).await;
        let unnotified_member =
            insert_incident(&mut tx, organisation, Some(unnotified_group.id)).await;

        let group_ids =
            |list: Vec<StoredGroup>| list.iter().map(|entry| entry.id).collect::<Vec<_>>();
        let closable_group_ids =
            group_ids(groups::list_ready_to_close(&mut tx, organisation, 9).await.unwrap());
        assert_eq!(
            closable_group_ids,
            [newer_group.id],
            "who is only listed keeps no group that people were told of"
        );

        let latest_incidents =
            incidents::list_failing(&mut tx, organisation, at(0), 2).await.unwrap();
        let latest_ids: Vec<IncidentId> = latest_incidents.iter().map(|entry| entry.id).collect();
        assert_eq!(
            latest_ids,
            [unnotified_member, suppressed_member],
            "the newest are not cut off"
        );
        let loaded_incidents =
            incidents::get_many(&mut tx, organisation, vec![member]).await.unwrap();
        assert_eq!(loaded_incidents[0].id, member);

        // Closing deletes an empty group that never sent a notification, but keeps a group that
        // did.
        groups::set_members(&mut tx, organisation, [(unnotified_member, None)].into())
            .await
            .unwrap();
        let ids_to_close = vec![newer_group.id, unnotified_group.id];
        groups::close(&mut tx, organisation, ids_to_close, at(400)).await.unwrap();
        let closed_group =
            groups::get(&mut tx, organisation, newer_group.id).await.unwrap().unwrap();
        assert_eq!(closed_group.resolved_at, Some(at(400)));
        assert!(groups::get(&mut tx, organisation, unnotified_group.id).await.unwrap().is_none());
        assert_eq!(groups::list_open(&mut tx, organisation, 9).await.unwrap().len(), 1);
    })
    .await;
}
