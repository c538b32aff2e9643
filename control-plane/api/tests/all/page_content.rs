//! Tests for ungrouped components and response time charts on status pages.

use hyperverge_test_fixtures::editor::{EditorClient, status_page_json};
use hyperverge_test_fixtures::latency_fixture::LatencyFixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn ungrouped_status_page_component_is_kept_when_groups_change() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let monitor = editor.create_monitor("site", json!({})).await;
        let path = editor.create("status-pages", status_page_json(&[])).await;
        for (field, component) in [
            ("parts[0].monitors[0]", json!({ "name": "Site", "monitors": ["no"] })),
            ("groups[0].parts[0].name", json!({ "name": "Shop" })),
        ] {
            let change = json!({ "parts": [component] });
            editor
                .app
                .request(http::Method::PATCH, &path, &editor.token, change)
                .await
                .assert_status(422)
                .assert_field_error(field);
        }

        editor.patch(&path, json!({ "parts": [{ "name": "Site", "monitors": ["site"] }] })).await;
        editor.rename(&monitor, "web").await;
        let updated_page = editor.patch(&path, json!({ "groups": [] })).await;
        assert_eq!(
            (&updated_page["parts"][0]["monitors"], &updated_page["groups"]),
            (&json!(["web"]), &json!([]))
        );
        let status = editor.get("/status/store.json").await;
        assert_eq!(
            (&status["groups"][0]["name"], &status["groups"][0]["parts"][0]["name"]),
            (&json!(""), &json!("Site"))
        );
        assert!(!editor.app.get("/status/store", "").await.text.contains("<h2"));
    })
    .await;
}

#[tokio::test]
async fn status_page_response_times_show_labels_instead_of_region_names() {
    on_both_databases(async |store| {
        let mut fixture = LatencyFixture::new(store).await;
        fixture.run_slow_checks(60, &[0], &[2]).await;
        let mut body = status_page_json(&["cart"]);
        body["response_times"] = json!([{ "region": "nowhere", "label": "Moon" }]);
        fixture.request("POST status-pages", body.clone(), 422).await;
        body["response_times"] = json!([{ "region": "region-2", "label": "Asia" }, { "region": "region-1", "label": "Europe" }]);
        fixture.request("POST status-pages", body, 201).await;
        fixture.request("PATCH regions/region-2", json!({ "name": "region-far" }), 200).await;

        let status = fixture.app.get("/status/store.json", "").await.json();
        let response_times = status["groups"][0]["parts"][0]["response_times"].as_array().unwrap();
        let latest_value = |region: usize| {
            response_times[region]["half_hours_ms"].as_array().unwrap().iter().rev().find_map(|value| value.as_f64()).unwrap()
        };
        assert_eq!((response_times.len(), &response_times[0]["label"]), (2, &json!("Asia")));
        assert!((latest_value(0) - 2_620.0).abs() < 60.0 && latest_value(1) < 200.0, "{status}");
        for suffix in ["", ".json", ".atom", ".svg", ".shields.json"] {
            let text = fixture.app.get(&format!("/status/store{suffix}"), "").await.assert_status(200).text;
            assert!(!text.contains("region") && !text.contains("cart"), "{text}");
            assert_eq!(text.contains("Asia"), ["", ".json"].contains(&suffix));
        }
    })
    .await;
}
