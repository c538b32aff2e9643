//! Tests that references to a channel are updated when it is renamed.

use http::Method;
use hyperverge_test_fixtures::editor::{Editor, id};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};
use uuid::Uuid;

const HOOK: &str = "https://example.com/hook";

#[tokio::test]
async fn rename_changes_monitors_routes_escalations_and_objectives() {
    on_both(async |store| {
        let editor = Editor::new(store).await;
        let hook = |name| json!({ "name": name, "kind": "webhook", "config": { "url": HOOK } });
        let channel = editor.create("channels", hook("old")).await;
        editor.create("channels", hook("other")).await;
        let monitor = editor.monitor("shop", json!({ "notify": ["old", "other"] })).await;
        let unrelated = editor.monitor("old", json!({ "labels": { "team": "old" } })).await;
        let route = json!({ "name": "all", "channels": ["old"] });
        let route = editor.create("routes", route).await;
        let late = json!({ "name": "late", "channels": ["other"],
            "escalate": [{ "after": "10m", "channels": ["old"] }] });
        let late = editor.create("routes", late).await;
        let slo = json!({ "name": "slo", "monitors": ["old"], "target": 99.9, "notify": ["old"] });
        let slo = editor.create("objectives", slo).await;

        let taken = json!({ "name": "other" });
        let refused = editor.app.call(Method::PATCH, &channel, &editor.token, taken).await;
        refused.expect(409).names("name");
        editor.rename(&channel, "new").await;
        assert_eq!(editor.get(&monitor).await["notify"], json!(["new", "other"]));
        assert_eq!(editor.get(&route).await["channels"], json!(["new"]));
        assert_eq!(editor.get(&late).await["escalate"][0]["channels"], json!(["new"]));
        let shown = editor.get(&slo).await;
        assert_eq!((&shown["notify"], &shown["monitors"]), (&json!(["new"]), &json!(["old"])));
        assert_eq!(editor.get(&unrelated).await["revision"], 1);
        for path in [&monitor, &route, &late, &slo] {
            assert_eq!(editor.get(path).await["revision"], 2, "{path}");
            let log = editor.get(&format!("/api/v1/audit-log?subject={}", id::<Uuid>(path))).await;
            assert_eq!(log["items"][0]["action"], "changed", "{path}: {log}");
        }
    })
    .await;
}

#[tokio::test]
async fn files_rename_a_channel_in_use_and_apply_again() {
    on_both(async |store| {
        let editor = Editor::new(store).await;
        let files = |name: &str| -> Value {
            json!([
                { "kind": "Channel", "name": name, "renamed_from": "old", "type": "webhook", "config": { "url": HOOK } },
                { "kind": "Route", "name": "all", "channels": [name] },
                { "kind": "Monitor", "name": "shop", "target": HOOK, "notify": [name] },
            ])
        };
        editor.apply(files("old")).await;
        let by_hand = editor.monitor("by-hand", json!({ "notify": ["old"] })).await;
        let channel = async || editor.get("/api/v1/channels").await["items"][0]["id"].clone();
        let before = channel().await;

        editor.apply(files("new")).await;
        assert_eq!(channel().await, before);
        assert_eq!(editor.get(&by_hand).await["notify"], json!(["new"]));
        assert_eq!(editor.get("/api/v1/routes").await["items"][0]["source"], "git");
        assert_eq!(editor.apply(files("new")).await, json!([]));
    })
    .await;
}
