//! Tests for status page branding and embedding, and for posts created from incidents.

use http::Method;
use hyperverge_test_fixtures::editor::{EditorClient, status_page_json};
use hyperverge_test_fixtures::seed::insert_open_incident;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

const GIF: &str = "R0lGODlhAQABAAAAACH5BAEKAAEALAAAAAABAAEAAAICTAEAOw==";

#[tokio::test]
async fn applying_status_page_sets_branding_and_resets_omitted_fields() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let mut file = json!([{ "kind": "StatusPage", "name": "store", "title": "Store", "published": true,
            "logo": GIF, "colour": "0A5", "links": [{ "title": "Help", "url": "help@example.com" }],
            "embed_in": ["Shop.example/status", "http://*.intranet.example:8080"] }]);
        editor.apply(file.clone()).await;
        assert_eq!(editor.apply(file.clone()).await, json!([]));
        let html = editor.app.get("/status/store", "").await.assert_status(200);
        for fragment in ["src=\"data:image/gif;base64,R0l", "#00aa55", "mailto:help@example.com"] {
            assert!(html.text.contains(fragment), "{fragment}: {}", html.text);
        }
        let policy = html.headers["content-security-policy"].to_str().unwrap();
        assert!(policy.contains("ancestors https://shop.example http://*.intranet.example:8080;"), "{policy}");
        assert!(!html.headers.contains_key("x-frame-options"));
        let form = editor.app.get("/status/store/subscribe", "").await;
        assert_eq!(form.headers["x-frame-options"], "DENY");

        file[0] = json!({ "kind": "StatusPage", "name": "store", "title": "Store", "published": true });
        editor.apply(file).await;
        let html = editor.app.get("/status/store", "").await.assert_status(200);
        assert!(["<img", "<style", "mailto"].iter().all(|fragment| !html.text.contains(fragment)));
        assert_eq!(html.headers["x-frame-options"], "DENY");
    })
    .await;
}

#[tokio::test]
async fn status_page_branding_rejects_html_and_script_injection() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let path = editor.create("status-pages", status_page_json(&[])).await;
        for (field, change) in [
            ("logo", json!({ "logo": "https://example.com/logo.png" })),
            ("logo", json!({ "logo": "data:text/html;base64,PHNjcmlwdD4=" })),
            ("logo", json!({ "logo": format!("R0lGODlh{}", "A".repeat(100_000)) })),
            ("colour", json!({ "colour": "#fff}</style>" })),
            ("links[0].url", json!({ "links": [{ "title": "a", "url": "java\nscript:a.b" }] })),
            ("embed_in[0]", json!({ "embed_in": ["https://a.example;script-src"] })),
            ("embed_in[0]", json!({ "embed_in": ["*"] })),
        ] {
            editor
                .app
                .request(Method::PATCH, &path, &editor.token, change)
                .await
                .assert_status(422)
                .assert_field_error(field);
        }
    })
    .await;
}

#[tokio::test]
async fn status_post_created_from_incident_lists_affected_components() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store.clone()).await;
        insert_open_incident(&editor.app, editor.organisation, "shop").await;
        let incident =
            editor.get("/api/v1/incidents").await["items"][0]["id"].as_str().unwrap().to_owned();
        let path = editor.create("status-pages", status_page_json(&["shop"])).await;

        let mut body = json!({ "page": "store", "kind": "incident", "title": "Orders fail" });
        editor.create("status-posts", body.clone()).await;
        body["incident_id"] = json!(incident);
        let post = editor.create("status-posts", body.clone()).await;
        let posts = editor.get(&format!("/api/v1/status-posts?incident_id={incident}")).await;
        assert_eq!(posts["items"], json!([editor.get(&post).await]));
        assert_eq!(posts["items"][0]["parts"], json!(["Shop"]));
        assert!(!editor.get("/status/store.json").await.to_string().contains(&incident));

        editor.patch(&path, json!({ "groups": [] })).await;
        let resolution = json!({ "state": "over", "text": "They work." });
        editor
            .app
            .post(&format!("{post}/updates"), &editor.token, resolution)
            .await
            .assert_status(200);

        let other_editor = EditorClient::new(store).await;
        other_editor.create("status-pages", json!({ "name": "other", "title": "Other" })).await;
        body["page"] = json!("other");
        other_editor
            .app
            .post("/api/v1/status-posts", &other_editor.token, body)
            .await
            .assert_status(422)
            .assert_field_error("incident_id");
    })
    .await;
}

#[tokio::test]
async fn renaming_status_page_component_updates_its_posts() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        editor.create_monitor("shop", json!({})).await;
        let path = editor.create("status-pages", status_page_json(&["shop"])).await;
        let body =
            json!({ "page": "store", "kind": "incident", "title": "Down", "parts": ["Shop"] });
        let post = editor.create("status-posts", body).await;
        for (components, expected) in [
            (json!([{ "name": "Post" }, { "name": "Store", "monitors": ["shop"] }]), "Store"),
            (json!([{ "name": "Post" }, { "name": "Orders" }]), "Orders"),
        ] {
            editor
                .patch(&path, json!({ "groups": [{ "name": "All", "parts": components }] }))
                .await;
            assert_eq!(editor.get(&post).await["parts"], json!([expected]));
        }
    })
    .await;
}
