//! Tests for opening, reopening, listing and closing incident groups.

use crate::at;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{GroupId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::{Announcement, Finding};
use hyperverge_control_core::paging::{Cause, CauseKind};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::groups::{self, StoredGroup};
use hyperverge_control_store::{Tx, incidents, params};
use hyperverge_test_servers::back_ends::on_both;

fn group(lead: IncidentId, newest_started_at: Timestamp) -> StoredGroup {
    StoredGroup {
        id: clock::new_id(),
        cause: Cause { kind: CauseKind::Host, value: "edge.example".into() },
        summary: "2 monitors on the host edge.example are down".into(),
        lead_incident_id: lead,
        opened_at: at(100),
        resolved_at: None,
        paged: true,
        quiet: false,
        newest_started_at,
        interval_ms: TimeDelta::from_mins(1),
    }
}

/// Inserts an open monitor incident, optionally in a group, and returns its ID.
async fn incident(tx: &mut Tx, organisation: OrganisationId, group: Option<GroupId>) -> IncidentId {
    let (id, monitor): (IncidentId, MonitorId) = (clock::new_id(), clock::new_id());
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
async fn a_lead_takes_its_group_up_again_and_has_a_quiet_one_beside_it() {
    on_both(async |store| {
        let (organisation, lead) = (clock::new_id(), clock::new_id());
        let mut tx = store.begin().await.unwrap();
        let quiet = StoredGroup { quiet: true, ..group(lead, at(1)) };
        assert_eq!(groups::insert(&mut tx, organisation, &quiet).await.unwrap(), quiet.id);
        let loud = group(lead, at(2));
        assert_eq!(groups::insert(&mut tx, organisation, &loud).await.unwrap(), loud.id);

        groups::close(&mut tx, organisation, vec![loud.id], at(200)).await.unwrap();
        let again =
            StoredGroup { newest_started_at: at(3), opened_at: at(300), ..group(lead, at(3)) };
        assert_eq!(groups::insert(&mut tx, organisation, &again).await.unwrap(), loud.id);
        let stored = groups::get(&mut tx, organisation, loud.id).await.unwrap().unwrap();
        assert_eq!(stored, StoredGroup { id: loud.id, ..again });
    })
    .await;
}

#[tokio::test]
async fn the_newest_come_first_and_what_is_over_is_found() {
    on_both(async |store| {
        let organisation = clock::new_id();
        let mut tx = store.begin().await.unwrap();
        let old = group(clock::new_id(), at(10));
        let new = group(clock::new_id(), at(20));
        let unnotified = StoredGroup { paged: false, quiet: true, ..group(clock::new_id(), at(5)) };
        for one in [&old, &new, &unnotified] {
            groups::insert(&mut tx, organisation, one).await.unwrap();
        }

        let first = groups::open(&mut tx, organisation, 1).await.unwrap();
        assert_eq!(first[0].id, new.id);

        let member = incident(&mut tx, organisation, None).await;
        groups::set_members(&mut tx, organisation, [(member, Some(old.id))].into()).await.unwrap();
        let announced = [(member, Announcement { at: at(1), finding: Finding::Down })].into();
        incidents::announce(&mut tx, organisation, &announced).await.unwrap();
        let listed = incident(&mut tx, organisation, Some(new.id)).await;
        let unnotified_one = incident(&mut tx, organisation, Some(unnotified.id)).await;

        let over = |found: Vec<StoredGroup>| found.iter().map(|one| one.id).collect::<Vec<_>>();
        let found = over(groups::over(&mut tx, organisation, 9).await.unwrap());
        assert_eq!(found, [new.id], "who is only listed keeps no group that people were told of");

        let newest = incidents::open_and_failing(&mut tx, organisation, at(0), 2).await.unwrap();
        let newest: Vec<IncidentId> = newest.iter().map(|one| one.id).collect();
        assert_eq!(newest, [unnotified_one, listed], "the newest are not cut off");
        let first = incidents::these(&mut tx, organisation, vec![member]).await.unwrap();
        assert_eq!(first[0].id, member);

        // Closing deletes an empty group that never sent a notification, but keeps a group that
        // did.
        groups::set_members(&mut tx, organisation, [(unnotified_one, None)].into()).await.unwrap();
        let both = vec![new.id, unnotified.id];
        groups::close(&mut tx, organisation, both, at(400)).await.unwrap();
        let closed = groups::get(&mut tx, organisation, new.id).await.unwrap().unwrap();
        assert_eq!(closed.resolved_at, Some(at(400)));
        assert!(groups::get(&mut tx, organisation, unnotified.id).await.unwrap().is_none());
        assert_eq!(groups::open(&mut tx, organisation, 9).await.unwrap().len(), 1);
    })
    .await;
}
