//! Credentials appear in API responses, but never in the audit log or in idempotency records.

use axum::body::Body;
use http::{Method, Request};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_store::params;
use hyperverge_test_fixtures::editor::{EditorClient, status_page_json};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

/// Creates a resource with an `Idempotency-Key`, so that the response is stored too.
async fn create(owner: &EditorClient, collection: &str, body: Value) -> Value {
    let request = Request::post(format!("/api/v1/{collection}"))
        .header("authorization", format!("Bearer {}", owner.token))
        .header("content-type", "application/json")
        .header("idempotency-key", collection)
        .body(Body::from(body.to_string()));
    owner.app.send(request.unwrap()).await.assert_status(201).json()
}

/// Returns the sorted field names of the latest audit entry.
async fn latest_audit_fields(owner: &EditorClient) -> Vec<String> {
    let log = owner.get("/api/v1/audit-log").await;
    log["items"][0]["changes"].as_object().unwrap().keys().cloned().collect()
}

async fn assert_not_stored(owner: &EditorClient, credential: &str) {
    const SQL: &str = "SELECT subject_id || subject || changes AS text FROM audit_log
        UNION ALL SELECT body FROM idempotency_keys";
    let mut tx = owner.app.shared.store.read().await.unwrap();
    let rows = tx.fetch_all(SQL, params![]).await.unwrap();

    assert!(!rows.is_empty());
    for row in rows {
        let text: String = row.get("text").unwrap();
        assert!(!text.contains(credential), "{credential} is stored in {text}");
    }
}

#[tokio::test]
async fn audit_log_omits_enrolment_token_and_install_command() {
    let packages = tempfile::tempdir().unwrap();
    std::fs::write(packages.path().join("hyperverge-agent_1.0.0-1_amd64.deb"), "").unwrap();

    on_both_databases(async |store| {
        let owner = EditorClient::new(store).await;
        let mut settings = Settings::clone(&owner.app.shared.settings());
        settings.server.agent_packages = packages.path().display().to_string();
        settings.server.public_url = "https://monitor.example.com".to_owned();
        owner.app.shared.set_settings(settings);

        let token_response =
            create(&owner, "enrollment-tokens", json!({ "region": "eu-west" })).await;

        let token = token_response["token"].as_str().unwrap();
        assert!(token_response["install_line"].as_str().unwrap().contains(token));
        assert_not_stored(&owner, token).await;
        assert_eq!(
            latest_audit_fields(&owner).await,
            ["ephemeral", "expires_at", "region", "uses"]
        );
    })
    .await;
}

#[tokio::test]
async fn audit_log_omits_generated_credentials() {
    on_both_databases(async |store| {
        let owner = EditorClient::new(store).await;

        let token = create(&owner, "api-tokens", json!({ "name": "ci", "role": "editor" })).await;
        assert_eq!(latest_audit_fields(&owner).await, ["name", "role"]);

        let body = json!({ "email": "ada@example.com", "role": "viewer" });
        let invitation = create(&owner, "people", body).await;
        assert_eq!(latest_audit_fields(&owner).await, ["role"]);

        let body = json!({ "name": "hook", "kind": "webhook",
            "config": { "url": "https://example.com/hook" } });
        let channel = create(&owner, "channels", body).await;

        for credential in [&token["token"], &invitation["invitation"], &channel["secret"]] {
            assert_not_stored(&owner, credential.as_str().unwrap()).await;
        }
    })
    .await;
}

#[tokio::test]
async fn audit_log_omits_submitted_credentials() {
    const PASSWORD: &str = "pl4nted-correct-horse";
    on_both_databases(async |store| {
        let owner = EditorClient::new(store).await;

        owner.create_monitor("shop", json!({ "http": { "auth": { "bearer": PASSWORD } } })).await;
        let secret = json!({ "name": "KEY", "hosts": ["example.com"], "value": PASSWORD });
        create(&owner, "secrets", secret).await;
        let url = format!("https://example.com/hook?token={PASSWORD}");
        let channel = json!({ "name": "hook", "kind": "webhook", "config": { "url": url } });
        create(&owner, "channels", channel).await;
        let mut status_page = status_page_json(&["shop"]);
        status_page["password"] = json!(PASSWORD);
        create(&owner, "status-pages", status_page).await;

        assert_not_stored(&owner, PASSWORD).await;
    })
    .await;
}

#[tokio::test]
async fn replaced_monitor_credential_is_audited_without_its_value() {
    on_both_databases(async |store| {
        let owner = EditorClient::new(store).await;
        let bearer = |token: &str| json!({ "auth": { "bearer": token } });
        let monitor = json!({ "name": "shop", "target": "https://example.com/", "http": bearer("pl4nted-1") });
        let created_monitor = create(&owner, "monitors", monitor).await;
        let path = format!("/api/v1/monitors/{}", created_monitor["id"].as_str().unwrap());

        for (patch, expected) in [
            (json!({ "http": bearer("pl4nted-2") }), &["secrets"][..]),
            (json!({ "http": bearer("pl4nted-3"), "interval": "2m" }), &["interval", "secrets"]),
            (json!({ "interval": "3m" }), &["interval"]),
        ] {
            owner.app.request(Method::PATCH, &path, &owner.token, patch).await.assert_status(200);
            assert_eq!(latest_audit_fields(&owner).await, expected);
        }
        assert_not_stored(&owner, "pl4nted").await;
    })
    .await;
}

#[tokio::test]
async fn replaced_channel_secret_is_audited_alongside_other_changes() {
    on_both_databases(async |store| {
        let owner = EditorClient::new(store).await;
        let channel = |host: &str, token: &str| {
            let url = format!("https://{host}.example.com/hooks/pl4nted-{token}");
            json!({ "name": "chat", "kind": "mattermost", "config": { "url": url } })
        };
        let created_channel = create(&owner, "channels", channel("a", "1")).await;
        let path = format!("/api/v1/channels/{}", created_channel["id"].as_str().unwrap());

        for (body, expected) in [
            (channel("a", "2"), &["config"][..]),
            (channel("b", "3"), &["config", "config.url"]),
            (channel("c", "3"), &["config.url"]),
        ] {
            owner.app.request(Method::PUT, &path, &owner.token, body).await.assert_status(200);
            assert_eq!(latest_audit_fields(&owner).await, expected);
        }
        assert_not_stored(&owner, "pl4nted").await;
    })
    .await;
}
