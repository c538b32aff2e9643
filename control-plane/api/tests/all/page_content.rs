//! Tests for ungrouped components and response time charts on status pages.

use hyperverge_test_fixtures::checked::Checked;
use hyperverge_test_fixtures::editor::{Editor, page};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

#[tokio::test]
async fn component_without_a_group_follows_its_monitor_and_outlasts_older_requests() {
    on_both(async |store| {
        let editor = Editor::new(store).await;
        let monitor = editor.monitor("site", json!({})).await;
        let path = editor.create("status-pages", page(&[])).await;
        for (field, part) in [
            ("parts[0].monitors[0]", json!({ "name": "Site", "monitors": ["no"] })),
            ("groups[0].parts[0].name", json!({ "name": "Shop" })),
        ] {
            let change = json!({ "parts": [part] });
            editor
                .app
                .call(http::Method::PATCH, &path, &editor.token, change)
                .await
                .expect(422)
                .names(field);
        }

        editor.patch(&path, json!({ "parts": [{ "name": "Site", "monitors": ["site"] }] })).await;
        editor.rename(&monitor, "web").await;
        let read = editor.patch(&path, json!({ "groups": [] })).await;
        assert_eq!((&read["parts"][0]["monitors"], &read["groups"]), (&json!(["web"]), &json!([])));
        let shown = editor.get("/status/store.json").await;
        assert_eq!(
            (&shown["groups"][0]["name"], &shown["groups"][0]["parts"][0]["name"]),
            (&json!(""), &json!("Site"))
        );
        assert!(!editor.app.get("/status/store", "").await.text.contains("<h2"));
    })
    .await;
}

#[tokio::test]
async fn response_times_have_labels_and_no_names_of_regions() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        checked.slow(60, &[0], &[2]).await;
        let mut body = page(&["cart"]);
        body["response_times"] = json!([{ "region": "nowhere", "label": "Moon" }]);
        checked.call("POST status-pages", body.clone(), 422).await;
        body["response_times"] = json!([{ "region": "region-2", "label": "Asia" }, { "region": "region-1", "label": "Europe" }]);
        checked.call("POST status-pages", body, 201).await;
        checked.call("PATCH regions/region-2", json!({ "name": "region-far" }), 200).await;

        let shown = checked.app.get("/status/store.json", "").await.json();
        let times = shown["groups"][0]["parts"][0]["response_times"].as_array().unwrap();
        let newest = |region: usize| {
            times[region]["half_hours_ms"].as_array().unwrap().iter().rev().find_map(|it| it.as_f64()).unwrap()
        };
        assert_eq!((times.len(), &times[0]["label"]), (2, &json!("Asia")));
        assert!((newest(0) - 2_620.0).abs() < 60.0 && newest(1) < 200.0, "{shown}");
        for ending in ["", ".json", ".atom", ".svg", ".shields.json"] {
            let text = checked.app.get(&format!("/status/store{ending}"), "").await.expect(200).text;
            assert!(!text.contains("region") && !text.contains("cart"), "{text}");
            assert_eq!(text.contains("Asia"), ["", ".json"].contains(&ending));
        }
    })
    .await;
}
