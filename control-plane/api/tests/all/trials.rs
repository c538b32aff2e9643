//! Tests for one-off checks of unsaved monitors, limited to the cases that need no agent. The
//! `console.rs` end-to-end scenario covers real checks.

use axum::body::Body;
use http::Request;
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_fixtures::seed::insert_enrolled_agent;
use serde_json::{Value, json};

fn monitor_body() -> Value {
    json!({ "name": "shop", "target": "https://example.com/?key=tiger-7" })
}

#[tokio::test]
async fn one_off_check_explains_why_region_is_unavailable() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    for region in ["away", "tcp-only"] {
        insert_enrolled_agent(&app, organisation, region).await;
    }
    let mut tx = app.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    let sql = "UPDATE agents SET last_heartbeat_at = $1, capabilities = '[\"probe:tcp\"]'
        WHERE region_id = (SELECT id FROM regions WHERE name = 'tcp-only')";
    tx.execute(sql, params![now]).await.unwrap();
    tx.commit().await.unwrap();

    let result = app.post("/api/v1/checks", &token, monitor_body()).await.assert_status(200).json();
    let missing_region = |name, reason| json!({ "region": name, "why": reason });
    let missing = [
        missing_region("away", "no agent is online in this region"),
        missing_region("tcp-only", "this region's agents lack the probe:http capability"),
    ];
    assert_eq!(result, json!({ "verdict": "unknown", "items": [], "missing": missing }));
}

#[tokio::test]
async fn check_results_stream_as_ndjson() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    insert_enrolled_agent(&app, organisation, "away").await;
    let full_result =
        app.post("/api/v1/checks", &token, monitor_body()).await.assert_status(200).json();
    let request = Request::post("/api/v1/checks")
        .header("authorization", format!("Bearer {token}"))
        .header("accept", "application/x-ndjson")
        .header("content-type", "application/json")
        .body(Body::from(monitor_body().to_string()));
    let response = app.send(request.unwrap()).await.assert_status(200);
    assert_eq!(response.headers["content-type"], "application/x-ndjson");
    let lines: Vec<Value> =
        response.text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!(lines, [full_result]);
}

#[tokio::test]
async fn one_off_check_reuses_secrets_only_for_same_monitor_and_host() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let saved_monitor =
        app.post("/monitors", &token, monitor_body()).await.assert_status(201).json();
    assert!(saved_monitor["target"].as_str().unwrap().ends_with("__redacted__"), "{saved_monitor}");
    app.post("/api/v1/checks", &token, saved_monitor.clone()).await.assert_status(200);
    let mut other_host = saved_monitor.clone();
    other_host["target"] = json!("https://example.org/?key=__redacted__");
    app.post("/api/v1/checks", &token, other_host)
        .await
        .assert_status(422)
        .assert_field_error("target");
    let mut without_id = saved_monitor;
    without_id.as_object_mut().unwrap().remove("id");
    app.post("/api/v1/checks", &token, without_id)
        .await
        .assert_status(422)
        .assert_field_error("target");
}
