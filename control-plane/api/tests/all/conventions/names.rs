//! Tests for names that can't be used in a path, and for maintenance windows that share a name.

use super::client::{Client, item_path, with, without};
use super::table::{channel_body, monitor_body, window_body};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

const WINDOWS: &str = "/maintenance-windows";

fn warns_with_id(resource: &Value) -> bool {
    resource["warnings"].to_string().contains(resource["id"].as_str().unwrap())
}

fn deploy_window(team: &str) -> Value {
    with(&window_body("deploy"), &json!({ "matchers": { "labels": { "team": team } } }))
}

/// Applies one window, and returns the path of the stored window.
async fn apply_window(client: &Client, window: &Value, options: Value) -> String {
    let file = with(window, &json!({ "kind": "MaintenanceWindow" }));
    let body = with(&json!({ "resources": [file], "return_resources": true }), &options);
    let result = client.post("/apply", &body).expect(200).await.json();
    assert_eq!(result["applied"], true, "{result}");
    item_path(WINDOWS, &result["resources"][0]["resource"])
}

#[tokio::test]
async fn unreachable_name_is_accepted_with_warning() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        client.create(WINDOWS, &window_body("deploy")).await;
        for (collection, body) in [
            ("/channels", channel_body("coverage")),
            ("/monitors", monitor_body("01900000-0000-7000-8000-000000000000")),
            (WINDOWS, window_body(".")),
            (WINDOWS, window_body("..")),
            (WINDOWS, window_body("deploy")),
        ] {
            let created = client.post(collection, &body).expect(201).await.json();
            assert!(warns_with_id(&created), "{created}");

            let path = item_path(collection, &created);
            let renamed = client.patch(&path, &json!({ "name": "plain" })).expect(200).await.json();
            assert!(!warns_with_id(&renamed), "{renamed}");
            let restored = client.put(&path, &body).expect(200).await.json();
            assert!(warns_with_id(&restored), "{restored}");
        }
    })
    .await;
}

#[tokio::test]
async fn fixed_paths_keep_working_beside_colliding_names() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let channel = client.create("/channels", &channel_body("coverage")).await;
        assert_eq!(client.read("/channels/coverage").await["id"], Value::Null);
        client.delete("/channels/coverage").expect(204).await;
        client.get(&channel).expect(404).await;

        client.create("/channels", &channel_body("preview")).await;
        let preview = json!({ "kind": "email", "config": { "to": ["ops@acme.test"] } });
        client.post("/channels/preview", &preview).expect(200).await;

        client.create("/routes", &json!({ "name": "test", "channels": ["preview"] })).await;
        client.post("/routes/test", &json!({})).expect(200).await;

        let page = json!({ "name": "preview", "title": "Acme" });
        client.create("/status-pages", &page).await;
        client.post("/status-pages/preview", &page).expect(200).await;
    })
    .await;
}

#[tokio::test]
async fn apply_leaves_other_windows_with_same_name_alone() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let options = || json!({ "source": "payments", "prune": true });
        let mut window = deploy_window("payments");
        let later_end = json!({ "ends_at": "2998-12-02T00:00:00Z" });

        let older = client.create(WINDOWS, &deploy_window("search")).await;
        let own = apply_window(&client, &window, options()).await;
        let foreign =
            apply_window(&client, &deploy_window("ads"), json!({ "source": "ads" })).await;
        let same_monitors = client.create(WINDOWS, &with(&window, &later_end)).await;
        assert_eq!(apply_window(&client, &window, options()).await, own);

        window["matchers"]["labels"]["tier"] = json!("1");
        let replacement = apply_window(&client, &window, options()).await;
        assert_eq!(client.read(&own).await["state"], "expired");
        apply_window(&client, &window_body("unrelated"), options()).await;
        assert_eq!(client.read(&replacement).await["state"], "expired");

        for path in [older, foreign, same_monitors] {
            let untouched = client.read(&path).await;
            assert_eq!(untouched["state"], "pending", "{untouched}");
            assert_eq!(untouched["revision"], 1, "{untouched}");
            assert_ne!(untouched["source"], "payments", "{untouched}");
        }
    })
    .await;
}

#[tokio::test]
async fn explicit_take_over_replaces_window_for_other_monitors() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let old = apply_window(&client, &deploy_window("ads"), json!({ "source": "ads" })).await;
        let options = json!({ "source": "payments", "take_over": true });
        let new = apply_window(&client, &deploy_window("payments"), options).await;
        assert_eq!(client.read(&old).await["state"], "expired");
        assert_eq!(client.read(&new).await["source"], "payments");
    })
    .await;
}

#[tokio::test]
async fn ambiguous_window_name_is_rejected_until_one_window_ends() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let ads = client.create(WINDOWS, &deploy_window("ads")).await;
        let payments = client.create(WINDOWS, &deploy_window("payments")).await;
        let by_name = "/maintenance-windows/deploy";
        client.get(by_name).expect(409).await;
        client.delete(by_name).expect(409).await;

        assert!(client.delete(&payments).send().await.status.is_success());
        assert_eq!(client.read(by_name).await, client.read(&ads).await);
    })
    .await;
}

#[tokio::test]
async fn name_follows_window_that_put_replaces() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let old = client.create(WINDOWS, &deploy_window("ads")).await;
        client.patch(&old, &deploy_window("payments")).expect(422).await;

        let new = client.put(&old, &deploy_window("payments")).expect(200).await.json();
        assert_eq!(client.read(&old).await["state"], "expired");
        let stored = without(&new, &["warnings", "matched_monitors"]);
        assert_eq!(client.read("/maintenance-windows/deploy").await, stored);

        let stale_write = client.put("/maintenance-windows/deploy", &deploy_window("search"));
        stale_write.header("if-match", "\"1\"").expect(412).await;
    })
    .await;
}

#[tokio::test]
async fn apply_matches_own_windows_in_any_order_and_shows_old_values() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        let apply = async |teams: &[&str]| {
            let file =
                |team: &&str| with(&deploy_window(team), &json!({ "kind": "MaintenanceWindow" }));
            let resources: Vec<_> = teams.iter().map(file).collect();
            let body = json!({ "source": "git", "strict": true, "resources": resources });
            client.post("/apply", &body).expect(200).await.json()
        };
        apply(&["ads"]).await;
        assert_eq!(apply(&["search", "ads"]).await["unchanged"], 1);
        assert_eq!(apply(&["ads", "search"]).await["unchanged"], 2);

        let changes = apply(&["payments", "ads"]).await["items"][0]["changes"].take();
        assert_eq!(changes, json!({ "matchers.labels.team": ["search", "payments"] }));
    })
    .await;
}
