//! Tests that monitor and channel secrets are always redacted, are preserved by the `__redacted__`
//! placeholder, and can't be redirected to a new destination.

use http::Method;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::Role;
use hyperverge_control_store::channel_secrets::decrypt_config;
use hyperverge_control_store::channels;
use hyperverge_test_fixtures::app::App;
use serde_json::{Value, json};

const PLANTED: &str = "pl4nted-s3cret";
const MARKER: &str = "__redacted__";

fn monitor() -> Value {
    json!({
        "name": "checkout",
        "target": format!("https://example.com/health?verbose=1&api_key={PLANTED}"),
        "http": {
            "method": "POST",
            "headers": {"X-Api-Key": PLANTED, "Accept": "application/json"},
            "body": format!(r#"{{"user":"probe","password":"{PLANTED}"}}"#),
            "auth": {"basic": {"username": "probe", "password": PLANTED}},
        },
    })
}

struct Made {
    app: App,
    organisation: OrganisationId,
    editor: String,
    path: String,
    shown: Value,
}

async fn made(monitor: Value) -> Made {
    let app = App::new().await;
    let (organisation, _) = app.organisation().await;
    let editor = app.member(organisation, Role::Editor).await;
    let shown = app.post("/monitors", &editor, monitor).await.expect(201).json();
    let path = format!("/monitors/{}", shown["id"].as_str().unwrap());
    Made { app, organisation, editor, path, shown }
}

impl Made {
    /// Returns the decrypted specification that the planner would send to agents.
    async fn stored(&self) -> Value {
        let id = self.shown["id"].as_str().unwrap().parse().unwrap();
        let mut tx = self.app.shared.store.read().await.unwrap();
        let sql = "SELECT organisation_id FROM monitors WHERE id = $1";
        let id_value = hyperverge_control_store::params![id];
        let row = tx.fetch_optional(sql, id_value).await.unwrap().unwrap();
        let organisation = row.get("organisation_id").unwrap();
        let monitor = hyperverge_control_store::monitors::get(&mut tx, organisation, id);
        let monitor = monitor.await.unwrap().unwrap();
        let whole = monitor.decrypt_spec(&self.app.shared.keys, organisation).unwrap();
        serde_json::to_value(whole).unwrap()
    }

    /// Returns the specification from the API response, without server-managed fields.
    fn spec(&self) -> Value {
        let mut spec = self.shown.clone();
        for name in ["id", "revision", "created_at", "updated_at", "state"] {
            spec.as_object_mut().unwrap().remove(name);
        }
        spec
    }
}

#[tokio::test]
async fn nobody_reads_a_secret_and_the_rest_stays_readable() {
    let made = made(monitor()).await;
    let history = format!("/api/v1{}/explain", made.path);
    for path in [&made.path, "/monitors", "/api/v1/overview", &history] {
        let answer = made.app.get(path, &made.editor).await.json().to_string();
        assert!(!answer.contains(PLANTED), "{path}: {answer}");
    }
    let http = &made.shown["http"];
    assert_eq!(
        made.shown["target"],
        format!("https://example.com/health?verbose=1&api_key={MARKER}")
    );
    assert_eq!(http["headers"], json!({"X-Api-Key": MARKER, "Accept": "application/json"}));
    assert_eq!(http["body"], format!(r#"{{"user":"probe","password":"{MARKER}"}}"#));
}

#[tokio::test]
async fn what_was_read_can_be_written_back() {
    let made = made(monitor()).await;
    let stored = made.stored().await;
    let mut spec = made.spec();
    let answer = made.app.call(Method::PUT, &made.path, &made.editor, spec.clone()).await;
    assert_eq!(answer.expect(200).json()["revision"], 1, "nothing changed");

    spec["interval"] = json!("30s");
    made.app.call(Method::PUT, &made.path, &made.editor, spec).await.expect(200);
    let patch = json!({"http": {"headers": {"Accept": "text/html"}, "auth": {"basic": {"password": MARKER}}}});
    made.app.call(Method::PATCH, &made.path, &made.editor, patch).await.expect(200);
    let mut expected = stored;
    expected["interval"] = json!("30s");
    expected["http"]["headers"]["Accept"] = json!("text/html");
    assert_eq!(made.stored().await, expected);

    let patch = json!({"http": {"auth": {"basic": {"password": "another"}}}});
    made.app.call(Method::PATCH, &made.path, &made.editor, patch).await.expect(200);
    assert_eq!(made.stored().await["http"]["auth"]["basic"]["password"], "another");

    let patch = json!({"http": {"auth": {"bearer": "a-token"}}});
    made.app.call(Method::PATCH, &made.path, &made.editor, patch).await.expect(200);
    assert_eq!(made.stored().await["http"]["auth"], json!({"bearer": "a-token"}));
}

#[tokio::test]
async fn a_new_monitor_needs_the_secrets_themselves() {
    let made = made(monitor()).await;
    let mut spec = made.spec();
    spec["name"] = json!("copy");
    let refused = made.app.post("/monitors", &made.editor, spec).await.expect(422);
    refused.names("http.auth.basic.password").names("target").names("http.body");
}

/// An editor who doesn't know a secret must not be able to redirect it to a new destination.
#[tokio::test]
async fn each_field_that_decides_who_receives_a_secret_asks_for_it_again() {
    let made = made(monitor()).await;
    let before = made.stored().await;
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
        let refused = made.app.call(Method::PATCH, &made.path, &made.editor, patch.clone()).await;
        refused.expect(422).names("http.auth.basic.password").names("http.headers.X-Api-Key");

        let mut spec = made.spec();
        for (section, value) in patch.as_object().unwrap() {
            match value.as_object() {
                Some(fields) if spec[section].is_object() => {
                    fields.iter().for_each(|(name, value)| spec[section][name] = value.clone());
                }
                _ => spec[section] = value.clone(),
            }
        }
        let refused = made.app.call(Method::PUT, &made.path, &made.editor, spec).await;
        refused.expect(422).names("http.auth.basic.password");
        assert_eq!(made.stored().await, before, "{patch}");
    }

    // The destination can be changed if the secrets are supplied again or removed.
    let mut moved = monitor();
    moved["target"] = json!("https://example.org/health");
    made.app.call(Method::PUT, &made.path, &made.editor, moved).await.expect(200);
    let open = json!({"target": "http://example.net/", "http": {"auth": null, "headers": null, "body": null, "method": null}});
    made.app.call(Method::PATCH, &made.path, &made.editor, open).await.expect(200);
}

#[tokio::test]
async fn a_webhook_keeps_its_key_and_its_host() {
    let made = made(json!({"name": "a", "target": "https://example.com/"})).await;
    let url = format!("https://example.com/in?token={PLANTED}");
    let channel = json!({"name": "hook", "kind": "webhook", "config": {"url": url}});
    let channel = made.app.post("/api/v1/channels", &made.editor, channel).await.expect(201).json();
    let shown = format!("https://example.com/in?token={MARKER}");
    assert_eq!(channel["config"]["url"], shown);

    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    let same = json!({"config": channel["config"]});
    made.app.call(Method::PATCH, &path, &made.editor, same).await.expect(200);
    let moved = json!({"config": {"url": shown.replace("example.com", "example.org")}});
    let refused = made.app.call(Method::PATCH, &path, &made.editor, moved).await.expect(422);
    refused.names("config.url");
    let list = made.app.get("/api/v1/channels", &made.editor).await.expect(200).json();
    assert!(!list.to_string().contains(PLANTED), "{list}");
}

#[tokio::test]
async fn a_slack_webhook_is_secret_as_a_whole() {
    let made = made(json!({"name": "a", "target": "https://example.com/"})).await;
    let url = format!("https://hooks.slack.com/services/T0123/B0456/{PLANTED}");
    let new = json!({"name": "slack", "kind": "slack_webhook", "config": {"url": url}});
    let channel = made.app.post("/api/v1/channels", &made.editor, new).await.expect(201).json();
    let shown = format!("https://hooks.slack.com/{MARKER}");
    assert_eq!((&channel["config"]["url"], &channel["secret"]), (&json!(shown), &Value::Null));
    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    let read = made.app.get(&path, &made.editor).await.expect(200).json();
    let list = made.app.get("/api/v1/channels", &made.editor).await.expect(200).json();
    for answer in [&channel, &read, &list["items"][0]] {
        assert_eq!(
            (&answer["kind"], &answer["config"]["url"]),
            (&json!("slack_webhook"), &json!(shown))
        );
        assert!(!answer.to_string().contains("T0123"), "{answer}");
    }

    let patch = async |body| made.app.call(Method::PATCH, &path, &made.editor, body).await;
    assert_eq!(patch(read.clone()).await.expect(200).json()["revision"], 1, "nothing changed");
    let whole = async || {
        let (id, organisation) = (read["id"].as_str().unwrap().parse().unwrap(), made.organisation);
        let mut tx = made.app.shared.store.read().await.unwrap();
        let stored = channels::get(&mut tx, organisation, id).await.unwrap().unwrap();
        serde_json::to_value(decrypt_config(&made.app.shared.keys, &stored).unwrap()).unwrap()
    };
    assert_eq!(whole().await, json!({"url": url}));

    for elsewhere in
        ["https://chat.example.com", "http://hooks.slack.com", "https://hooks.slack.com/services"]
    {
        let moved = json!({"config": {"url": format!("{elsewhere}/{MARKER}")}});
        patch(moved).await.expect(422).names("config.url");
    }

    let mut copy = read.clone();
    copy["name"] = json!("copy");
    made.app.post("/api/v1/channels", &made.editor, copy).await.expect(422).names("config.url");
    let other = json!({"url": "https://hooks.slack.com/services/T0123/B0456/other"});
    patch(json!({"config": other})).await.expect(200);
    assert_eq!(whole().await, other);
}
