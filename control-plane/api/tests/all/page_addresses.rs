//! Tests for status page URLs, including redirects after a rename.

use http::Method;
use hyperverge_control_store::limits::MAX_PAGE_REDIRECTS;
use hyperverge_test_fixtures::editor::{EditorClient, status_page_json};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn renamed_status_page_redirects_until_old_name_is_reused() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let app = &editor.app;
        let path = editor.create("status-pages", status_page_json(&[])).await;
        for name in ["shop", "store", "market"] {
            editor.rename(&path, name).await;
        }
        for (old_path, new_path) in [("store", "market"), ("shop.atom", "market.atom")] {
            assert_eq!(
                app.get(&format!("/status/{old_path}"), "").await.assert_status(308).headers["location"],
                new_path
            );
        }

        let body = json!({ "name": "store", "title": "Other", "published": true });
        let other_page = editor.create("status-pages", body).await;
        assert_eq!(editor.get("/status/store.json").await["title"], "Other");
        editor.delete(&other_page).await;
        app.get("/status/store", "").await.assert_status(404);

        for number in 0..MAX_PAGE_REDIRECTS {
            editor.rename(&path, &format!("name-{number}")).await;
        }
        app.get("/status/shop", "").await.assert_status(404);
        app.get("/status/market", "").await.assert_status(308);
        editor.patch(&path, json!({ "published": false })).await;
        app.get("/status/market", "").await.assert_status(404);
    })
    .await;
}

#[tokio::test]
async fn invalid_page_name_is_rejected_unless_already_stored() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        let app = &editor.app;
        let token = &editor.token;
        let path = editor.create("status-pages", status_page_json(&[])).await;
        for name in ["", "acme/status", "Müller Status"] {
            let body = json!({ "name": name, "title": "Acme" });
            app.post("/api/v1/status-pages", token, body.clone())
                .await
                .assert_status(422)
                .assert_field_error("name");
            app.request(Method::PATCH, &path, token, body)
                .await
                .assert_status(422)
                .assert_field_error("name");
        }

        let mut tx = app.shared.store.begin().await.unwrap();
        tx.execute("UPDATE status_pages SET name = 'müller'", Vec::new()).await.unwrap();
        tx.commit().await.unwrap();
        editor.patch(&path, json!({ "title": "Acme" })).await;
        assert_eq!(editor.get(&path).await["name"], "müller");
    })
    .await;
}
