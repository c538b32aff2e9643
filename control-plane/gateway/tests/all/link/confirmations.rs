//! Tests that confirmation check requests reach the right agents, whichever replica signed them.

use crate::link::fake_agent::FakeAgent;
use crate::link::site::{TestGateway, eventually};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{Audience, ConfirmationId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_scheduler as tasks;
use hyperverge_control_store::confirmations::{self, NewConfirmation};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::wire::{BurstOrder, control_frame::Body};
use prost::Message;

/// Creates and signs a confirmation check request for `agents`, each in a separate region.
async fn request_confirmation(gateway: &TestGateway, agents: &[&FakeAgent]) -> ConfirmationId {
    let mut tx = gateway.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    let id = clock::new_id();
    let confirmation = NewConfirmation {
        id,
        monitor_id: clock::new_id(),
        revision: 1,
        region_id: clock::new_id(),
        agent_id: agents[0].id(),
        host: "example.com".into(),
        target_host: "example.com".into(),
        endpoint: String::new(),
        cost: 1,
        reserved_for: Audience::default(),
        max_failures: 2,
        requested_at: now,
        expires_at: now + TimeDelta::from_mins(1),
    };
    let regions: Vec<_> = agents.iter().map(|agent| (clock::new_id(), agent.id())).collect();
    confirmations::start_rounds(&mut tx, gateway.organisation, &[(confirmation, regions)])
        .await
        .unwrap();
    tx.commit().await.unwrap();

    tasks::confirmations::run_once(&gateway.shared).await.unwrap();
    id
}

fn verify_confirmation_request(
    gateway: &TestGateway,
    agent: &FakeAgent,
    body: Option<Body>,
) -> ConfirmationId {
    let Some(Body::Burst(signed_envelope)) = body else { panic!("an order: {body:?}") };
    let key = &gateway.shared.keys.enrolment_keys().assignment;
    let payload = envelope::open(Purpose::BurstOrder, &signed_envelope, key).unwrap();
    let order = BurstOrder::decode(payload.clone()).unwrap();
    assert_eq!(hex::encode(&order.agent_id), agent.id());
    ConfirmationId::from_slice(&order.burst_id).unwrap()
}

#[tokio::test]
async fn each_agent_receives_its_confirmation_requests_once() {
    let gateway = TestGateway::start().await;
    let replica = gateway.start_replica().await;
    let local_agent = gateway.enrolled_agent("eu-west").await;
    let remote_agent = replica.enrolled_agent("us-east").await;
    let (mut local_link, _) = local_agent.start_session().await;
    let (mut remote_link, _) = remote_agent.start_session().await;

    let first_id = request_confirmation(&gateway, &[&local_agent, &remote_agent]).await;
    assert_eq!(
        verify_confirmation_request(&gateway, &local_agent, local_link.receive().await),
        first_id
    );
    assert_eq!(
        verify_confirmation_request(&gateway, &remote_agent, remote_link.receive().await),
        first_id,
        "signed by the other replica"
    );

    // The next frame must be the second request, not a repeat of the first.
    let second_id = request_confirmation(&gateway, &[&local_agent]).await;
    assert_eq!(
        verify_confirmation_request(&gateway, &local_agent, local_link.receive().await),
        second_id
    );

    let count_sent = "SELECT COUNT(*) AS n FROM burst_orders WHERE sent_at IS NOT NULL";
    eventually("that is noted", async || gateway.query_i64(count_sent).await == Some(3)).await;
    assert_eq!(gateway.shared.metrics.confirmation_orders_sent_total.get(), 2);
    assert_eq!(replica.shared.metrics.confirmation_orders_sent_total.get(), 1);
}

#[tokio::test]
async fn reconnecting_agent_receives_only_unfinished_requests() {
    let gateway = TestGateway::start().await;
    let agent = gateway.enrolled_agent("eu-west").await;
    let completed_id = request_confirmation(&gateway, &[&agent]).await;
    let pending_id = request_confirmation(&gateway, &[&agent]).await;
    let (mut link, _) = agent.start_session().await;
    for id in [completed_id, pending_id] {
        assert_eq!(verify_confirmation_request(&gateway, &agent, link.receive().await), id);
    }

    gateway
        .execute(
            "UPDATE burst_orders SET answered_at = 1 WHERE burst_id = (SELECT MIN(id) FROM bursts)",
        )
        .await;
    drop(link);
    let (mut link, _) = agent.start_session().await;
    assert_eq!(
        verify_confirmation_request(&gateway, &agent, link.receive().await),
        pending_id,
        "it may not have arrived"
    );
}
