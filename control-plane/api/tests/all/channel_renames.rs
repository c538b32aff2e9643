//! Tests that references to a channel are updated when it is renamed.

use http::Method;
use hyperverge_test_fixtures::editor::{EditorClient, id_from_path};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};
use uuid::Uuid;

const WEBHOOK_URL: &str = "https://example.com/hook";

#[tokio::test]
async fn channel_rename_updates_monitors_routes_and_slos() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let webhook_body =
            |name| json!({ "name": name, "kind": "webhook", "config": { "url": WEBHOOK_URL } });
        let channel = editor.create("channels", webhook_body("old")).await;
        editor.create("channels", webhook_body("other")).await;
        let monitor = editor.create_monitor("shop", json!({ "notify": ["old", "other"] })).await;
        let unrelated_monitor =
            editor.create_monitor("old", json!({ "labels": { "team": "old" } })).await;
        let route = json!({ "name": "all", "channels": ["old"] });
        let route = editor.create("routes", route).await;
        let escalating_route = json!({ "name": "late", "channels": ["other"],
            "escalate": [{ "after": "10m", "channels": ["old"] }] });
        let escalating_route = editor.create("routes", escalating_route).await;
        let slo = json!({ "name": "slo", "monitors": ["old"], "target": 99.9, "notify": ["old"] });
        let slo = editor.create("objectives", slo).await;

        let duplicate_name = json!({ "name": "other" });
        let response =
            editor.app.request(Method::PATCH, &channel, &editor.token, duplicate_name).await;
        response.assert_status(409).assert_field_error("name");
        editor.rename(&channel, "new").await;
        assert_eq!(editor.get(&monitor).await["notify"], json!(["new", "other"]));
        assert_eq!(editor.get(&route).await["channels"], json!(["new"]));
        assert_eq!(editor.get(&escalating_route).await["escalate"][0]["channels"], json!(["new"]));
        let updated_slo = editor.get(&slo).await;
        assert_eq!(
            (&updated_slo["notify"], &updated_slo["monitors"]),
            (&json!(["new"]), &json!(["old"]))
        );
        assert_eq!(editor.get(&unrelated_monitor).await["revision"], 1);
        for path in [&monitor, &route, &escalating_route, &slo] {
            assert_eq!(editor.get(path).await["revision"], 2, "{path}");
            let log = editor
                .get(&format!("/api/v1/audit-log?subject={}", id_from_path::<Uuid>(path)))
                .await;
            assert_eq!(log["items"][0]["action"], "changed", "{path}: {log}");
        }
    })
    .await;
}

#[tokio::test]
async fn apply_renames_referenced_channel_idempotently() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let resources = |name: &str| -> Value {
            json!([
                { "kind": "Channel", "name": name, "renamed_from": "old", "type": "webhook", "config": { "url": WEBHOOK_URL } },
                { "kind": "Route", "name": "all", "channels": [name] },
                { "kind": "Monitor", "name": "shop", "target": WEBHOOK_URL, "notify": [name] },
            ])
        };
        editor.apply(resources("old")).await;
        let manual_monitor = editor.create_monitor("by-hand", json!({ "notify": ["old"] })).await;
        let get_channel_id = async || editor.get("/api/v1/channels").await["items"][0]["id"].clone();
        let original_id = get_channel_id().await;

        editor.apply(resources("new")).await;
        assert_eq!(get_channel_id().await, original_id);
        assert_eq!(editor.get(&manual_monitor).await["notify"], json!(["new"]));
        assert_eq!(editor.get("/api/v1/routes").await["items"][0]["source"], "git");
        assert_eq!(editor.apply(resources("new")).await, json!([]));
    })
    .await;
}
