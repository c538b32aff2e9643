//! Tests that trailing slashes in request paths are ignored.

use axum::body::Body;
use http::{Method, Request};
use hyperverge_test_fixtures::app::TestApp;
use serde_json::{Value, json};

#[tokio::test]
async fn trailing_slash_is_ignored() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let create_monitor = async |path: &str, name: &str| {
        let request = Request::post(path)
            .header("authorization", format!("Bearer {token}"))
            .header("content-type", "application/json")
            .header("idempotency-key", name);
        let body = json!({ "name": name, "target": "https://example.com/" });
        app.send(request.body(Body::from(body.to_string())).unwrap()).await.assert_status(201)
    };

    for prefix in ["", "/api/v1"] {
        let name = format!("a{}", prefix.len());
        let first_response = create_monitor(&format!("{prefix}/monitors/"), &name).await;
        let replayed_response = create_monitor(&format!("{prefix}/monitors"), &name).await;
        assert_eq!(replayed_response.headers["idempotent-replayed"], "true");
        assert_eq!(first_response.headers["location"], replayed_response.headers["location"]);
        let location = first_response.headers["location"].to_str().unwrap();
        assert!(location.starts_with(&format!("{prefix}/monitors/")) && !location.contains("//"));
        let get_response = app.get(&format!("{location}/"), &token).await.assert_status(200);
        assert_eq!(get_response.json()["name"], json!(name));
    }

    let page = app.get("/monitors/?limit=1", &token).await.assert_status(200);
    let link = page.headers["link"].to_str().unwrap();
    assert!(link.starts_with("</monitors?limit=1&cursor="), "{link}");
    assert_eq!(page.text, app.get("/monitors?limit=1", &token).await.text);
    let monitor_path = format!("/monitors/{}/", page.json()["items"][0]["id"].as_str().unwrap());
    app.request(Method::DELETE, &monitor_path, &token, Value::Null).await.assert_status(204);
    app.get("/", "").await.assert_status(303);
    app.get("/nowhere/", "").await.assert_status(404);
}
