//! Tests that confirmation check requests are signed exactly once, by whichever scheduler runs
//! first.

use bytes::Bytes;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{Audience, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler as tasks;
use hyperverge_control_store::confirmations::{self, NewConfirmation, OpenOrder};
use hyperverge_control_store::params;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::wire::{BurstOrder, Envelope};
use hyperverge_test_fixtures::fixture::Fixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use prost::Message;

async fn request_confirmation(fixture: &Fixture, expires_in: TimeDelta) -> NewConfirmation {
    let monitor_id = fixture.create_monitor(&format!("m{expires_in}")).await;
    let mut tx = fixture.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    let region = tx.fetch_optional("SELECT id FROM regions", params![]).await.unwrap().unwrap();
    let region_id: RegionId = region.get("id").unwrap();
    let confirmation = NewConfirmation {
        id: clock::new_id(),
        monitor_id,
        revision: 1,
        region_id,
        agent_id: fixture.agent.clone(),
        host: "example.com".into(),
        target_host: "example.com".into(),
        endpoint: String::new(),
        cost: 1,
        reserved_for: Audience::default(),
        max_failures: 2,
        requested_at: now,
        expires_at: now + expires_in,
    };
    let regions = [(region_id, fixture.agent.clone())];
    confirmations::start_rounds(
        &mut tx,
        fixture.organisation,
        &[(confirmation.clone(), regions.to_vec())],
    )
    .await
    .unwrap();
    tx.commit().await.unwrap();
    confirmation
}

async fn load_open_orders(fixture: &Fixture) -> Vec<OpenOrder> {
    let mut tx = fixture.shared.store.read().await.unwrap();
    let now = tx.now().await.unwrap();
    confirmations::list_open_orders(&mut tx, vec![fixture.agent.clone()], now, 10).await.unwrap()
}

#[tokio::test]
async fn only_last_round_of_a_monitor_in_a_batch_stays_open() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let first = request_confirmation(&fixture, TimeDelta::from_mins(1)).await;
        let rounds = [clock::new_id(), clock::new_id()].map(|id| {
            let regions = vec![(first.region_id, fixture.agent.clone())];
            (NewConfirmation { id, ..first.clone() }, regions)
        });
        let mut tx = fixture.shared.store.begin().await.unwrap();
        confirmations::start_rounds(&mut tx, fixture.organisation, &rounds).await.unwrap();
        tx.commit().await.unwrap();

        tasks::confirmations::run_once(&fixture.shared).await.unwrap();
        let open_ids =
            Vec::from_iter(load_open_orders(&fixture).await.iter().map(|order| order.id));
        assert_eq!(open_ids, [rounds[1].0.id.as_uuid()]);
    })
    .await;
}

#[tokio::test]
async fn confirmation_request_is_signed_once_unless_expired() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let active_request = request_confirmation(&fixture, TimeDelta::from_mins(1)).await;
        let expired_request = request_confirmation(&fixture, TimeDelta::ZERO).await;
        assert!(load_open_orders(&fixture).await.is_empty(), "unsigned, so nobody sends it");
        for _ in 0..2 {
            tasks::confirmations::run_once(&fixture.shared).await.unwrap();
        }
        let metrics = &fixture.shared.metrics;
        assert_eq!(metrics.confirmation_orders_signed_total.get(), 1);
        let orders = load_open_orders(&fixture).await;
        assert_eq!(orders.len(), 1);
        assert_eq!(
            (orders[0].id, &orders[0].agent_id),
            (active_request.id.as_uuid(), &fixture.agent)
        );

        let signed_envelope = Envelope::decode(Bytes::from(orders[0].envelope.clone())).unwrap();
        let key = fixture.shared.keys.enrolment_keys().assignment;
        let payload = envelope::open(Purpose::BurstOrder, &signed_envelope, &key).unwrap();
        let order = BurstOrder::decode(payload.clone()).unwrap();
        assert_eq!(hex::encode(&order.agent_id), fixture.agent);
        assert_eq!(order.monitor_id, active_request.monitor_id.as_bytes().as_slice());
        let times = (order.asked_ms, order.expires_ms);
        assert_eq!(
            times,
            (active_request.requested_at.as_millis(), active_request.expires_at.as_millis())
        );
        assert_eq!((order.revision, order.failures), (1, 2));

        let mut tx = fixture.shared.store.read().await.unwrap();
        let range = (Timestamp::UNIX_EPOCH, Timestamp::MAX);
        let organisation = fixture.organisation;
        let monitor = expired_request.monitor_id;
        let confirmation_history =
            confirmations::load_history(&mut tx, organisation, monitor, range, 9).await.unwrap();
        assert_eq!(confirmation_history.rounds[0].outcome.as_deref(), Some("expired"));
    })
    .await;
}
