//! Tests for agents that are ahead of a database restored from a backup.

use crate::link::fake_agent::{FakeAgent, FakeLink};
use crate::link::site::TestGateway;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_gateway::ingest;
use hyperverge_control_gateway::link::SubmitFn;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::agents::lock_lanes;
use hyperverge_control_store::{Store, assignments};
use hyperverge_protocol::wire::{
    Hello, Lane, LaneState, RefusalCode, Welcome, agent_frame, control_frame::Body,
};
use hyperverge_test_servers::back_ends::on_both_databases;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// Starts a gateway with the real ingest pipeline.
async fn start_with_ingest(store: &Store) -> TestGateway {
    let keys = Keys::generate(&mut clock::rng());
    let shared = Arc::new(Shared::new(store.clone(), keys, Settings::default()));
    let (ingest, ingest_future) = ingest::ingest_task(shared, CancellationToken::new());
    tokio::spawn(ingest_future);
    let submit: SubmitFn = Arc::new(move |source, envelope| {
        let ingest = ingest.clone();
        Box::pin(async move { ingest.handle_batch(&source, &envelope).await })
    });
    TestGateway::with_store(store.clone(), submit).await
}

fn lane_state(lane: Lane, next_number: u64) -> LaneState {
    LaneState { lane: lane.into(), next_number, waiting_batches: 0 }
}

async fn connect_with_lanes(agent: &FakeAgent, lanes: &[LaneState]) -> (FakeLink, Welcome) {
    let mut link = agent.connect().await;
    let hello = Hello { lanes: lanes.to_vec(), ..agent.hello() };
    link.send(agent_frame::Body::Hello(hello)).await;
    match link.receive().await {
        Some(Body::Welcome(welcome)) => (link, welcome),
        other => panic!("no Welcome but {other:?}"),
    }
}

fn next_numbers(welcome: &Welcome) -> [u64; 2] {
    [Lane::Live, Lane::Backlog].map(|lane| {
        welcome.lanes.iter().find(|state| state.lane() == lane).expect("both lanes").next_number
    })
}

/// Tests gaps in the batch numbers both smaller and larger than 10,000. Released agents fill gaps
/// up to that size with empty batches, and give up on larger gaps.
#[tokio::test]
async fn batch_numbering_resumes_from_agent_after_database_restore() {
    on_both_databases(async |store| {
        let gateway = start_with_ingest(&store).await;
        for (region, live, backlog) in [("near", 4, 9_990), ("far", 10_002, 90_000)] {
            let agent = gateway.enrolled_agent(region).await;
            let lanes = [lane_state(Lane::Live, live), lane_state(Lane::Backlog, backlog)];
            let (mut link, welcome) = connect_with_lanes(&agent, &lanes).await;
            assert_eq!(next_numbers(&welcome), [live, backlog], "{region}");
            for (lane, number) in [(Lane::Live, live), (Lane::Backlog, backlog)] {
                link.send(agent_frame::Body::ResultBatch(agent.signed_batch(lane, number))).await;
                let Some(Body::Acknowledged(ack)) = link.receive().await else {
                    panic!("{region}: batch {number} was not stored")
                };
                assert_eq!((ack.lane(), ack.number), (lane, number));
            }
        }

        let batches = gateway.query_i64("SELECT COUNT(*) AS n FROM agent_batches").await;
        assert_eq!(batches, Some(4), "nothing but what the agents hold");
    })
    .await;
}

#[tokio::test]
async fn reconnecting_never_lowers_expected_batch_number() {
    on_both_databases(async |store| {
        let gateway = start_with_ingest(&store).await;
        let agent = gateway.enrolled_agent("eu-west").await;
        let (_link, welcome) = connect_with_lanes(&agent, &[lane_state(Lane::Live, 30)]).await;
        assert_eq!(next_numbers(&welcome), [30, 1], "a lane that the Hello does not name stays");
        for stale_lanes in
            [vec![], vec![lane_state(Lane::Live, 0)], vec![lane_state(Lane::Live, 12)]]
        {
            let (_link, welcome) = connect_with_lanes(&agent, &stale_lanes).await;
            assert_eq!(next_numbers(&welcome), [30, 1], "{stale_lanes:?}");
        }
    })
    .await;
}

#[tokio::test]
async fn implausibly_high_batch_number_is_rejected() {
    let gateway = TestGateway::start().await;
    let agent = gateway.enrolled_agent("eu-west").await;
    let mut link = agent.connect().await;
    let lanes = vec![lane_state(Lane::Live, i64::MAX.unsigned_abs())];
    link.send(agent_frame::Body::Hello(Hello { lanes, ..agent.hello() })).await;
    let rejection = link.expect_rejection(RefusalCode::Malformed).await;
    assert_eq!(rejection.message, "hello.lanes.next_number must be at most 2^53");
    let (_link, welcome) = agent.start_session().await;
    assert_eq!(next_numbers(&welcome), [1, 1]);
}

/// Upload progress reported for assignments that this database never issued says nothing about its
/// monitors.
#[tokio::test]
async fn unknown_assignment_version_causes_assignments_to_be_reissued() {
    on_both_databases(async |store| {
        let gateway = start_with_ingest(&store).await;
        let agent = gateway.enrolled_agent("eu-west").await;
        let mut tx = store.begin().await.unwrap();
        let assignment_set = assignments::StoredAssignmentSet {
            version: 70,
            content_hash: vec![1],
            envelope: vec![],
            parts: vec![],
            issued_at: Timestamp::from_millis(70),
        };
        let organisation = gateway.organisation;
        let id = agent.id();
        assignments::replace_set(&mut tx, &gateway.shared.keys, organisation, &id, &assignment_set)
            .await
            .unwrap();
        tx.commit().await.unwrap();

        for (agent_version, is_due, expected_version) in
            [(70, false, 70), (90, true, 91), (90, true, 91)]
        {
            let mut link = agent.connect().await;
            link.send(agent_frame::Body::Hello(Hello {
                set_version: agent_version,
                ..agent.hello()
            }))
            .await;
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
            assert_eq!(agents.contains(&id), is_due, "{agent_version}");
            let lanes = lock_lanes(&mut tx, vec![id.clone()]).await.unwrap();
            let content_version = lanes[&(id.clone(), 1)].content_version;
            assert_eq!(content_version, Some(expected_version), "{agent_version}");
        }

        let version_query = "SELECT version AS n FROM assignment_sets";
        assert_eq!(gateway.query_i64(version_query).await, Some(70));
        let mut tx = store.begin().await.unwrap();
        let renewed_set = assignments::StoredAssignmentSet {
            version: 200,
            issued_at: Timestamp::from_millis(200),
            ..assignment_set
        };
        assignments::replace_set(&mut tx, &gateway.shared.keys, organisation, &id, &renewed_set)
            .await
            .unwrap();
        let lanes = lock_lanes(&mut tx, vec![id.clone()]).await.unwrap();
        let content_version = lanes[&(id.clone(), 1)].content_version;
        assert_eq!(content_version, Some(200), "the same content is new to this agent");
    })
    .await;
}
