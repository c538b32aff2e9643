//! Tests for listing the resources that reference a monitor, and for how they behave once it is
//! deleted.

use hyperverge_test_fixtures::editor::{Editor, id, page};
use hyperverge_test_fixtures::seed::opened;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;
use uuid::Uuid;

#[tokio::test]
async fn references_endpoint_lists_all_referencing_resources() {
    on_both(async |store| {
        let editor = Editor::new(store).await;
        let monitor = editor.monitor("shop", json!({})).await;
        let page = editor.create("status-pages", page(&["shop"])).await;
        let window = editor.window(json!({ "monitors": ["shop"] })).await;
        let silence = editor.silence(&["shop"]).await;
        let child = editor.monitor("cart", json!({ "depends_on": ["shop"] })).await;
        editor.window(json!({ "labels": { "team": "shop" } })).await;
        editor.delete(&editor.silence(&["shop"]).await).await;

        let expected = json!({ "truncated": false, "items": [
            { "kind": "status-page", "id": id::<Uuid>(&page), "name": "store" },
            { "kind": "maintenance-window", "id": id::<Uuid>(&window), "name": "work" },
            { "kind": "silence", "id": id::<Uuid>(&silence), "name": "known" },
            { "kind": "monitor", "id": id::<Uuid>(&child), "name": "cart" },
        ] });
        assert_eq!(editor.get(&format!("{monitor}/references")).await, expected);
    })
    .await;
}

#[tokio::test]
async fn status_page_flags_deleted_monitor_until_recreated() {
    on_both(async |store| {
        let editor = Editor::new(store).await;
        let (_, monitor) = opened(&editor.app, editor.organisation, "shop").await;
        let page = editor.create("status-pages", page(&["shop"])).await;
        assert_eq!(editor.get("/status/store.json").await["headline"], "Shop is disrupted");
        let before_delete = editor.app.get(&page, &editor.token).await;

        editor.delete(&format!("/api/v1/monitors/{monitor}")).await;
        let status = editor.get("/status/store.json").await;
        assert_eq!(status["headline"], "There is no data for Shop");
        assert_eq!(status["state"], "unknown");
        let uptime = status["groups"][0]["parts"][0]["uptime"].as_f64();
        assert!(uptime.is_some_and(|ratio| ratio < 1.0), "its outage stays: {status}");
        let after_delete = editor.app.get(&page, &editor.token).await;
        assert_eq!(after_delete.json()["unknown_monitors"], json!(["shop"]));
        assert_ne!(after_delete.headers["etag"], before_delete.headers["etag"]);
        let retitled = editor.patch(&page, json!({ "title": "Another title" })).await;
        assert_eq!(retitled["unknown_monitors"], json!(["shop"]));
        let after_delete = editor.app.get(&page, &editor.token).await;

        editor.monitor("shop", json!({ "enabled": false })).await;
        assert_eq!(editor.patch(&page, after_delete.json()).await["unknown_monitors"], json!([]));
        assert_eq!(editor.get("/status/store.json").await["state"], "unknown", "it is paused");
    })
    .await;
}

#[tokio::test]
async fn prune_warns_only_about_remaining_references() {
    on_both(async |store| {
        let editor = Editor::new(store).await;
        let monitor =
            |name| json!({ "kind": "Monitor", "name": name, "target": "https://example.com/" });
        let mut page = page(&["shop"]);
        page["kind"] = json!("StatusPage");
        editor.apply(json!([monitor("shop"), monitor("kept"), page])).await;
        editor.silence(&["shop"]).await;
        let items = editor.apply(json!([monitor("kept")])).await;
        assert_eq!((&items[0]["name"], &items[1]["name"]), (&json!("store"), &json!("shop")));
        assert_eq!(items[1]["warnings"], json!(["the silence \"known\" still names this monitor"]));
    })
    .await;
}
