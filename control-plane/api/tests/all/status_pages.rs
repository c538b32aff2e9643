//! Tests for the public view of status pages.

use http::Method;
use hyperverge_test_fixtures::app::App;
use serde_json::json;

#[tokio::test]
async fn a_page_that_is_not_published_or_not_there_is_nowhere() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let draft = json!({ "name": "draft", "title": "Draft" });
    let made = app.post("/api/v1/status-pages", &owner, draft.clone()).await.expect(201).json();
    for path in ["/status/draft", "/status/draft.json", "/status/nobody", "/status/draft.exe"] {
        app.get(path, "").await.expect(404);
    }

    let (_, other) = app.organisation().await;
    app.post("/api/v1/status-pages", &other, draft).await.expect(409).names("name");
    let unknown =
        json!({ "groups": [{ "name": "a", "parts": [{ "name": "b", "monitors": ["no"] }] }] });
    let path = format!("/api/v1/status-pages/{}", made["id"].as_str().unwrap());
    let refused = app.call(Method::PATCH, &path, &owner, unknown).await.expect(422);
    refused.names("groups[0].parts[0].monitors[0]");
    app.get("/status/status.css", "").await.expect(200);
}

#[tokio::test]
async fn planned_work_and_past_incidents_are_told_from_what_is_under_way() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let page = json!({ "name": "acme", "title": "Acme", "published": true,
        "groups": [{ "name": "All", "parts": [{ "name": "Search" }] }] });
    app.post("/api/v1/status-pages", &owner, page).await.expect(201);
    let planned = json!({ "page": "acme", "kind": "maintenance", "title": "Database move",
        "parts": ["Search"], "starts_at": "2998-01-01T00:00:00Z", "ends_at": "2998-01-01T02:00:00Z" });
    app.post("/api/v1/status-posts", &owner, planned).await.expect(201);

    let incident = json!({ "page": "acme", "kind": "incident", "title": "Search was slow" });
    let made = app.post("/api/v1/status-posts", &owner, incident).await.expect(201).json();
    let path = format!("/api/v1/status-posts/{}/updates", made["id"].as_str().unwrap());
    let wrong = json!({ "state": "planned", "text": "x" });
    app.post(&path, &owner, wrong).await.expect(422).names("state");
    let over = json!({ "state": "over", "text": "It is fast again." });
    let post = app.post(&path, &owner, over).await.expect(200).json();
    assert_eq!(post["updates"][0]["state"], "over");

    let html = app.get("/status/acme", "").await.expect(200).text;
    let place = |text: &str| html.find(text).unwrap_or_else(|| panic!("{text}: {html}"));
    assert!(place("Everything is up") < place("Planned work</h2>"));
    assert!(place("Database move") < place("Past incidents"));
    assert!(place("Past incidents") < place("It is fast again."));
}
