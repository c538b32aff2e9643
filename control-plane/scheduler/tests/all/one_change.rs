//! Tests that the cost of planning a change is independent of the number of monitors.

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_scheduler::planner::Planner;
use hyperverge_control_store::{assignments, monitors, params};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::wire;
use hyperverge_test_fixtures::fixture::Fixture;
use hyperverge_test_servers::back_ends::{execute, on_both_databases};
use prost::Message;
use std::collections::BTreeMap;

const MONITOR_COUNT: usize = 2_000;

/// Returns the encrypted chunks of the agent's assignment list. Rewriting a chunk always changes
/// its ciphertext.
async fn load_assignment_chunks(fixture: &Fixture) -> BTreeMap<i64, Vec<u8>> {
    const SQL: &str = "SELECT part, sealed_payload FROM assignment_set_parts";
    let mut tx = fixture.shared.store.read().await.unwrap();
    let rows = tx.fetch_all(SQL, params![]).await.unwrap();
    rows.iter().map(|row| (row.get("part").unwrap(), row.get("sealed_payload").unwrap())).collect()
}

/// Returns the indices of the assignment chunks that differ between two snapshots.
fn rewritten_chunks(
    old_chunks: &BTreeMap<i64, Vec<u8>>,
    new_chunks: &BTreeMap<i64, Vec<u8>>,
) -> Vec<i64> {
    let changed_chunks =
        new_chunks.iter().filter(|(part, bytes)| old_chunks.get(part) != Some(*bytes));
    changed_chunks.map(|(part, _)| *part).collect()
}

/// Returns the revision of each monitor assigned to the agent.
async fn assigned_revisions(fixture: &Fixture) -> BTreeMap<MonitorId, u64> {
    let keys = &fixture.shared.keys;
    let organisation = fixture.organisation;
    let mut tx = fixture.shared.store.read().await.unwrap();
    let assignment_set =
        assignments::load_set_if_newer(&mut tx, keys, organisation, &fixture.agent, 0).await;
    let parts = assignment_set.unwrap().unwrap().parts;
    let parts = parts.iter().map(|part| wire::AssignmentPart::decode(&part[..]).unwrap());
    let to_entry = |assignment: wire::Assignment| {
        (MonitorId::from_slice(&assignment.monitor_id).unwrap(), assignment.revision)
    };
    parts.flat_map(|part| part.assignments).map(to_entry).collect()
}

#[tokio::test]
async fn changing_one_monitor_rewrites_only_one_assignment_chunk() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let mut ids = Vec::new();
        for index in 0..MONITOR_COUNT {
            ids.push(fixture.create_monitor(&format!("m{index}")).await);
        }

        let mut planner = Planner::new(clock::new_id());
        planner.plan_pending(&fixture.shared).await.unwrap();
        let mut old_chunks = load_assignment_chunks(&fixture).await;
        assert!(old_chunks.len() > 3, "{} parts", old_chunks.len());

        // Corrupt all other specifications, so that their monitors become unassigned if the planner
        // reads them.
        let corrupt_others =
            "UPDATE monitors SET open_spec = 'not to be read' WHERE name <> 'm1000'";
        execute(&fixture.shared.store, corrupt_others).await;

        let mut expected: BTreeMap<MonitorId, u64> = ids.iter().map(|id| (*id, 1)).collect();
        let organisation = fixture.organisation;
        let keys = &fixture.shared.keys;
        let spec = br#"{"name": "changed", "target": "https://example.com/changed"}"#;
        let spec = MonitorSpec::from_json(spec).unwrap();
        for change in ["made", "changed", "deleted"] {
            let middle_monitor_id = ids[MONITOR_COUNT / 2];
            match change {
                "made" => drop(expected.insert(fixture.create_monitor("new").await, 1)),
                "changed" => {
                    let mut tx = fixture.shared.store.begin().await.unwrap();
                    monitors::replace(
                        &mut tx,
                        keys,
                        organisation,
                        middle_monitor_id,
                        2,
                        &spec,
                        Timestamp::from_millis(1),
                    )
                    .await
                    .unwrap();
                    tx.commit().await.unwrap();
                    expected.insert(middle_monitor_id, 2);
                }
                _ => {
                    let mut tx = fixture.shared.store.begin().await.unwrap();
                    let monitor = monitors::get(&mut tx, organisation, middle_monitor_id).await;
                    let monitor = monitor.unwrap().unwrap();
                    monitors::delete(&mut tx, organisation, &monitor, Timestamp::from_millis(1))
                        .await
                        .unwrap();
                    tx.commit().await.unwrap();
                    expected.remove(&middle_monitor_id);
                }
            }

            assert_eq!(planner.plan_pending(&fixture.shared).await.unwrap(), 1, "{change}");
            let new_chunks = load_assignment_chunks(&fixture).await;
            assert_eq!(rewritten_chunks(&old_chunks, &new_chunks).len(), 1, "{change}");
            assert_eq!(assigned_revisions(&fixture).await, expected, "{change}");
            old_chunks = new_chunks;
        }
        assert_eq!(
            planner.plan_pending(&fixture.shared).await.unwrap(),
            0,
            "nothing is left to do"
        );
    })
    .await;
}

#[tokio::test]
async fn old_monitor_secrets_are_deleted_once_no_longer_assigned() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let keys = &fixture.shared.keys;
        let organisation = fixture.organisation;
        let json = r#"{"name": "a", "target": "https://example.com/?token=s3cret"}"#;
        let id = fixture.create_monitor_from_json(json).await;
        let mut planner = Planner::new(clock::new_id());
        let revisions_with_secrets = async || {
            let sql =
                "SELECT revision FROM monitor_revisions WHERE sealed_spec IS NOT NULL ORDER BY 1";
            let mut tx = fixture.shared.store.read().await.unwrap();
            let rows = tx.fetch_all(sql, params![]).await.unwrap();
            rows.iter().map(|row| row.get("revision").unwrap()).collect::<Vec<i64>>()
        };

        planner.plan_pending(&fixture.shared).await.unwrap();
        let spec = MonitorSpec::from_json(json.replace("s3cret", "another").as_bytes()).unwrap();
        let mut tx = fixture.shared.store.begin().await.unwrap();
        monitors::replace(&mut tx, keys, organisation, id, 2, &spec, Timestamp::from_millis(1))
            .await
            .unwrap();
        tx.commit().await.unwrap();
        assert_eq!(revisions_with_secrets().await, [1, 2], "the agent still has the first");
        planner.plan_pending(&fixture.shared).await.unwrap();
        assert_eq!(
            (revisions_with_secrets().await, assigned_revisions(&fixture).await[&id]),
            (vec![2], 2)
        );

        let mut tx = fixture.shared.store.begin().await.unwrap();
        let monitor = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap();
        monitors::delete(&mut tx, organisation, &monitor, Timestamp::from_millis(2)).await.unwrap();
        tx.commit().await.unwrap();
        planner.plan_pending(&fixture.shared).await.unwrap();
        assert_eq!(revisions_with_secrets().await, [0; 0]);
    })
    .await;
}
