//! Tests that monitor and channel secrets are always redacted, are preserved by the `__redacted__`
//! placeholder, and can't be redirected to a new destination.

use http::Method;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::Role;
use hyperverge_control_store::channel_secrets::decrypt_config;
use hyperverge_control_store::channels;
use hyperverge_test_fixtures::app::TestApp;
use serde_json::{Value, json};

const SECRET: &str = "pl4nted-s3cret";
const REDACTED: &str = "__redacted__";

fn monitor_with_secrets() -> Value {
    json!({
        "name": "checkout",
        "target": format!("https://example.com/health?verbose=1&api_key={SECRET}"),
        "http": {
            "method": "POST",
            "headers": {"X-Api-Key": SECRET, "Accept": "application/json"},
            "body": format!(r#"{{"user":"probe","password":"{SECRET}"}}"#),
            "auth": {"basic": {"username": "probe", "password": SECRET}},
        },
    })
}

struct MonitorFixture {
    app: TestApp,
    organisation: OrganisationId,
    editor_token: String,
    path: String,
    created_monitor: Value,
}

async fn setup(monitor: Value) -> MonitorFixture {
    let app = TestApp::new().await;
    let (organisation, _) = app.create_organisation().await;
    let editor_token = app.create_member_token(organisation, Role::Editor).await;
    let created_monitor =
        app.post("/monitors", &editor_token, monitor).await.assert_status(201).json();
    let path = format!("/monitors/{}", created_monitor["id"].as_str().unwrap());
    MonitorFixture { app, organisation, editor_token, path, created_monitor }
}

impl MonitorFixture {
    /// Returns the decrypted specification that the planner would send to agents.
    async fn stored_spec(&self) -> Value {
        let id = self.created_monitor["id"].as_str().unwrap().parse().unwrap();
        let mut tx = self.app.shared.store.read().await.unwrap();
        let sql = "SELECT organisation_id FROM monitors WHERE id = $1";
        let query_params = hyperverge_control_store::params![id];
        let row = tx.fetch_optional(sql, query_params).await.unwrap().unwrap();
        let organisation = row.get("organisation_id").unwrap();
        let monitor = hyperverge_control_store::monitors::get(&mut tx, organisation, id);
        let monitor = monitor.await.unwrap().unwrap();
        let spec = monitor.decrypt_spec(&self.app.shared.keys, organisation).unwrap();
        serde_json::to_value(spec).unwrap()
    }

    /// Returns the specification from the API response, without server-managed fields.
    fn redacted_spec(&self) -> Value {
        let mut spec = self.created_monitor.clone();
        for name in ["id", "revision", "created_at", "updated_at", "state"] {
            spec.as_object_mut().unwrap().remove(name);
        }
        spec
    }
}

#[tokio::test]
async fn responses_redact_only_secret_values() {
    let fixture = setup(monitor_with_secrets()).await;
    let explain_path = format!("/api/v1{}/explain", fixture.path);
    for path in [&fixture.path, "/monitors", "/api/v1/overview", &explain_path] {
        let response = fixture.app.get(path, &fixture.editor_token).await.json().to_string();
        assert!(!response.contains(SECRET), "{path}: {response}");
    }
    let http = &fixture.created_monitor["http"];
    assert_eq!(
        fixture.created_monitor["target"],
        format!("https://example.com/health?verbose=1&api_key={REDACTED}")
    );
    assert_eq!(http["headers"], json!({"X-Api-Key": REDACTED, "Accept": "application/json"}));
    assert_eq!(http["body"], format!(r#"{{"user":"probe","password":"{REDACTED}"}}"#));
}

#[tokio::test]
async fn resubmitting_redacted_spec_preserves_secrets() {
    let fixture = setup(monitor_with_secrets()).await;
    let original_spec = fixture.stored_spec().await;
    let mut spec = fixture.redacted_spec();
    let response =
        fixture.app.request(Method::PUT, &fixture.path, &fixture.editor_token, spec.clone()).await;
    assert_eq!(response.assert_status(200).json()["revision"], 1, "nothing changed");

    spec["interval"] = json!("30s");
    fixture
        .app
        .request(Method::PUT, &fixture.path, &fixture.editor_token, spec)
        .await
        .assert_status(200);
    let patch = json!({"http": {"headers": {"Accept": "text/html"}, "auth": {"basic": {"password": REDACTED}}}});
    fixture
        .app
        .request(Method::PATCH, &fixture.path, &fixture.editor_token, patch)
        .await
        .assert_status(200);
    let mut expected = original_spec;
    expected["interval"] = json!("30s");
    expected["http"]["headers"]["Accept"] = json!("text/html");
    assert_eq!(fixture.stored_spec().await, expected);

    let patch = json!({"http": {"auth": {"basic": {"password": "another"}}}});
    fixture
        .app
        .request(Method::PATCH, &fixture.path, &fixture.editor_token, patch)
        .await
        .assert_status(200);
    assert_eq!(fixture.stored_spec().await["http"]["auth"]["basic"]["password"], "another");

    let patch = json!({"http": {"auth": {"bearer": "a-token"}}});
    fixture
        .app
        .request(Method::PATCH, &fixture.path, &fixture.editor_token, patch)
        .await
        .assert_status(200);
    assert_eq!(fixture.stored_spec().await["http"]["auth"], json!({"bearer": "a-token"}));
}

#[tokio::test]
async fn new_monitor_rejects_redacted_placeholders() {
    let fixture = setup(monitor_with_secrets()).await;
    let mut spec = fixture.redacted_spec();
    spec["name"] = json!("copy");
    let response =
        fixture.app.post("/monitors", &fixture.editor_token, spec).await.assert_status(422);
    response
        .assert_field_error("http.auth.basic.password")
        .assert_field_error("target")
        .assert_field_error("http.body");
}

/// An editor who doesn't know a secret must not be able to redirect it to a new destination.
#[tokio::test]
async fn changing_destination_requires_reentering_secrets() {
    let fixture = setup(monitor_with_secrets()).await;
    let original_spec = fixture.stored_spec().await;
    for patch in [
        json!({"target": "http://example.com/health"}),
        json!({"target": "https://example.org/health"}),
        json!({"target": "https://example.com:8443/health"}),
        json!({"network": {"addresses": ["192.0.2.1"]}}),
        json!({"network": {"family": "ipv4"}}),
        json!({"http": {"proxy": "http://proxy.example.org:3128"}}),
        json!({"http": {"verify": false}}),
        json!({"tls": {"server_name": "example.org"}}),
        json!({"tls": {"min_version": "1.3"}}),
        json!({"tls": {"pins": ["0".repeat(64)]}}),
    ] {
        let response = fixture
            .app
            .request(Method::PATCH, &fixture.path, &fixture.editor_token, patch.clone())
            .await;
        response
            .assert_status(422)
            .assert_field_error("http.auth.basic.password")
            .assert_field_error("http.headers.X-Api-Key");

        let mut spec = fixture.redacted_spec();
        for (section, value) in patch.as_object().unwrap() {
            match value.as_object() {
                Some(fields) if spec[section].is_object() => {
                    fields.iter().for_each(|(name, value)| spec[section][name] = value.clone());
                }
                _ => spec[section] = value.clone(),
            }
        }
        let response =
            fixture.app.request(Method::PUT, &fixture.path, &fixture.editor_token, spec).await;
        response.assert_status(422).assert_field_error("http.auth.basic.password");
        assert_eq!(fixture.stored_spec().await, original_spec, "{patch}");
    }

    // The destination can be changed if the secrets are supplied again or removed.
    let mut retargeted_monitor = monitor_with_secrets();
    retargeted_monitor["target"] = json!("https://example.org/health");
    fixture
        .app
        .request(Method::PUT, &fixture.path, &fixture.editor_token, retargeted_monitor)
        .await
        .assert_status(200);
    let without_secrets = json!({"target": "http://example.net/", "http": {"auth": null, "headers": null, "body": null, "method": null}});
    fixture
        .app
        .request(Method::PATCH, &fixture.path, &fixture.editor_token, without_secrets)
        .await
        .assert_status(200);
}

#[tokio::test]
async fn webhook_token_is_redacted_and_bound_to_host() {
    let fixture = setup(json!({"name": "a", "target": "https://example.com/"})).await;
    let url = format!("https://example.com/in?token={SECRET}");
    let channel = json!({"name": "hook", "kind": "webhook", "config": {"url": url}});
    let channel = fixture
        .app
        .post("/api/v1/channels", &fixture.editor_token, channel)
        .await
        .assert_status(201)
        .json();
    let redacted_url = format!("https://example.com/in?token={REDACTED}");
    assert_eq!(channel["config"]["url"], redacted_url);

    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    let same_config = json!({"config": channel["config"]});
    fixture
        .app
        .request(Method::PATCH, &path, &fixture.editor_token, same_config)
        .await
        .assert_status(200);
    let other_host = json!({"config": {"url": redacted_url.replace("example.com", "example.org")}});
    let response = fixture
        .app
        .request(Method::PATCH, &path, &fixture.editor_token, other_host)
        .await
        .assert_status(422);
    response.assert_field_error("config.url");
    let list =
        fixture.app.get("/api/v1/channels", &fixture.editor_token).await.assert_status(200).json();
    assert!(!list.to_string().contains(SECRET), "{list}");
}

#[tokio::test]
async fn slack_webhook_path_is_fully_redacted() {
    let fixture = setup(json!({"name": "a", "target": "https://example.com/"})).await;
    let url = format!("https://hooks.slack.com/services/T0123/B0456/{SECRET}");
    let new_channel = json!({"name": "slack", "kind": "slack_webhook", "config": {"url": url}});
    let channel = fixture
        .app
        .post("/api/v1/channels", &fixture.editor_token, new_channel)
        .await
        .assert_status(201)
        .json();
    let redacted_url = format!("https://hooks.slack.com/{REDACTED}");
    assert_eq!(
        (&channel["config"]["url"], &channel["secret"]),
        (&json!(redacted_url), &Value::Null)
    );
    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    let fetched_channel =
        fixture.app.get(&path, &fixture.editor_token).await.assert_status(200).json();
    let list =
        fixture.app.get("/api/v1/channels", &fixture.editor_token).await.assert_status(200).json();
    for response in [&channel, &fetched_channel, &list["items"][0]] {
        assert_eq!(
            (&response["kind"], &response["config"]["url"]),
            (&json!("slack_webhook"), &json!(redacted_url))
        );
        assert!(!response.to_string().contains("T0123"), "{response}");
    }

    let patch =
        async |body| fixture.app.request(Method::PATCH, &path, &fixture.editor_token, body).await;
    assert_eq!(
        patch(fetched_channel.clone()).await.assert_status(200).json()["revision"],
        1,
        "nothing changed"
    );
    let stored_config = async || {
        let id = fetched_channel["id"].as_str().unwrap().parse().unwrap();
        let organisation = fixture.organisation;
        let mut tx = fixture.app.shared.store.read().await.unwrap();
        let stored_channel = channels::get(&mut tx, organisation, id).await.unwrap().unwrap();
        serde_json::to_value(decrypt_config(&fixture.app.shared.keys, &stored_channel).unwrap())
            .unwrap()
    };
    assert_eq!(stored_config().await, json!({"url": url}));

    for other_base in
        ["https://chat.example.com", "http://hooks.slack.com", "https://hooks.slack.com/services"]
    {
        let url_patch = json!({"config": {"url": format!("{other_base}/{REDACTED}")}});
        patch(url_patch).await.assert_status(422).assert_field_error("config.url");
    }

    let mut copy = fetched_channel.clone();
    copy["name"] = json!("copy");
    fixture
        .app
        .post("/api/v1/channels", &fixture.editor_token, copy)
        .await
        .assert_status(422)
        .assert_field_error("config.url");
    let new_config = json!({"url": "https://hooks.slack.com/services/T0123/B0456/other"});
    patch(json!({"config": new_config})).await.assert_status(200);
    assert_eq!(stored_config().await, new_config);
}
