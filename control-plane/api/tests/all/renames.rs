//! Tests that references to a monitor are updated when it is renamed.

use http::Method;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_store::{monitors, params};
use hyperverge_test_fixtures::editor::{
    EditorClient, HOUR, id_from_path, status_page_json, timestamp_json,
};
use hyperverge_test_fixtures::seed::insert_open_incident;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};
use uuid::Uuid;

async fn matched_monitors(editor: &EditorClient, suppression_path: &str) -> Value {
    editor.get(suppression_path).await["matchers"]["monitors"].clone()
}

#[tokio::test]
async fn monitor_rename_updates_pages_suppressions_and_dependents() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let monitor = editor.create_monitor("old", json!({})).await;
        let http = json!({ "auth": { "bearer": "a-secret-token" } });
        let child =
            editor.create_monitor("child", json!({ "depends_on": ["old"], "http": http })).await;
        let unrelated =
            editor.create_monitor("other", json!({ "labels": { "team": "old" } })).await;
        let page = editor.create("status-pages", status_page_json(&["old", "other"])).await;
        let window =
            editor.create_maintenance_window(json!({ "monitors": ["old", "other"] })).await;
        let silence = editor.create_silence(&["old", "new", "later"]).await;
        let expired_silence = editor.create_silence(&["old"]).await;
        editor.delete(&expired_silence).await;
        let (other_organisation, token) = editor.app.create_organisation().await;
        let app = hyperverge_test_fixtures::app::TestApp::replica_of(&editor.app);
        let other_editor = EditorClient { app, organisation: other_organisation, token };
        let other_silence = other_editor.create_silence(&["old"]).await;

        editor.rename(&monitor, "new").await;
        let updated_page = editor.get(&page).await;
        assert_eq!(updated_page["groups"][0]["parts"][0]["monitors"], json!(["new", "other"]));
        assert_eq!(matched_monitors(&editor, &window).await, json!(["new", "other"]));
        assert_eq!(matched_monitors(&editor, &silence).await, json!(["new", "later"]));
        assert_eq!(matched_monitors(&editor, &expired_silence).await, json!(["old"]));
        assert_eq!(matched_monitors(&other_editor, &other_silence).await, json!(["old"]));
        assert_eq!(editor.get(&child).await["depends_on"], json!(["new"]));
        assert_eq!(editor.get(&unrelated).await["revision"], 1);
        for path in [&page, &window, &silence, &child] {
            assert_eq!(editor.get(path).await["revision"], 2, "{path}");
            let log = editor
                .get(&format!("/api/v1/audit-log?subject={}", id_from_path::<Uuid>(path)))
                .await;
            assert_eq!(log["items"][0]["action"], "changed", "{path}: {log}");
        }

        let shared = &editor.app.shared;
        let mut tx = shared.store.read().await.unwrap();
        let child = monitors::get(&mut tx, editor.organisation, id_from_path(&child))
            .await
            .unwrap()
            .unwrap();
        let decrypted_spec = json!(child.decrypt_spec(&shared.keys, editor.organisation).unwrap());
        assert_eq!(decrypted_spec["http"]["auth"], http["auth"]);
    })
    .await;
}

#[tokio::test]
async fn references_follow_monitors_that_swap_names() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let monitor_a = editor.create_monitor("a", json!({})).await;
        let monitor_b = editor.create_monitor("b", json!({})).await;
        let window = editor.create_maintenance_window(json!({ "monitors": ["a"] })).await;
        let page = editor.create("status-pages", status_page_json(&["a", "b"])).await;
        for (monitor, name) in [(&monitor_a, "aside"), (&monitor_b, "a"), (&monitor_a, "b")] {
            editor.rename(monitor, name).await;
        }
        assert_eq!(matched_monitors(&editor, &window).await, json!(["b"]));
        assert_eq!(editor.get(&page).await["groups"][0]["parts"][0]["monitors"], json!(["b", "a"]));

        for (change, status, field) in [
            (json!({ "name": "a" }), 409, "name"),
            (json!({ "name": "c", "depends_on": ["b"] }), 422, "depends_on[0]"),
        ] {
            let response =
                editor.app.request(Method::PATCH, &monitor_a, &editor.token, change).await;
            response.assert_status(status).assert_field_error(field);
        }
        assert_eq!(matched_monitors(&editor, &window).await, json!(["b"]));
    })
    .await;
}

#[tokio::test]
async fn monitor_rename_updates_open_incidents_but_not_resolved_ones() {
    const INSERT_GROUP: &str =
        "INSERT INTO incident_groups (organisation_id, id, cause_kind, cause_value,
            summary, lead_incident_id, state, opened_at, paged, quiet, told_global,
            newest_started_at, interval_ms)
        VALUES ($1, $2, 'parent', 'old', '2 monitors that depend on old are down', $2, 'open', 1,
            TRUE, FALSE, FALSE, 1, 1)";
    on_both_databases(async |store| {
        let editor = EditorClient::new(store.clone()).await;
        let (incident, monitor) =
            insert_open_incident(&editor.app, editor.organisation, "old").await;
        let mut tx = store.begin().await.unwrap();
        tx.execute(
            INSERT_GROUP,
            params![editor.organisation, id_from_path::<IncidentId>(&incident)],
        )
        .await
        .unwrap();
        tx.commit().await.unwrap();

        let incident = format!("/api/v1/incidents/{incident}");
        let monitor = format!("/api/v1/monitors/{monitor}");
        editor.rename(&monitor, "new").await;
        let open_incident = editor.get(&incident).await;
        assert_eq!(open_incident["subject"]["name"], "new");
        assert_eq!(open_incident["summary"], "new is down everywhere: connection refused");
        let mut tx = store.read().await.unwrap();
        let group = tx.fetch_all("SELECT * FROM incident_groups", params![]).await.unwrap();
        let texts = ["cause_value", "summary"].map(|name| group[0].get::<String>(name).unwrap());
        assert_eq!(texts, ["new", "2 monitors that depend on new are down"]);
        drop(tx);

        editor.patch(&monitor, json!({ "enabled": false })).await;
        editor.rename(&monitor, "newer").await;
        assert_eq!(editor.get(&incident).await["subject"]["name"], "new");
    })
    .await;
}

#[tokio::test]
async fn apply_accepts_old_name_of_renamed_monitor() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let monitor = editor.create_monitor("old", json!({})).await;
        let window = json!({ "kind": "MaintenanceWindow", "name": "work",
            "matchers": { "monitors": ["old"] }, "ends_at": timestamp_json(editor.now().await + HOUR) });
        editor.apply(json!([window])).await;
        let window_monitors = async || {
            editor.get("/api/v1/maintenance-windows").await["items"][0]["matchers"]["monitors"]
                .clone()
        };

        editor.rename(&monitor, "new").await;
        assert_eq!(editor.apply(json!([window])).await, json!([]));
        assert_eq!(window_monitors().await, json!(["new"]));

        // Once a new monitor is created with the old name, the window refers to that monitor
        // instead.
        let new_monitor = json!({ "kind": "Monitor", "name": "old", "target": "https://example.com/" });
        editor.apply(json!([window, new_monitor])).await;
        assert_eq!(window_monitors().await, json!(["old"]));
    })
    .await;
}
