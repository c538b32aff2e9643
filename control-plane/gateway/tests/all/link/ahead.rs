//! Tests for agents that are ahead of a database restored from a backup.

use crate::link::fake_agent::{FakeAgent, FakeLink};
use crate::link::site::Site;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_gateway::ingest;
use hyperverge_control_gateway::link::Submit;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::agents::lock_lanes;
use hyperverge_control_store::{Store, assignments};
use hyperverge_protocol::wire::{
    Hello, Lane, LaneState, RefusalCode, Welcome, agent_frame, control_frame::Body,
};
use hyperverge_test_servers::back_ends::on_both;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// Starts a gateway with the real ingest pipeline.
async fn site(store: &Store) -> Site {
    let keys = Keys::generate(&mut clock::rng());
    let shared = Arc::new(Shared::new(store.clone(), keys, Settings::default()));
    let (ingest, running) = ingest::ingest(shared, CancellationToken::new());
    tokio::spawn(running);
    let submit: Submit = Arc::new(move |source, envelope| {
        let ingest = ingest.clone();
        Box::pin(async move { ingest.answer(&source, &envelope).await })
    });
    Site::over(store.clone(), submit).await
}

fn at(lane: Lane, next_number: u64) -> LaneState {
    LaneState { lane: lane.into(), next_number, waiting_batches: 0 }
}

async fn hello(agent: &FakeAgent, lanes: &[LaneState]) -> (FakeLink, Welcome) {
    let mut link = agent.connect().await;
    let hello = Hello { lanes: lanes.to_vec(), ..agent.hello() };
    link.send(agent_frame::Body::Hello(hello)).await;
    match link.receive().await {
        Some(Body::Welcome(welcome)) => (link, welcome),
        other => panic!("no Welcome but {other:?}"),
    }
}

fn expected(welcome: &Welcome) -> [u64; 2] {
    [Lane::Live, Lane::Backlog].map(|lane| {
        welcome.lanes.iter().find(|state| state.lane() == lane).expect("both lanes").next_number
    })
}

/// Covers gaps on both sides of 10,000 batches: released agents fill gaps up to that size with
/// empty batches, and give up on larger gaps.
#[tokio::test]
async fn an_agent_goes_on_where_it_is_however_far_ahead() {
    on_both(async |store| {
        let site = site(&store).await;
        for (region, live, backlog) in [("near", 4, 9_990), ("far", 10_002, 90_000)] {
            let agent = site.enrolled_agent(region).await;
            let lanes = [at(Lane::Live, live), at(Lane::Backlog, backlog)];
            let (mut link, welcome) = hello(&agent, &lanes).await;
            assert_eq!(expected(&welcome), [live, backlog], "{region}");
            for (lane, number) in [(Lane::Live, live), (Lane::Backlog, backlog)] {
                link.send(agent_frame::Body::ResultBatch(agent.batch(lane, number))).await;
                let Some(Body::Acknowledged(stored)) = link.receive().await else {
                    panic!("{region}: batch {number} was not stored")
                };
                assert_eq!((stored.lane(), stored.number), (lane, number));
            }
        }

        let batches = site.number("SELECT COUNT(*) AS n FROM agent_batches").await;
        assert_eq!(batches, Some(4), "nothing but what the agents hold");
    })
    .await;
}

#[tokio::test]
async fn a_hello_never_sets_a_lane_back() {
    on_both(async |store| {
        let site = site(&store).await;
        let agent = site.enrolled_agent("eu-west").await;
        let (_link, welcome) = hello(&agent, &[at(Lane::Live, 30)]).await;
        assert_eq!(expected(&welcome), [30, 1], "a lane that the Hello does not name stays");
        for older in [vec![], vec![at(Lane::Live, 0)], vec![at(Lane::Live, 12)]] {
            let (_link, welcome) = hello(&agent, &older).await;
            assert_eq!(expected(&welcome), [30, 1], "{older:?}");
        }
    })
    .await;
}

#[tokio::test]
async fn a_number_that_no_agent_can_have_reached_is_refused() {
    let site = Site::start().await;
    let agent = site.enrolled_agent("eu-west").await;
    let mut link = agent.connect().await;
    let lanes = vec![at(Lane::Live, i64::MAX.unsigned_abs())];
    link.send(agent_frame::Body::Hello(Hello { lanes, ..agent.hello() })).await;
    let refusal = link.refused(RefusalCode::Malformed).await;
    assert_eq!(refusal.message, "hello.lanes.next_number must be at most 2^53");
    let (_link, welcome) = agent.session().await;
    assert_eq!(expected(&welcome), [1, 1]);
}

/// Progress reported under an unknown assignment set doesn't apply to the monitors in this
/// database.
#[tokio::test]
async fn an_agent_with_an_unknown_set_gets_a_new_one() {
    on_both(async |store| {
        let site = site(&store).await;
        let agent = site.enrolled_agent("eu-west").await;
        let mut tx = store.begin().await.unwrap();
        let set = assignments::StoredSet {
            version: 70,
            content_hash: vec![1],
            envelope: vec![],
            parts: vec![],
            issued_at: Timestamp::from_millis(70),
        };
        let (organisation, id) = (site.organisation, agent.id());
        assignments::replace_set(&mut tx, &site.shared.keys, organisation, &id, &set).await.unwrap();
        tx.commit().await.unwrap();

        for (held, due, known_from) in [(70, false, 70), (90, true, 91), (90, true, 91)] {
            let mut link = agent.connect().await;
            link.send(agent_frame::Body::Hello(Hello { set_version: held, ..agent.hello() })).await;
            assert!(matches!(link.receive().await, Some(Body::Welcome(_))));
            let mut tx = store.begin().await.unwrap();
            let agents = assignments::due_for_renewal(
                &mut tx,
                organisation,
                Timestamp::from_millis(1),
                Timestamp::from_millis(100),
            )
            .await
            .unwrap();
            assert_eq!(agents.contains(&id), due, "{held}");
            let lanes = lock_lanes(&mut tx, vec![id.clone()]).await.unwrap();
            let content = lanes[&(id.clone(), 1)].content_version;
            assert_eq!(content, Some(known_from), "{held}");
        }

        let row = "SELECT version AS n FROM assignment_sets";
        assert_eq!(site.number(row).await, Some(70));
        let mut tx = store.begin().await.unwrap();
        let renewed =
            assignments::StoredSet { version: 200, issued_at: Timestamp::from_millis(200), ..set };
        assignments::replace_set(&mut tx, &site.shared.keys, organisation, &id, &renewed)
            .await
            .unwrap();
        let lanes = lock_lanes(&mut tx, vec![id.clone()]).await.unwrap();
        let content = lanes[&(id.clone(), 1)].content_version;
        assert_eq!(content, Some(200), "the same content is new to this agent");
    })
    .await;
}
