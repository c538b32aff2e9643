//! Tests for the public view of status pages.

use http::Method;
use hyperverge_test_fixtures::app::App;
use serde_json::json;

#[tokio::test]
async fn unpublished_or_unknown_page_returns_not_found() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let draft = json!({ "name": "draft", "title": "Draft" });
    let created = app.post("/api/v1/status-pages", &owner, draft.clone()).await.expect(201).json();
    for path in ["/status/draft", "/status/draft.json", "/status/nobody", "/status/draft.exe"] {
        app.get(path, "").await.expect(404);
    }

    let (_, other_token) = app.organisation().await;
    app.post("/api/v1/status-pages", &other_token, draft).await.expect(409).names("name");
    let unknown_monitor_patch =
        json!({ "groups": [{ "name": "a", "parts": [{ "name": "b", "monitors": ["no"] }] }] });
    let path = format!("/api/v1/status-pages/{}", created["id"].as_str().unwrap());
    let response = app.call(Method::PATCH, &path, &owner, unknown_monitor_patch).await.expect(422);
    response.names("groups[0].parts[0].monitors[0]");
    app.get("/status/status.css", "").await.expect(200);
}

#[tokio::test]
async fn page_separates_current_status_maintenance_and_history() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let page = json!({ "name": "acme", "title": "Acme", "published": true,
        "groups": [{ "name": "All", "parts": [{ "name": "Search" }] }] });
    app.post("/api/v1/status-pages", &owner, page).await.expect(201);
    let maintenance = json!({ "page": "acme", "kind": "maintenance", "title": "Database move",
        "parts": ["Search"], "starts_at": "2998-01-01T00:00:00Z", "ends_at": "2998-01-01T02:00:00Z" });
    app.post("/api/v1/status-posts", &owner, maintenance).await.expect(201);

    let incident = json!({ "page": "acme", "kind": "incident", "title": "Search was slow" });
    let created = app.post("/api/v1/status-posts", &owner, incident).await.expect(201).json();
    let path = format!("/api/v1/status-posts/{}/updates", created["id"].as_str().unwrap());
    let invalid_update = json!({ "state": "planned", "text": "x" });
    app.post(&path, &owner, invalid_update).await.expect(422).names("state");
    let resolution = json!({ "state": "over", "text": "It is fast again." });
    let post = app.post(&path, &owner, resolution).await.expect(200).json();
    assert_eq!(post["updates"][0]["state"], "over");

    let html = app.get("/status/acme", "").await.expect(200).text;
    let position_of = |text: &str| html.find(text).unwrap_or_else(|| panic!("{text}: {html}"));
    assert!(position_of("Everything is up") < position_of("Planned work</h2>"));
    assert!(position_of("Database move") < position_of("Past incidents"));
    assert!(position_of("Past incidents") < position_of("It is fast again."));
}
