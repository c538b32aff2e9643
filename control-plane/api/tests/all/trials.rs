//! Tests for one-off checks of unsaved monitors, limited to the cases that need no agent. The
//! `console.rs` end-to-end scenario covers real checks.

use axum::body::Body;
use http::Request;
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::App;
use hyperverge_test_fixtures::seed::enrolled;
use serde_json::{Value, json};

fn shop() -> Value {
    json!({ "name": "shop", "target": "https://example.com/?key=tiger-7" })
}

#[tokio::test]
async fn a_region_that_cannot_check_says_why() {
    let app = App::new().await;
    let (organisation, token) = app.organisation().await;
    for region in ["away", "old"] {
        enrolled(&app, organisation, region).await;
    }
    let mut tx = app.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    let heard =
        "UPDATE agents SET last_heartbeat_at = $1, capabilities = '[\"burst:1\",\"probe:http\"]'
        WHERE region_id = (SELECT id FROM regions WHERE name = 'old')";
    tx.execute(heard, params![now]).await.unwrap();
    tx.commit().await.unwrap();

    let seen = app.post("/api/v1/checks", &token, shop()).await.expect(200).json();
    let missing_region = |name, reason| json!({ "region": name, "why": reason });
    let missing = [
        missing_region("away", "it has no agent online"),
        missing_region(
            "old",
            "its agents are too old to check without a saved monitor: upgrade them",
        ),
    ];
    assert_eq!(seen, json!({ "verdict": "unknown", "items": [], "missing": missing }));
}

#[tokio::test]
async fn answers_come_line_by_line() {
    let app = App::new().await;
    let (organisation, token) = app.organisation().await;
    enrolled(&app, organisation, "away").await;
    let whole = app.post("/api/v1/checks", &token, shop()).await.expect(200).json();
    let request = Request::post("/api/v1/checks")
        .header("authorization", format!("Bearer {token}"))
        .header("accept", "application/x-ndjson")
        .header("content-type", "application/json")
        .body(Body::from(shop().to_string()));
    let lines = app.send(request.unwrap()).await.expect(200);
    assert_eq!(lines.headers["content-type"], "application/x-ndjson");
    let lines: Vec<Value> =
        lines.text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!(lines, [whole]);
}

#[tokio::test]
async fn secrets_come_from_the_monitor_that_is_named() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let saved = app.post("/monitors", &token, shop()).await.expect(201).json();
    assert!(saved["target"].as_str().unwrap().ends_with("__redacted__"), "{saved}");
    app.post("/api/v1/checks", &token, saved.clone()).await.expect(200);
    let mut elsewhere = saved.clone();
    elsewhere["target"] = json!("https://example.org/?key=__redacted__");
    app.post("/api/v1/checks", &token, elsewhere).await.expect(422).names("target");
    let mut unnamed = saved;
    unnamed.as_object_mut().unwrap().remove("id");
    app.post("/api/v1/checks", &token, unnamed).await.expect(422).names("target");
}
