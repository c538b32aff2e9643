//! Tests for monitor cloning and monitor titles.

use hyperverge_protocol::monitor::to_agent_json;
use hyperverge_test_fixtures::app::TestApp;
use serde_json::json;

#[tokio::test]
async fn cloned_monitor_keeps_secrets_only_for_same_host_and_organisation() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let (_, other_token) = app.create_organisation().await;
    let shop = json!({ "name": "shop", "target": "https://example.com/", "http": { "auth": { "bearer": "tiger-7" } } });
    let mut copy = app.post("/monitors", &token, shop).await.assert_status(201).json();
    let path = format!("/monitors?clone_of={}", copy["id"].as_str().unwrap());
    copy["name"] = json!("cart");
    copy["target"] = json!("https://example.org/cart");
    app.post(&path, &token, copy.clone())
        .await
        .assert_status(422)
        .assert_field_error("http.auth.bearer");
    copy["target"] = json!("https://example.com/cart");
    app.post(&path, &other_token, copy.clone())
        .await
        .assert_status(422)
        .assert_field_error("clone_of");
    app.post("/monitors", &token, copy.clone())
        .await
        .assert_status(422)
        .assert_field_error("http.auth.bearer");
    assert!(!app.post(&path, &token, copy).await.assert_status(201).text.contains("tiger-7"));
}

#[tokio::test]
async fn monitor_title_is_validated_and_searchable_but_hidden_from_agents() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let monitor_with_title =
        |title: &str| json!({ "name": "a", "title": title, "target": "https://a.example" });
    for title in ["two\nlines", &"x".repeat(121)] {
        app.post("/monitors", &token, monitor_with_title(title))
            .await
            .assert_status(422)
            .assert_field_error("title");
    }
    let create_response =
        app.post("/monitors", &token, monitor_with_title(" Shop (EU) ")).await.assert_status(201);
    assert!(!to_agent_json(create_response.text.clone()).contains("title"));
    for path in ["/monitors?text=SHOP", "/api/v1/board"] {
        assert_eq!(
            app.get(path, &token).await.assert_status(200).json()["items"][0]["title"],
            "Shop (EU)"
        );
    }
}
