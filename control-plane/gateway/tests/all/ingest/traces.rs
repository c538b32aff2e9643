//! Tests for which traceroutes an incident triggers, and which agents may submit their results.

use crate::ingest::fleet::{Fleet, row};
use hyperverge_control_core::ids::TraceId;
use hyperverge_control_core::trace::NetworkPath;
use hyperverge_control_scheduler::traces::{LastExamined, run_once};
use hyperverge_control_store::traces;
use hyperverge_protocol::wire::{Outcome, ResultRow};
use hyperverge_test_servers::back_ends::on_both_databases;

const COUNT_TRACES: &str = "SELECT COUNT(*) AS n FROM traces";
const COUNT_INCIDENT_LINKS: &str = "SELECT COUNT(*) AS n FROM incident_traces";
const COUNT_COMPLETED: &str = "SELECT COUNT(*) AS n FROM traces WHERE answer IS NOT NULL";

#[tokio::test]
async fn traceroutes_are_shared_per_address_and_skip_offline_agents() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        fleet.execute("UPDATE agents SET last_heartbeat_at = 1").await;

        let monitors = [fleet.add_monitor("a").await, fleet.add_monitor("b").await];
        let slot = fleet.slot;
        for (agent, outcome) in [(2, Outcome::Ok), (1, Outcome::Ok), (0, Outcome::Fail)] {
            let rows = monitors
                .iter()
                .flat_map(|id| [slot, slot + 1].map(|check_slot| row(*id, check_slot, outcome)));
            let rows = rows.map(|row| ResultRow { address: "192.0.2.7:443".into(), ..row });
            fleet.report(agent, rows.collect()).await;
        }

        let disconnect_sql = "UPDATE agents SET lost_at = 2
            WHERE region_id IN (SELECT id FROM regions WHERE name = 'region-2')";
        fleet.execute(disconnect_sql).await;

        // Run twice with fresh state, as two schedulers would.
        for _ in 0..2 {
            run_once(&fleet.shared, &mut LastExamined::new()).await.unwrap();
        }
        assert_eq!(
            (fleet.count(COUNT_TRACES).await, fleet.count(COUNT_INCIDENT_LINKS).await),
            (2, 4)
        );

        let agents: Vec<_> =
            fleet.agents.iter().map(|agent| agent.source.agent_id.clone()).collect();
        let mut tx = fleet.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        let orders = traces::list_open_orders(&mut tx, agents.clone(), now).await.unwrap();
        assert_eq!(orders.len(), 2);
        assert!(orders.iter().all(|order| order.agent_id != agents[2]));

        let path = NetworkPath::not_traced("no");
        // One agent responds to both traceroute requests, although only the first was sent to it.
        for order in &orders {
            let agent = &orders[0].agent_id;
            traces::record_result(
                &mut tx,
                fleet.organisation,
                agent,
                TraceId::from_uuid(order.id),
                &path,
            )
            .await
            .unwrap();
        }
        tx.commit().await.unwrap();
        assert_eq!(fleet.count(COUNT_COMPLETED).await, 1);
    })
    .await;
}
