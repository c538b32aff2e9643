//! Tests for monthly maintenance windows, and for replacing an existing window.

use hyperverge_test_fixtures::editor::EditorClient;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn monthly_maintenance_window_can_be_reapplied_and_replaced() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let file = json!([{ "kind": "MaintenanceWindow", "name": "patches", "matchers": { "monitors": ["*"] },
            "starts_at": "2020-01-01T02:00:00+01:00", "ends_at": "2020-01-01T03:00:00+01:00",
            "repeats": { "monthly": "First Sunday", "time_zone": "Europe/Berlin" } }]);
        editor.apply(file.clone()).await;
        assert_eq!(editor.apply(file).await, json!([]));
        let mut window = editor.get("/api/v1/maintenance-windows").await["items"][0].clone();
        assert_eq!(window["repeats"]["monthly"], json!(["first sunday"]));
        assert!(window["next_starts_at"].is_string(), "{window}");
        let path = format!("/api/v1/maintenance-windows/{}", window["id"].as_str().unwrap());
        let replace = async |body| editor.app.post(&format!("{path}/replace"), &editor.token, body).await;
        assert_eq!(replace(window.clone()).await.assert_status(200).json(), window);

        window["repeats"]["on"] = json!(["monday"]);
        replace(window.clone()).await.assert_status(422).assert_field_error("repeats.monthly");
        assert_ne!(editor.get(&path).await["state"], "expired");

        window["repeats"] = json!({ "monthly": [15], "time_zone": "Europe/Berlin" });
        let replacement = replace(window.clone()).await.assert_status(200).json();
        assert!(replacement["starts_at"].as_str().unwrap().contains("-15T"), "{replacement}");
        assert_eq!(replacement["source"], "git");
        assert_eq!(editor.get(&path).await["state"], "expired");
        replace(window).await.assert_status(412);
    })
    .await;
}
