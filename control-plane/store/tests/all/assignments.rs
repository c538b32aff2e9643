//! Tests for assigning monitors to agents, and for the signed assignment lists sent to each agent.

use crate::at;
use crate::fleet::{create_test_fleet, insert_region};
use crate::keys::random_keys;
use hyperverge_control_base::clock::new_id;
use hyperverge_control_core::ids::{MonitorId, RegionId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::assignments::{
    self, Assignment, StoredAssignmentSet, UnplannedMonitor,
};
use hyperverge_test_servers::back_ends::on_both_databases;

fn assignment(
    monitor_id: MonitorId,
    region_id: RegionId,
    agent_id: &str,
    first_slot: i64,
) -> Assignment {
    Assignment {
        monitor_id,
        region_id,
        agent_id: agent_id.to_owned(),
        revision: 1,
        first_slot,
        anchor_ms: at(250),
        interval_ms: TimeDelta::from_secs(1),
        assigned_at: at(77),
        ended_at: None,
        last_slot: None,
        predecessor_through: None,
        able_at: None,
        first_due_ms: None,
        check_revision: None,
        takeover_slot: None,
        is_spread: true,
        refusal: None,
    }
}

#[tokio::test]
async fn monitor_has_only_one_active_assignment_per_region() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 2).await;
        let organisation = fleet.organisation_id;
        let monitor = new_id();
        let region = fleet.regions[0];
        let agent = fleet.agents[0].as_str();
        let first_assignment = assignment(monitor, region, agent, 10);
        let mut tx = store.begin().await.unwrap();
        assignments::assign(&mut tx, organisation, std::slice::from_ref(&first_assignment))
            .await
            .unwrap();
        tx.commit().await.unwrap();

        let mut tx = store.begin().await.unwrap();
        let second_assignment = assignment(monitor, region, "another", 20);
        let result =
            assignments::assign(&mut tx, organisation, std::slice::from_ref(&second_assignment))
                .await;
        assert!(matches!(result, Err(StoreError::Conflict)), "{result:?}");
        drop(tx);

        let mut tx = store.begin().await.unwrap();
        assert_eq!(
            assignments::unassign(&mut tx, organisation, &[(monitor, region, 19)], at(99))
                .await
                .unwrap(),
            1
        );
        assert_eq!(
            assignments::unassign(&mut tx, organisation, &[(monitor, region, 19)], at(99))
                .await
                .unwrap(),
            0
        );
        assignments::assign(&mut tx, organisation, std::slice::from_ref(&second_assignment))
            .await
            .unwrap();

        let ids = vec![monitor, new_id()];
        let assignments_by_agent =
            assignments::load_by_agent(&mut tx, organisation, region, ids.clone()).await.unwrap();
        let slot_ranges = assignments_by_agent[agent]
            .iter()
            .map(|entry| (entry.assigned_slots.first_slot, entry.assigned_slots.last_slot));
        assert_eq!(slot_ranges.collect::<Vec<_>>(), [(first_assignment.first_slot, Some(19))]);
        let current_assignments =
            assignments::list_current(&mut tx, organisation, ids).await.unwrap();
        assert_eq!(current_assignments, [second_assignment]);
    })
    .await;
}

#[tokio::test]
async fn future_assignment_can_be_moved_back_to_original_agent() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 1).await;
        let organisation = fleet.organisation_id;
        let monitor = new_id();
        let region = fleet.regions[0];
        let agent = fleet.agents[0].as_str();
        let future_assignment = assignment(monitor, region, agent, 1_000);
        let mut tx = store.begin().await.unwrap();
        for assignee in [agent, "another", agent] {
            assignments::unassign(&mut tx, organisation, &[(monitor, region, 999)], at(50))
                .await
                .unwrap();
            let reassigned =
                Assignment { agent_id: assignee.to_owned(), ..future_assignment.clone() };
            assignments::assign(&mut tx, organisation, std::slice::from_ref(&reassigned))
                .await
                .unwrap();
        }

        let current_assignments =
            assignments::list_current(&mut tx, organisation, vec![monitor]).await.unwrap();
        assert_eq!(current_assignments, std::slice::from_ref(&future_assignment));
        let duplicate =
            assignments::assign(&mut tx, organisation, std::slice::from_ref(&future_assignment))
                .await;
        assert!(matches!(duplicate, Err(StoreError::Conflict)), "{duplicate:?}");
    })
    .await;
}

#[tokio::test]
async fn assignment_set_is_replaced_only_by_newer_version() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 2).await;
        let organisation = fleet.organisation_id;
        let agent = fleet.agents[0].as_str();
        let make_set = |version, parts: &[&[u8]]| StoredAssignmentSet {
            version,
            content_hash: vec![1; 32],
            envelope: vec![9, version as u8],
            parts: parts.iter().map(|part| part.to_vec()).collect(),
            issued_at: at(1_000 + version),
        };

        let mut tx = store.begin().await.unwrap();
        let agents_to_renew =
            assignments::due_for_renewal(&mut tx, organisation, at(0), at(1_006)).await.unwrap();
        assert_eq!(agents_to_renew, fleet.agents, "an agent without a set gets one");

        let keys = random_keys();
        let large_set = make_set(5, &[b"one", b"two", b"three"]);
        assert!(
            assignments::replace_set(&mut tx, &keys, organisation, agent, &large_set)
                .await
                .unwrap()
        );
        assert_eq!(
            assignments::load_set_if_newer(&mut tx, &keys, organisation, agent, 0).await.unwrap(),
            Some(large_set)
        );

        let small_set = make_set(6, &[b"four"]);
        assert!(
            assignments::replace_set(&mut tx, &keys, organisation, agent, &small_set)
                .await
                .unwrap()
        );
        assert!(
            !assignments::replace_set(&mut tx, &keys, organisation, agent, &make_set(6, &[]))
                .await
                .unwrap()
        );
        assert_eq!(
            assignments::load_set_if_newer(&mut tx, &keys, organisation, agent, 6).await.unwrap(),
            None
        );
        assert_eq!(
            assignments::load_set_if_newer(&mut tx, &keys, organisation, agent, 5).await.unwrap(),
            Some(small_set)
        );
        assert_eq!(
            assignments::latest_assignment_versions(&mut tx, fleet.agents.clone()).await.unwrap(),
            [(agent.to_owned(), 6)]
        );

        let agents_to_renew =
            assignments::due_for_renewal(&mut tx, organisation, at(1_005), at(1_006))
                .await
                .unwrap();
        assert_eq!(agents_to_renew, [fleet.agents[1].clone()]);
        let agents_to_renew =
            assignments::due_for_renewal(&mut tx, organisation, at(1_006), at(1_006))
                .await
                .unwrap();
        assert_eq!(agents_to_renew, fleet.agents);
        let agents_to_renew =
            assignments::due_for_renewal(&mut tx, organisation, at(0), at(1_005)).await.unwrap();
        assert_eq!(agents_to_renew, fleet.agents, "its set is from a time that was taken back");
    })
    .await;
}

#[tokio::test]
async fn fleet_excludes_regions_that_never_had_agents() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 2).await;
        let mut tx = store.begin().await.unwrap();
        insert_region(&mut tx, fleet.organisation_id, "empty").await;
        let loaded_fleet = assignments::load_fleet(&mut tx, fleet.organisation_id).await.unwrap();
        let names: Vec<_> =
            loaded_fleet.regions.iter().map(|region| region.name.as_str()).collect();
        assert_eq!(names, ["region-0", "region-1"]);
        assert_eq!(loaded_fleet.agents.iter().map(|agent| &agent.id).collect::<Vec<_>>(), {
            let mut ids: Vec<_> = fleet.agents.iter().collect();
            ids.sort();
            ids
        });
    })
    .await;
}

#[tokio::test]
async fn monitor_edited_during_planning_stays_queued() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 1).await;
        let organisation = fleet.organisation_id;
        let [unchanged_monitor, edited_monitor] = [new_id(), new_id()];
        let mut tx = store.begin().await.unwrap();
        for monitor in [unchanged_monitor, edited_monitor] {
            assignments::enqueue_for_planning(&mut tx, organisation, &[(monitor, 1)])
                .await
                .unwrap();
        }
        let queued_monitors = assignments::list_unplanned(&mut tx, organisation, 10).await.unwrap();
        assert_eq!(queued_monitors.len(), 2);

        assignments::enqueue_for_planning(&mut tx, organisation, &[(edited_monitor, 2)])
            .await
            .unwrap();
        assignments::remove_unplanned(&mut tx, organisation, &queued_monitors).await.unwrap();
        let remaining = assignments::list_unplanned(&mut tx, organisation, 10).await.unwrap();
        assert_eq!(remaining, [UnplannedMonitor { monitor_id: edited_monitor, revision: 2 }]);
    })
    .await;
}
