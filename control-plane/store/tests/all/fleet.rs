//! A fixture for tests that need an organisation with regions and agents.

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{OrganisationId, RegionId};
use hyperverge_control_store::agents::{self, NewAgent};
use hyperverge_control_store::{Store, Tx, params};

/// An organisation with one agent per region.
pub(crate) struct TestFleet {
    pub organisation_id: OrganisationId,
    pub regions: Vec<RegionId>,
    pub agents: Vec<String>,
}

/// Creates an organisation with `count` regions, named `region-0` and so on, each with one agent.
pub(crate) async fn create_test_fleet(store: &Store, count: usize) -> TestFleet {
    let organisation_id = clock::new_id();
    let mut tx = store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    tx.execute(
        "INSERT INTO organisations (organisation_id, name, created_at) VALUES ($1, $2, $3)",
        params![organisation_id, "acme", now],
    )
    .await
    .unwrap();

    let mut fleet = TestFleet { organisation_id, regions: Vec::new(), agents: Vec::new() };
    for index in 0..count {
        let region_id = insert_region(&mut tx, organisation_id, &format!("region-{index}")).await;
        let id = format!("{}{index:032x}", organisation_id.as_uuid().simple());
        let agent = NewAgent {
            organisation_id,
            id: &id,
            public_key: &[index as u8; 32],
            region_id,
            host_name: "host",
            version: "0.1.0",
        };
        agents::enroll(&mut tx, &agent, now).await.unwrap();
        fleet.regions.push(region_id);
        fleet.agents.push(id);
    }
    tx.commit().await.unwrap();
    fleet
}

/// Adds a region without agents.
pub(crate) async fn insert_region(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    name: &str,
) -> RegionId {
    let id = clock::new_id();
    let now = tx.now().await.unwrap();
    tx.execute(
        "INSERT INTO regions (organisation_id, id, name, created_at) VALUES ($1, $2, $3, $4)",
        params![organisation_id, id, name, now],
    )
    .await
    .unwrap();
    id
}
