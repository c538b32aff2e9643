//! Tests the gateway's behaviour while its writes are blocked by database locks.

use crate::link::site::{Site, acknowledge_all, eventually};
use hyperverge_control_base::clock;
use hyperverge_control_gateway::limits::{GATEWAY_CUT_OFF, GATEWAY_POLL};
use hyperverge_control_store::Dialect;
use hyperverge_control_store::agents::lock_lanes;
use hyperverge_protocol::wire::{Heartbeat, agent_frame, control_frame::Body};
use hyperverge_test_servers::back_ends::on_both;

#[tokio::test]
async fn locked_agent_keeps_its_session() {
    on_both(async |store| {
        let site = Site::over(store.clone(), acknowledge_all()).await;
        let agent = site.enrolled_agent("eu-west").await;
        let (mut link, _) = agent.session().await;

        let mut tx = store.begin().await.unwrap();
        lock_lanes(&mut tx, vec![agent.id()]).await.unwrap();

        let (began, mut beats) = (clock::monotonic(), tokio::time::interval(GATEWAY_POLL));
        while began.elapsed() < GATEWAY_CUT_OFF + 2 * GATEWAY_POLL {
            beats.tick().await;
            link.send(agent_frame::Body::Heartbeat(Heartbeat::default())).await;
            let reply = link.receive().await;
            assert!(matches!(reply, Some(Body::Heartbeat(_))), "{reply:?}");
        }

        // Skip this check on SQLite, where the single writer lock blocks the whole gateway.
        if tx.dialect() == Dialect::Postgres {
            let noted = "SELECT COUNT(*) AS n FROM presence, leases
                WHERE heard_at - since > 7000 AND name = 'delayed_heartbeats'";
            eventually("the delay is noted", async || site.number(noted).await == Some(1)).await;
        }
    })
    .await;
}
