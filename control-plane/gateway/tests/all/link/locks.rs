//! Tests the gateway's behaviour while its writes are blocked by database locks.

use crate::link::site::{TestGateway, acknowledge_all, eventually};
use hyperverge_control_base::clock;
use hyperverge_control_gateway::limits::{DATABASE_UNREACHABLE_TIMEOUT, GATEWAY_POLL_INTERVAL};
use hyperverge_control_store::Dialect;
use hyperverge_control_store::agents::lock_lanes;
use hyperverge_protocol::wire::{Heartbeat, agent_frame, control_frame::Body};
use hyperverge_test_servers::back_ends::on_both_databases;

#[tokio::test]
async fn session_survives_long_lock_on_agent_row() {
    on_both_databases(async |store| {
        let gateway = TestGateway::with_store(store.clone(), acknowledge_all()).await;
        let agent = gateway.enrolled_agent("eu-west").await;
        let (mut link, _) = agent.start_session().await;

        let mut tx = store.begin().await.unwrap();
        lock_lanes(&mut tx, vec![agent.id()]).await.unwrap();

        let started_at = clock::monotonic();
        let mut interval = tokio::time::interval(GATEWAY_POLL_INTERVAL);
        while started_at.elapsed() < DATABASE_UNREACHABLE_TIMEOUT + 2 * GATEWAY_POLL_INTERVAL {
            interval.tick().await;
            link.send(agent_frame::Body::Heartbeat(Heartbeat::default())).await;
            let reply = link.receive().await;
            assert!(matches!(reply, Some(Body::Heartbeat(_))), "{reply:?}");
        }

        // Skip this check on SQLite, where the single writer lock blocks the whole gateway.
        if tx.dialect() == Dialect::Postgres {
            let count_delays = "SELECT COUNT(*) AS n FROM presence, leases
                WHERE heard_at - since > 7000 AND name = 'delayed_heartbeats'";
            eventually("the delay is noted", async || {
                gateway.query_i64(count_delays).await == Some(1)
            })
            .await;
        }
    })
    .await;
}
