//! Tests for `Idempotency-Key` on actions, and for concurrent and failed requests.

use super::client::{Client, Request, header, unique_name};
use super::table::{channel_body, create_dependencies, window_body};
use futures_util::future::join_all;
use hyperverge_control_core::people::Role;
use hyperverge_test_fixtures::seed::{backdate_monitors, insert_open_incident};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

const KEY: &str = "idempotency-key";
const REPLAYED: &str = "idempotent-replayed";

async fn create_status_post(client: &Client) -> String {
    create_dependencies(client).await;
    let post = json!({ "page": "primary", "kind": "incident", "title": "Slow checkout" });
    client.create("/status-posts", &post).await
}

/// Returns a request for each action, after creating the resources that the actions need.
async fn action_requests(client: &Client) -> Vec<Request<'_>> {
    let post = create_status_post(client).await;
    let (incident, _) = insert_open_incident(&client.app, client.organisation, "api").await;
    let webhook =
        json!({ "name": "hook", "kind": "webhook", "config": { "url": "https://a.test/" } });
    client.create("/channels", &webhook).await;
    let job = json!({ "name": "backup", "kind": "heartbeat", "target": "db", "interval": "1h" });
    client.create("/monitors", &job).await;
    backdate_monitors(&client.app).await;
    client.create("/report-schedules", &json!({ "name": "sla", "to": ["ops@acme.test"] })).await;
    let mut window = window_body("deploy");
    client.create("/maintenance-windows", &window).await;
    window["matchers"]["labels"]["team"] = json!("search");

    let file = json!({ "kind": "Monitor", "name": "blog", "target": "https://blog.test/" });
    vec![
        client.post("/people", &json!({ "email": "new@acme.test", "role": "viewer" })),
        client
            .post(&format!("{post}/updates"), &json!({ "state": "found", "text": "A bad index" })),
        client.post("/channels/hook/rotate-secret", &Value::Null),
        client.post("/monitors/backup/heartbeat/rotate-key", &Value::Null),
        client.post("/report-schedules/sla/send", &Value::Null),
        client.post("/maintenance-windows/deploy/replace", &window),
        client.post(&format!("/incidents/{incident}/comments"), &json!({ "text": "On it" })),
        client.post("/apply", &json!({ "source": "git", "resources": [file] })),
        client.post("/sources/rename", &json!({ "from": "git", "to": "ci" })),
    ]
}

#[tokio::test]
async fn retried_action_runs_once() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        for request in action_requests(&client).await {
            let request = request.header(KEY, &unique_name());
            let first = request.send().await;
            assert!(first.status.is_success(), "{first:?}");
            assert!(!first.headers.contains_key(REPLAYED), "{first:?}");
            let audit_entry = client.latest_audit_entry().await;

            let replay = request.expect(first.status.as_u16()).await;
            assert_eq!(header(&replay, REPLAYED), "true");
            assert_eq!(replay.text, first.text);
            assert_eq!(client.latest_audit_entry().await, audit_entry);
        }
    })
    .await;
}

#[tokio::test]
async fn concurrent_retries_on_two_replicas_run_once() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let replica = client.replica();
        let post = create_status_post(&client).await;
        let update = json!({ "state": "found", "text": "A bad index" });

        for (path, body, status) in [
            (format!("{post}/updates"), update, 200),
            ("/maintenance-windows".to_owned(), window_body("deploy"), 201),
        ] {
            let requests =
                [&client, &replica].map(|client| client.post(&path, &body).header(KEY, &path));
            let retries = requests.iter().cycle().take(8);
            let responses = join_all(retries.map(|request| request.expect(status))).await;

            let replays =
                responses.iter().filter(|response| response.headers.contains_key(REPLAYED));
            assert_eq!(replays.count(), 7, "{responses:?}");
            assert!(responses.iter().all(|response| response.text == responses[0].text));
        }
        assert_eq!(client.read(&post).await["updates"].as_array().unwrap().len(), 1);
        assert_eq!(client.list("/maintenance-windows", "name").await, ["deploy"]);
    })
    .await;
}

#[tokio::test]
async fn failed_request_frees_its_key() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let route = json!({ "kind": "Route", "name": "all", "channels": ["ops"] });
        let body = json!({ "source": "git", "strict": true, "resources": [route] });
        let apply = client.post("/apply", &body).header(KEY, "same-body");
        apply.expect(422).await;

        client.post("/channels", &json!({})).header(KEY, "corrected-body").expect(422).await;
        client
            .post("/channels", &channel_body("ops"))
            .header(KEY, "corrected-body")
            .expect(201)
            .await;

        assert!(!apply.expect(200).await.headers.contains_key(REPLAYED));
        assert_eq!(client.list("/routes", "name").await, ["all"]);
    })
    .await;
}

#[tokio::test]
async fn key_cannot_be_reused_for_another_path() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        create_dependencies(&client).await;
        backdate_monitors(&client.app).await;
        for (name, status) in [("first", 200), ("second", 422)] {
            let schedule = json!({ "name": name, "to": ["ops@acme.test"] });
            let path = client.create("/report-schedules", &schedule).await;
            client
                .post(&format!("{path}/send"), &Value::Null)
                .header(KEY, "key")
                .expect(status)
                .await;
        }
    })
    .await;
}

#[tokio::test]
async fn stored_response_is_not_replayed_to_lower_role_or_other_organisation() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let body = json!({ "name": "deploy", "role": "admin" });
        let request = client.post("/api-tokens", &body).header(KEY, "token");
        let created = request.expect(201).await.json();

        let editor = client.app.create_member_token(client.organisation, Role::Editor).await;
        let response = request.clone().token(&editor).send().await;
        assert!(response.status.is_client_error(), "{response:?}");
        let (_, other_owner) = client.app.create_organisation().await;
        assert_ne!(request.token(&other_owner).expect(201).await.json()["id"], created["id"]);

        let (admin_id, email) = client.app.create_user(client.organisation, Role::Admin).await;
        let sign_in =
            async || client.app.login(&email).await["access_token"].as_str().unwrap().to_owned();
        let request =
            client.post("/enrollment-tokens", &json!({ "region": "eu" })).header(KEY, "demoted");
        request.clone().token(&sign_in().await).expect(201).await;
        client
            .patch(&format!("/people/{admin_id}"), &json!({ "role": "editor" }))
            .expect(204)
            .await;
        let response = request.token(&sign_in().await).send().await;
        assert!(response.status.is_client_error(), "{response:?}");
    })
    .await;
}
