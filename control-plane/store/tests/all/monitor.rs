//! A fixture that creates a monitor assigned to every region of a test fleet.

use crate::at;
use crate::fleet::TestFleet;
use crate::keys::random_keys;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::assignments::{self, Assignment};
use hyperverge_control_store::{Tx, agents, monitors};
use hyperverge_protocol::monitor::MonitorSpec;

/// A one-second check interval, so that check number `k` is due at `k` seconds.
pub(crate) const INTERVAL: TimeDelta = TimeDelta::from_secs(1);

/// Inserts a monitor and assigns it to every region, starting at `first_slot`.
pub(crate) async fn insert_assigned_monitor(
    tx: &mut Tx,
    fleet: &TestFleet,
    first_slot: i64,
) -> MonitorId {
    let id: MonitorId = clock::new_id();
    let name = format!("m-{}", &id.as_uuid().simple().to_string()[20..]);
    let json = format!(
        r#"{{"name": "{name}", "target": "https://example.com/", "interval": "1s", "timeout": "1s"}}"#
    );
    let spec = MonitorSpec::from_json(json.as_bytes()).unwrap();
    monitors::insert(tx, &random_keys(), fleet.organisation_id, id, &spec, at(1)).await.unwrap();

    for (region_id, agent_id) in fleet.regions.iter().zip(&fleet.agents) {
        let assignment = Assignment {
            monitor_id: id,
            region_id: *region_id,
            agent_id: agent_id.clone(),
            revision: 1,
            first_slot,
            anchor_ms: at(0),
            interval_ms: INTERVAL,
            assigned_at: at(1),
            ended_at: None,
            last_slot: None,
            predecessor_through: None,
            able_at: None,
            first_due_ms: None,
            check_revision: None,
            takeover_slot: None,
            is_spread: true,
            refusal: None,
        };
        assignments::assign(tx, fleet.organisation_id, &[assignment]).await.unwrap();
    }
    id
}

/// Marks every agent as having reported all results up to `watermark`.
pub(crate) async fn advance_watermarks(tx: &mut Tx, fleet: &TestFleet, watermark: Timestamp) {
    for agent in &fleet.agents {
        agents::advance_watermarks(tx, &[(agent, watermark)], Timestamp::MAX).await.unwrap();
    }
}
