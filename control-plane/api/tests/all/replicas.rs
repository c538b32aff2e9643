//! Tests that the database resolves races between concurrent requests, whether they reach the same
//! replica or different ones. Runs on both SQLite and PostgreSQL.

use axum::body::Body;
use futures_util::future::join_all;
use http::Request;
use hyperverge_control_core::people::Role;
use hyperverge_control_store::Store;
use hyperverge_test_fixtures::app::{PASSWORD, TestApp};
use hyperverge_test_fixtures::seed::{insert_enrolled_agent, insert_open_incident};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

/// Creates two replicas that share a database.
fn replicas(store: &Store) -> [TestApp; 2] {
    let first = TestApp::with_store(store.clone());
    let second = TestApp::replica_of(&first);
    [first, second]
}

async fn register_owner_concurrently(apps: &[TestApp; 2]) -> String {
    let registrations = (0..6).map(|n| {
        let body = json!({ "email": format!("u{n}@example.com"), "password": PASSWORD });
        let app = &apps[n % 2];
        async move { (n, app.post("/auth/register", "", body).await.status.as_u16()) }
    });
    let responses = join_all(registrations).await;
    let successful_responses: Vec<_> =
        responses.iter().filter(|(_, status)| *status == 201).collect();
    assert_eq!(successful_responses.len(), 1, "{responses:?}");
    let tokens = apps[0].login(&format!("u{}@example.com", successful_responses[0].0)).await;
    tokens["access_token"].as_str().unwrap().to_owned()
}

async fn send_with_header(
    app: &TestApp,
    token: &str,
    method: &str,
    path: &str,
    header: (&str, &str),
    body: Value,
) -> (u16, String) {
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header("authorization", format!("Bearer {token}"))
        .header("content-type", "application/json")
        .header(header.0, header.1);
    let response = app.send(request.body(Body::from(body.to_string())).unwrap()).await;
    (response.status.as_u16(), response.text)
}

#[tokio::test]
async fn concurrent_writes_across_replicas_stay_consistent() {
    on_both_databases(async |store| {
        let apps = replicas(&store);
        let token = register_owner_concurrently(&apps).await;
        let token = token.as_str();
        let apps = &apps;

        let monitor = json!({ "name": "one", "target": "https://example.com/" });
        let key = ("idempotency-key", "k");
        let create_responses = join_all((0..6).map(|n| {
            send_with_header(&apps[n % 2], token, "POST", "/monitors", key, monitor.clone())
        }))
        .await;
        assert!(
            create_responses
                .iter()
                .all(|response| response == &create_responses[0] && response.0 == 201),
            "{create_responses:?}"
        );

        let id = serde_json::from_str::<Value>(&create_responses[0].1).unwrap()["id"].clone();
        let path = format!("/monitors/{}", id.as_str().unwrap());
        let if_match = ("if-match", "\"1\"");
        let patch_responses = join_all((0..6).map(|n| {
            let patch = json!({ "interval": format!("{}s", 30 + n) });
            send_with_header(&apps[n % 2], token, "PATCH", &path, if_match, patch)
        }))
        .await;
        let count_with_status =
            |status: u16| patch_responses.iter().filter(|response| response.0 == status).count();
        assert_eq!((count_with_status(200), count_with_status(412)), (1, 5), "{patch_responses:?}");

        let body = json!({ "region": "eu-west" });
        let tokens = join_all(
            (0..4).map(|n| apps[n % 2].post("/api/v1/enrollment-tokens", token, body.clone())),
        )
        .await;
        assert!(tokens.iter().all(|response| response.status == 201), "{tokens:?}");
        let regions = apps[1].get("/api/v1/regions", token).await.assert_status(200).json();
        assert_eq!(regions["items"].as_array().unwrap().len(), 1);

        // Signing out on one replica also invalidates the session on the other.
        apps[0].post("/auth/logout", token, Value::Null).await.assert_status(204);
        apps[1].get("/monitors", token).await.assert_status(401);
    })
    .await;
}

#[tokio::test]
async fn read_endpoints_work_on_both_databases() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (organisation, token) = app.create_organisation().await;
        let (incident, monitor) = insert_open_incident(&app, organisation, "checkout").await;
        let agent = insert_enrolled_agent(&app, organisation, "eu-west").await;
        for path in [
            "monitors".to_owned(),
            "overview".to_owned(),
            "regions".to_owned(),
            "agents".to_owned(),
            "enrollment-tokens".to_owned(),
            "incidents?state=open".to_owned(),
            format!("incidents?monitor={monitor}"),
            format!("incidents/{incident}"),
            format!("incidents/{incident}/timeline"),
            format!("incidents/{incident}/comments"),
            format!("incidents/{incident}/post-mortem"),
            "routes".to_owned(),
            "silences".to_owned(),
            "maintenance-windows".to_owned(),
            format!("monitors/{monitor}"),
            format!("monitors/{monitor}/regions"),
            format!("monitors/{monitor}/results?region=eu-west"),
            format!("agents/{agent}"),
        ] {
            app.get(&format!("/api/v1/{path}"), &token).await.assert_status(200);
        }
        let path = format!("/api/v1/incidents/{incident}/acknowledge");
        app.post(&path, &token, Value::Null).await.assert_status(200);
        let path = format!("/monitors/{monitor}");
        app.request(http::Method::DELETE, &path, &token, Value::Null).await.assert_status(204);
    })
    .await;
}

/// Whichever request wins the race, no route or monitor may be left referencing a deleted channel.
#[tokio::test]
async fn concurrent_channel_delete_leaves_no_dangling_references() {
    on_both_databases(async |store| {
        let apps = replicas(&store);
        let token = register_owner_concurrently(&apps).await;
        let token = token.as_str();
        let apps = &apps;
        for round in 0..6 {
            let name = format!("c{round}");
            let channel = json!({ "name": name, "kind": "webhook",
                "config": { "url": "https://example.com/" } });
            let created =
                apps[0].post("/api/v1/channels", token, channel).await.assert_status(201).json();
            let channel = format!("/api/v1/channels/{}", created["id"].as_str().unwrap());
            let route = json!({ "name": name, "channels": [name] });
            let monitor =
                json!({ "name": name, "target": "https://example.com/", "notify": [name] });

            let (delete_response, route_response, monitor_response) = futures_util::join!(
                apps[0].request(http::Method::DELETE, &channel, token, Value::Null),
                apps[1].post("/api/v1/routes", token, route),
                apps[1].post("/monitors", token, monitor),
            );
            let is_referenced = route_response.status == 201 || monitor_response.status == 201;
            assert_eq!(
                delete_response.status,
                if is_referenced { 409 } else { 204 },
                "{route_response:?} {monitor_response:?}"
            );
        }
    })
    .await;
}

#[tokio::test]
async fn concurrent_acknowledgements_and_comments_keep_timeline_consistent() {
    on_both_databases(async |store| {
        let apps = replicas(&store);
        let (organisation, token) = apps[0].create_organisation().await;
        let other_token = apps[0].create_member_token(organisation, Role::Editor).await;
        let (incident, _) = insert_open_incident(&apps[0], organisation, "checkout").await;
        let path = format!("/api/v1/incidents/{incident}");
        let acknowledge_path = format!("{path}/acknowledge");
        let comments_path = format!("{path}/comments");

        let ack_requests = join_all((0..6).map(|n| {
            let token = if n % 3 == 0 { &token } else { &other_token };
            apps[n % 2].post(&acknowledge_path, token, Value::Null)
        }));
        let comment_requests =
            join_all((0..6).map(|n| {
                apps[n % 2].post(&comments_path, &token, json!({ "text": format!("{n}") }))
            }));
        let (ack_responses, comment_responses) =
            futures_util::join!(ack_requests, comment_requests);

        assert!(
            comment_responses.iter().all(|response| response.status == 201),
            "{comment_responses:?}"
        );
        let acknowledged_by = ack_responses[0].json()["acknowledged_by"].clone();
        assert!(acknowledged_by["id"].is_string());
        for response in ack_responses {
            assert_eq!(response.assert_status(200).json()["acknowledged_by"], acknowledged_by);
        }

        let timeline =
            apps[1].get(&format!("{path}/timeline"), &token).await.assert_status(200).json();
        let numbers: Vec<i64> = timeline["items"]
            .as_array()
            .unwrap()
            .iter()
            .map(|event| event["number"].as_i64().unwrap())
            .collect();
        assert_eq!(numbers, (1..=8).collect::<Vec<_>>(), "one opening, one handler, six comments");
    })
    .await;
}
