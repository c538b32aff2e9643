//! Tests for ETags, conditional requests and cache headers.

use axum::body::Body;
use http::{Method, Request};
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::{Answer, App};
use serde_json::json;

async fn read(app: &App, path: &str, token: &str, tag: &str) -> Answer {
    let request = Request::get(path)
        .header("authorization", format!("Bearer {token}"))
        .header("if-none-match", tag);
    app.send(request.body(Body::empty()).unwrap()).await
}

#[tokio::test]
async fn what_has_not_changed_is_not_sent_again() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let body = json!({ "name": "a", "target": "https://example.com/" });
    let made = app.post("/monitors", &token, body).await.expect(201);
    assert_eq!(made.headers["cache-control"], "no-store");
    let path = made.headers["location"].to_str().unwrap();

    for path in [path, "/monitors", "/api/v1/overview", "/api/v1/regions"] {
        let first = app.get(path, &token).await.expect(200);
        let tag = first.headers["etag"].to_str().unwrap();
        for tag in [tag.to_owned(), format!("\"x\", W/{tag}"), "*".to_owned()] {
            let same = read(&app, path, &token, &tag).await.expect(304);
            assert_eq!(same.text, "");
            for name in ["etag", "cache-control", "vary"] {
                assert_eq!(same.headers[name], first.headers[name], "{path} {name}");
            }
        }
        assert_eq!(first.headers["cache-control"], "private, no-cache");
        read(&app, path, &token, "\"x\"").await.expect(200);
    }

    let list = app.get("/monitors", &token).await.headers["etag"].clone();
    app.call(Method::PATCH, path, &token, json!({ "interval": "30s" })).await.expect(200);
    read(&app, "/monitors", &token, list.to_str().unwrap()).await.expect(200);
    read(&app, path, &token, "\"1\"").await.expect(200);
    read(&app, path, "", "\"2\"").await.expect(401);
}

#[tokio::test]
async fn a_new_verdict_is_sent_though_the_revision_is_the_same() {
    let app = App::new().await;
    let (organisation, token) = app.organisation().await;
    let body = json!({ "name": "a", "target": "https://example.com/" });
    let made = app.post("/monitors", &token, body).await.expect(201);
    let path = made.headers["location"].to_str().unwrap();

    let mut tx = app.shared.store.begin().await.unwrap();
    let sql = "UPDATE monitor_states SET verdict = 'down', scope = 'global'
        WHERE organisation_id = $1";
    tx.execute(sql, params![organisation]).await.unwrap();
    tx.commit().await.unwrap();

    let down = read(&app, path, &token, "\"1\"").await.expect(200);
    assert_eq!(down.json()["state"]["verdict"], "down");
    let tag = down.headers["etag"].to_str().unwrap();
    read(&app, path, &token, tag).await.expect(304);

    let request = Request::patch(path)
        .header("authorization", format!("Bearer {token}"))
        .header("content-type", "application/json")
        .header("if-match", tag);
    let changed = app.send(request.body(Body::from(r#"{"interval":"30s"}"#)).unwrap()).await;
    assert_eq!(changed.expect(200).json()["revision"], 2);
}

#[tokio::test]
async fn a_revision_needs_no_quotes_and_what_is_none_says_what_to_send() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let body = json!({ "name": "a", "target": "https://example.com/" });
    let made = app.post("/monitors", &token, body).await.expect(201);
    let path = made.headers["location"].to_str().unwrap();
    let change = async |tag: &str, interval: &str| {
        let request = Request::patch(path)
            .header("authorization", format!("Bearer {token}"))
            .header("content-type", "application/json")
            .header("if-match", tag);
        let body = json!({ "interval": interval }).to_string();
        app.send(request.body(Body::from(body)).unwrap()).await
    };

    change("1", "30s").await.expect(200);
    change("W/\"2\"", "40s").await.expect(200);
    assert_eq!(change("1", "50s").await.expect(412).json()["detail"], "the present revision is 3");
    let problem = change("abc", "50s").await.expect(412).json();
    let detail = problem["detail"].as_str().unwrap();
    assert!(detail.contains("If-Match must be the ETag") && detail.contains("\"3\""), "{detail}");
}
