//! Tests for creating, reading, listing, updating and deleting monitors.

use axum::body::Body;
use http::{Method, Request};
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

async fn app_with_region(name: &str) -> (TestApp, String) {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    app.post("/api/v1/regions", &token, json!({ "name": name })).await.assert_status(201);
    (app, token)
}

fn monitor_body(name: &str) -> Value {
    json!({ "name": name, "target": "https://example.com/health" })
}

#[tokio::test]
async fn monitor_requires_only_name_and_target() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let response = app.post("/monitors", &token, monitor_body("checkout")).await.assert_status(201);
    let monitor = response.json();
    assert_eq!(monitor["interval"], "1m");
    assert_eq!(monitor["regions"], json!(["*"]));
    assert_eq!(monitor["revision"], 1);
    assert_eq!(monitor["state"], json!({ "verdict": "unknown", "scope": null }));
    assert_eq!(response.headers["etag"], "\"1\"");
    let id = monitor["id"].as_str().unwrap();
    assert_eq!(response.headers["location"], format!("/monitors/{id}"));
    let created_at = monitor["created_at"].as_str().unwrap();
    assert!(created_at.len() == 24 && created_at.ends_with('Z'), "{created_at}");

    let get_response = app.get(&format!("/api/v1/monitors/{id}"), &token).await.assert_status(200);
    assert_eq!(get_response.json(), monitor);
    assert_eq!(get_response.headers["etag"], "\"1\"");
    let duplicate_response =
        app.post("/monitors", &token, monitor_body("checkout")).await.assert_status(409);
    duplicate_response.assert_field_error("name");
}

#[tokio::test]
async fn patch_updates_given_fields_and_null_restores_defaults() {
    let (app, token) = app_with_region("eu-west").await;
    let monitor =
        app.post("/monitors", &token, monitor_body("checkout")).await.assert_status(201).json();
    let path = format!("/monitors/{}", monitor["id"].as_str().unwrap());
    let patch = json!({ "interval": "30s", "regions": ["eu-west"], "expect": { "body": "ok" } });
    let response = app.request(Method::PATCH, &path, &token, patch).await.assert_status(200);
    let updated_monitor = response.json();
    assert_eq!(updated_monitor["interval"], "30s");
    assert_eq!(updated_monitor["expect"]["body"], "ok");
    assert_eq!(updated_monitor["expect"]["status"], json!(["200-299"]));
    assert_eq!(
        (&updated_monitor["revision"], &response.headers["etag"]),
        (&json!(2), &"\"2\"".parse().unwrap())
    );

    let patch = json!({ "interval": null });
    let updated_monitor =
        app.request(Method::PATCH, &path, &token, patch.clone()).await.assert_status(200).json();
    assert_eq!(
        (&updated_monitor["interval"], &updated_monitor["revision"]),
        (&json!("1m"), &json!(3))
    );
    let unchanged_monitor =
        app.request(Method::PATCH, &path, &token, patch).await.assert_status(200).json();
    assert_eq!(unchanged_monitor["revision"], 3, "what changes nothing makes no revision");

    let patch = json!({ "timeout": "2h" });
    app.request(Method::PATCH, &path, &token, patch)
        .await
        .assert_status(422)
        .assert_field_error("timeout");
    let replaced_monitor = app
        .request(Method::PUT, &path, &token, monitor_body("other"))
        .await
        .assert_status(200)
        .json();
    assert_eq!(
        (&replaced_monitor["name"], &replaced_monitor["expect"]["body"]),
        (&json!("other"), &json!(null))
    );
    assert_eq!(replaced_monitor["regions"], json!(["eu-west"]));
}

#[tokio::test]
async fn mismatched_tls_key_and_invalid_assertions_are_rejected() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let generate_cert =
        || rcgen::generate_simple_self_signed(vec!["probe.test".to_owned()]).unwrap();
    let client_cert = generate_cert();
    let other_cert = generate_cert();
    let certificate = client_cert.cert.pem();
    let monitor_with = |overrides: Value| {
        let mut body = monitor_body("checkout");
        body.as_object_mut().unwrap().extend(overrides.as_object().unwrap().clone());
        body
    };
    let with_tls_key = |key: &rcgen::KeyPair| {
        monitor_with(json!({ "tls": { "certificate": certificate, "key": key.serialize_pem() } }))
    };

    let response = app
        .post("/monitors", &token, with_tls_key(&other_cert.signing_key))
        .await
        .assert_status(422);
    response.assert_field_error("tls.key");
    for assertion in ["response.status == \"200\"", "response.body > 5"] {
        let response =
            app.post("/monitors", &token, monitor_with(json!({ "assert": [assertion] }))).await;
        response.assert_status(422).assert_field_error("assert[0]");
    }

    let monitor = app
        .post("/monitors", &token, with_tls_key(&client_cert.signing_key))
        .await
        .assert_status(201)
        .json();
    // Replacing only the key also fails, because it doesn't match the stored certificate.
    let path = format!("/monitors/{}", monitor["id"].as_str().unwrap());
    let patch = json!({ "tls": { "key": other_cert.signing_key.serialize_pem() } });
    app.request(Method::PATCH, &path, &token, patch)
        .await
        .assert_status(422)
        .assert_field_error("tls.key");
    app.request(Method::PATCH, &path, &token, json!({ "interval": "30s" }))
        .await
        .assert_status(200);
}

#[tokio::test]
async fn stale_etag_is_rejected_without_changes() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let monitor =
        app.post("/monitors", &token, monitor_body("checkout")).await.assert_status(201).json();
    let path = format!("/monitors/{}", monitor["id"].as_str().unwrap());
    let send = async |method: Method, tag: &str, body: Value| {
        let request = Request::builder()
            .method(method)
            .uri(&path)
            .header("authorization", format!("Bearer {token}"))
            .header("content-type", "application/json")
            .header("if-match", tag);
        app.send(request.body(Body::from(body.to_string())).unwrap()).await
    };

    send(Method::PATCH, "\"1\"", json!({ "interval": "30s" })).await.assert_status(200);
    send(Method::PATCH, "\"1\"", json!({ "interval": "10s" })).await.assert_status(412);
    send(Method::DELETE, "\"1\"", Value::Null).await.assert_status(412);
    assert_eq!(app.get(&path, &token).await.json()["interval"], "30s");
    send(Method::DELETE, "W/\"2\"", Value::Null).await.assert_status(204);
    app.get(&path, &token).await.assert_status(404);
}

#[tokio::test]
async fn pagination_returns_each_monitor_once_in_order() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    for name in ["d", "b", "e", "a", "c"] {
        app.post("/monitors", &token, monitor_body(name)).await.assert_status(201);
    }

    let mut names = Vec::new();
    let mut path = "/api/v1/monitors?limit=2".to_owned();
    for _ in 0..5 {
        let response = app.get(&path, &token).await.assert_status(200);
        let page = response.json();
        for item in page["items"].as_array().unwrap() {
            names.push(item["name"].as_str().unwrap().to_owned());
        }
        let Some(cursor) = page["next_cursor"].as_str() else {
            assert!(!response.headers.contains_key("link"));
            break;
        };
        let link = response.headers["link"].to_str().unwrap();
        path = format!("/api/v1/monitors?limit=2&cursor={cursor}");
        assert_eq!(link, format!("<{path}>; rel=\"next\""));
    }
    assert_eq!(names, ["a", "b", "c", "d", "e"]);
}

#[tokio::test]
async fn concurrent_idempotent_requests_create_one_monitor() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let send = async |key: &str, body: Value| {
        let request = Request::post("/api/v1/monitors")
            .header("authorization", format!("Bearer {token}"))
            .header("content-type", "application/json")
            .header("idempotency-key", key);
        app.send(request.body(Body::from(body.to_string())).unwrap()).await
    };

    let responses =
        futures_util::future::join_all((0..4).map(|_| send("k1", monitor_body("one")))).await;
    let first_response = &responses[0];
    for response in &responses {
        assert_eq!((response.status.as_u16(), &response.text), (201, &first_response.text));
        assert_eq!(response.headers["location"], first_response.headers["location"]);
    }
    let replayed_responses =
        responses.iter().filter(|response| response.headers.contains_key("idempotent-replayed"));
    assert_eq!(replayed_responses.count(), 3);
    send("k1", monitor_body("two")).await.assert_status(422).assert_field_error("Idempotency-Key");
    send(&"k".repeat(256), monitor_body("two"))
        .await
        .assert_status(422)
        .assert_field_error("Idempotency-Key");

    // A rejected request doesn't consume its idempotency key.
    send("k2", monitor_body("one")).await.assert_status(409);
    send("k2", monitor_body("two")).await.assert_status(201);
    let list = app.get("/monitors", &token).await.assert_status(200).json();
    assert_eq!(list["items"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn monitor_with_dependents_is_not_deleted() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (_, token) = app.create_organisation().await;
        let parent =
            app.post("/monitors", &token, monitor_body("gateway")).await.assert_status(201).json();
        let parent = format!("/monitors/{}", parent["id"].as_str().unwrap());
        let mut body = monitor_body("shop");
        body["depends_on"] = json!(["gateway"]);
        // A label value that happens to match the parent's name must not count as a dependency.
        let mut unrelated_monitor = monitor_body("other");
        unrelated_monitor["labels"] = json!({ "team": "gateway" });
        app.post("/monitors", &token, unrelated_monitor).await.assert_status(201);
        let child = app.post("/monitors", &token, body).await.assert_status(201).json();
        let child = format!("/monitors/{}", child["id"].as_str().unwrap());

        let call = async |method: Method, path: &str, body: Value| {
            app.request(method, path, &token, body).await
        };
        let response = call(Method::DELETE, &parent, Value::Null).await.assert_status(409);
        assert!(response.text.contains("depends_on") && response.text.contains("shop"));
        assert!(!response.text.contains("other,"), "{}", response.text);

        // The parent can still be edited, and can be deleted once its dependent is gone.
        call(Method::PATCH, &parent, json!({ "interval": "30s" })).await.assert_status(200);
        call(Method::DELETE, &child, Value::Null).await.assert_status(204);
        call(Method::DELETE, &parent, Value::Null).await.assert_status(204);
    })
    .await;
}
