//! Tests that trailing slashes in request paths are ignored.

use axum::body::Body;
use http::{Method, Request};
use hyperverge_test_fixtures::app::App;
use serde_json::{Value, json};

#[tokio::test]
async fn a_path_with_a_slash_at_its_end_is_the_same_path() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let make = async |path: &str, name: &str| {
        let request = Request::post(path)
            .header("authorization", format!("Bearer {token}"))
            .header("content-type", "application/json")
            .header("idempotency-key", name);
        let body = json!({ "name": name, "target": "https://example.com/" });
        app.send(request.body(Body::from(body.to_string())).unwrap()).await.expect(201)
    };

    for prefix in ["", "/api/v1"] {
        let name = format!("a{}", prefix.len());
        let first = make(&format!("{prefix}/monitors/"), &name).await;
        let again = make(&format!("{prefix}/monitors"), &name).await;
        assert_eq!(again.headers["idempotent-replayed"], "true");
        assert_eq!(first.headers["location"], again.headers["location"]);
        let location = first.headers["location"].to_str().unwrap();
        assert!(location.starts_with(&format!("{prefix}/monitors/")) && !location.contains("//"));
        let read = app.get(&format!("{location}/"), &token).await.expect(200);
        assert_eq!(read.json()["name"], json!(name));
    }

    let page = app.get("/monitors/?limit=1", &token).await.expect(200);
    let link = page.headers["link"].to_str().unwrap();
    assert!(link.starts_with("</monitors?limit=1&cursor="), "{link}");
    assert_eq!(page.text, app.get("/monitors?limit=1", &token).await.text);
    let deleted = format!("/monitors/{}/", page.json()["items"][0]["id"].as_str().unwrap());
    app.call(Method::DELETE, &deleted, &token, Value::Null).await.expect(204);
    app.get("/", "").await.expect(303);
    app.get("/nowhere/", "").await.expect(404);
}
