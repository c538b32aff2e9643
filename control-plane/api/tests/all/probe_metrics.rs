//! Tests for the Prometheus endpoint that exports the latest check results.

use axum::body::Body;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::Request;
use http::header::AUTHORIZATION;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp};
use hyperverge_control_store::assignments::{self, Assignment};
use hyperverge_control_store::regions;
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_test_fixtures::app::{PASSWORD, TestApp, TestResponse};
use hyperverge_test_fixtures::seed::insert_enrolled_agent;
use serde_json::json;

const PROBE_METRICS_PATH: &str = "/api/v1/metrics/probes";
const HOUR: TimeDelta = TimeDelta::from_hours(1);

/// Stores a failed check that started `age` ago in `region`.
async fn store_result(
    app: &TestApp,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region: &str,
    age: TimeDelta,
) {
    let agent_id = insert_enrolled_agent(app, organisation_id, region).await;
    let mut tx = app.shared.store.begin().await.unwrap();
    let region = regions::find_by_name(&mut tx, organisation_id, region).await.unwrap().unwrap();
    let now = tx.now().await.unwrap();
    let assignment = Assignment {
        monitor_id,
        region_id: region.id,
        agent_id: agent_id.clone(),
        revision: 1,
        first_slot: 0,
        anchor_ms: Timestamp::UNIX_EPOCH,
        interval_ms: TimeDelta::from_mins(1),
        assigned_at: now,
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
    assignments::assign(&mut tx, organisation_id, &[assignment]).await.unwrap();

    let origin = Origin {
        organisation_id,
        region_id: region.id,
        agent_id,
        undated: false,
        received_at: now,
        complete_through: None,
    };
    let started_at = (now - age).to_micros();
    let row = NewResult {
        monitor_id,
        revision: 1,
        slot: 1,
        due: started_at,
        started: started_at,
        ended: started_at + Micros::from_millis(250),
        outcome: 3,
        status: Some(503),
        ..NewResult::default()
    };
    results::insert(&mut tx, &origin, &[row]).await.unwrap();
    tx.commit().await.unwrap();
}

async fn scrape_with_password(app: &TestApp, email: &str, password: &str) -> TestResponse {
    let credentials = STANDARD.encode(format!("{email}:{password}"));
    let request =
        Request::get(PROBE_METRICS_PATH).header(AUTHORIZATION, format!("Basic {credentials}"));
    app.send(request.body(Body::empty()).unwrap()).await
}

#[tokio::test]
async fn stale_results_are_not_exported() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    let monitor = json!({ "name": "checkout", "target": "https://example.com/" });
    let created_monitor = app.post("/monitors", &token, monitor).await.assert_status(201).json();
    let monitor: MonitorId = created_monitor["id"].as_str().unwrap().parse().unwrap();
    store_result(&app, organisation, monitor, "eu-west", TimeDelta::from_secs(1)).await;
    store_result(&app, organisation, monitor, "us-east", HOUR).await;

    let response = app.get(PROBE_METRICS_PATH, &token).await.assert_status(200);
    assert_eq!(response.headers["content-type"], "text/plain; version=0.0.4; charset=utf-8");
    let labels = "monitor=\"checkout\",region=\"eu-west\"";
    for line in [
        format!("probe_success{{{labels}}} 0"),
        format!("probe_duration_seconds{{{labels}}} 0.25"),
        format!("probe_http_status_code{{{labels}}} 503"),
    ] {
        assert!(response.text.lines().any(|actual| actual == line), "{line} in {}", response.text);
    }
    assert!(!response.text.contains("us-east"), "{}", response.text);

    let (_, other_token) = app.create_organisation().await;
    let other_response = app.get(PROBE_METRICS_PATH, &other_token).await.assert_status(200);
    assert!(!other_response.text.contains("checkout"), "{}", other_response.text);
}

#[tokio::test]
async fn scrape_accepts_basic_auth() {
    let app = TestApp::new().await;
    let credentials = json!({ "email": "ann@example.com", "password": PASSWORD });
    app.post("/auth/register", "", credentials).await.assert_status(201);
    scrape_with_password(&app, "ann@example.com", PASSWORD).await.assert_status(200);
    scrape_with_password(&app, "ann@example.com", PASSWORD).await.assert_status(200);
    scrape_with_password(&app, "ann@example.com", "something else").await.assert_status(401);
    scrape_with_password(&app, "ann@example.com", "something else").await.assert_status(429);
    scrape_with_password(&app, "", "").await.assert_status(401);

    // Failed scrapes with an outdated password must not lock the user out of normal sign-in.
    let credentials = json!({ "email": "ann@example.com", "password": PASSWORD });
    app.post("/auth/login", "", credentials).await.assert_status(200);
}
