//! Tests that a token enrols exactly one agent.

use crate::link::fake_agent::FakeAgent;
use crate::link::site::{TestGateway, acknowledge_all};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::params;
use hyperverge_protocol::identity;
use hyperverge_protocol::wire::{EnrollRequest, RefusalCode, agent_frame, control_frame::Body};
use hyperverge_test_servers::back_ends::on_both_databases;

async fn try_enroll(agent: &FakeAgent, secret: Vec<u8>) -> Body {
    let mut link = agent.connect().await;
    link.send(agent_frame::Body::Enroll(agent.enroll_request(secret))).await;
    link.receive().await.unwrap()
}

fn rejection_code(body: &Body) -> Option<RefusalCode> {
    match body {
        Body::Refusal(rejection) => Some(rejection.code()),
        _ => None,
    }
}

#[tokio::test]
async fn enrolment_token_can_be_reused_only_by_same_agent() {
    let gateway = TestGateway::start().await;
    let agent = FakeAgent::new(gateway.address, gateway.public_key());
    let secret = gateway.create_token("eu-west", TimeDelta::from_hours(1)).await;
    let first_response = try_enroll(&agent, secret.clone()).await;
    let Body::Enrolled(enrolled) = &first_response else { panic!("{first_response:?}") };
    assert_eq!(enrolled.region, "eu-west");
    assert_eq!(enrolled.agent_id, identity::fingerprint(&agent.key).as_bytes().as_slice());
    assert_eq!(try_enroll(&agent, secret.clone()).await, first_response);

    let other_agent = FakeAgent::new(gateway.address, gateway.public_key());
    let response = try_enroll(&other_agent, secret).await;
    assert_eq!(rejection_code(&response), Some(RefusalCode::TokenUsed));
    assert_eq!(gateway.query_i64("SELECT COUNT(*) AS n FROM agents").await, Some(1));
    assert_eq!(gateway.query_i64("SELECT COUNT(*) AS n FROM agent_lanes").await, Some(2));
    assert!(gateway.query_i64("SELECT first_agent_at AS n FROM regions").await.is_some());
}

#[tokio::test]
async fn agent_before_the_minimum_version_does_not_use_up_a_token() {
    let gateway = TestGateway::start().await;
    let old_agent = FakeAgent::new(gateway.address, gateway.public_key());
    let secret = gateway.create_token("eu-west", TimeDelta::from_hours(1)).await;
    let request =
        EnrollRequest { version: "0.5.0".into(), ..old_agent.enroll_request(secret.clone()) };
    let mut link = old_agent.connect().await;
    link.send(agent_frame::Body::Enroll(request)).await;
    link.expect_rejection(RefusalCode::UnsupportedVersion).await;

    let new_agent = FakeAgent::new(gateway.address, gateway.public_key());
    assert!(matches!(try_enroll(&new_agent, secret).await, Body::Enrolled(_)));
}

#[tokio::test]
async fn expired_unknown_and_malformed_tokens_have_distinct_codes() {
    let gateway = TestGateway::start().await;
    let agent = FakeAgent::new(gateway.address, gateway.public_key());
    let expired_token = gateway.create_token("eu-west", TimeDelta::from_millis(-1)).await;
    assert_eq!(
        rejection_code(&try_enroll(&agent, expired_token).await),
        Some(RefusalCode::TokenExpired)
    );
    assert_eq!(
        rejection_code(&try_enroll(&agent, vec![9; 32]).await),
        Some(RefusalCode::TokenUnknown)
    );
    let Body::Refusal(rejection) = try_enroll(&agent, vec![9; 31]).await else { panic!() };
    assert_eq!(rejection.code(), RefusalCode::Malformed);
    assert_eq!(rejection.message, "enroll.token_secret must be 32 bytes");
    assert_eq!(gateway.query_i64("SELECT COUNT(*) AS n FROM agents").await, Some(0));
}

#[tokio::test]
async fn token_guessing_is_rate_limited() {
    let gateway = TestGateway::start().await;
    let agent = FakeAgent::new(gateway.address, gateway.public_key());
    for guess in 0..=u8::MAX {
        let response = try_enroll(&agent, vec![guess; 32]).await;
        match rejection_code(&response) {
            Some(RefusalCode::TokenUnknown) => {}
            Some(RefusalCode::Busy) => {
                let Body::Refusal(rejection) = response else { panic!() };
                assert!(rejection.retry_after_ms > 0 && guess > 0);
                return;
            }
            other => panic!("{other:?}"),
        }
    }
    panic!("256 guesses were looked up");
}

#[tokio::test]
async fn concurrent_enrolments_with_one_token_have_one_winner() {
    on_both_databases(async |store| {
        let gateway = TestGateway::with_store(store, acknowledge_all()).await;
        let secret = gateway.create_token("eu-west", TimeDelta::from_hours(1)).await;
        let agents: Vec<_> =
            (0..8).map(|_| FakeAgent::new(gateway.address, gateway.public_key())).collect();
        let attempts = agents.iter().map(|agent| try_enroll(agent, secret.clone()));
        let responses = futures_util::future::join_all(attempts).await;

        let winners: Vec<_> = agents
            .iter()
            .zip(&responses)
            .filter(|(_, response)| matches!(response, Body::Enrolled(_)))
            .collect();
        assert_eq!(winners.len(), 1, "{responses:?}");
        let losers = responses
            .iter()
            .filter(|response| rejection_code(response) == Some(RefusalCode::TokenUsed));
        assert_eq!(losers.count(), agents.len() - 1, "{responses:?}");

        let mut tx = gateway.shared.store.read().await.unwrap();
        let rows = tx.fetch_all("SELECT id FROM agents", params![]).await.unwrap();
        let ids: Vec<String> = rows.iter().map(|row| row.get("id").unwrap()).collect();
        assert_eq!(ids, [winners[0].0.id()]);
        drop(tx);

        gateway.stop.cancel();
        gateway.task.await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn concurrent_enrolments_with_one_key_create_one_agent() {
    on_both_databases(async |store| {
        let gateway = TestGateway::with_store(store, acknowledge_all()).await;
        let agent = FakeAgent::new(gateway.address, gateway.public_key());
        let tokens = [
            gateway.create_token("eu-west", TimeDelta::from_hours(1)).await,
            gateway.create_token("eu-west", TimeDelta::from_mins(1)).await,
        ];
        let attempts = (0..6).map(|n| try_enroll(&agent, tokens[n % 2].clone()));
        for response in futures_util::future::join_all(attempts).await {
            assert!(matches!(response, Body::Enrolled(_)), "{response:?}");
        }
        assert_eq!(gateway.query_i64("SELECT COUNT(*) AS n FROM agents").await, Some(1));
        gateway.stop.cancel();
        gateway.task.await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn reenrolment_cannot_change_region_or_undo_revocation() {
    let gateway = TestGateway::start().await;
    let agent = gateway.enrolled_agent("eu-west").await;
    let other_region_token = gateway.create_token("us-east", TimeDelta::from_hours(1)).await;
    let Body::Refusal(rejection) = try_enroll(&agent, other_region_token).await else { panic!() };
    assert!(rejection.message.contains("eu-west"), "{}", rejection.message);

    gateway.execute("UPDATE agents SET state = 'revoked', state_reason = 'stolen'").await;
    let new_token = gateway.create_token("eu-west", TimeDelta::from_hours(1)).await;
    let Body::Refusal(rejection) = try_enroll(&agent, new_token).await else { panic!() };
    assert_eq!(rejection.code(), RefusalCode::Revoked);
    assert_eq!(rejection.message, "this agent is revoked: stolen");
    let count_unused = "SELECT COUNT(*) AS n FROM enrollment_tokens WHERE used_at IS NULL";
    assert_eq!(gateway.query_i64(count_unused).await, Some(2));
}
