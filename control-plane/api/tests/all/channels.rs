//! Tests for the notification channel and dead letter endpoints.

use http::Method;
use hyperverge_control_store::deliveries::{self};
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_fixtures::seed::insert_dead_letter;
use serde_json::{Value, json};

pub(crate) fn webhook(name: &str) -> Value {
    json!({ "name": name, "kind": "webhook", "config": { "url": "https://example.com/hook" } })
}

#[tokio::test]
async fn webhook_secret_is_returned_only_once() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let response =
        app.post("/api/v1/channels", &owner, webhook("on-call")).await.assert_status(201);
    assert_eq!(response.headers["etag"], "\"1\"");
    let channel = response.json();
    let secret = channel["secret"].as_str().unwrap();
    assert!(secret.starts_with("whsec_") && secret.len() == 6 + 44, "{secret}");
    assert_eq!((&channel["default"], &channel["enabled"]), (&json!(true), &json!(true)));

    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    for response in [app.get(&path, &owner).await, app.get("/api/v1/channels", &owner).await] {
        let text = response.assert_status(200).text;
        assert!(text.contains("https://example.com/hook") && !text.contains("whsec_"), "{text}");
    }

    let rotate_response = app.post(&format!("{path}/rotate-secret"), &owner, Value::Null).await;
    let new_secret =
        rotate_response.assert_status(200).json()["secret"].as_str().unwrap().to_owned();
    assert!(new_secret.starts_with("whsec_") && new_secret != secret);
}

#[tokio::test]
async fn email_channel_has_recipients_but_no_signing_secret() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let body = json!({ "name": "mail", "kind": "email", "default": false,
        "config": { "to": ["ann@example.com", "ben@example.com"] } });
    let channel = app.post("/api/v1/channels", &owner, body).await.assert_status(201).json();
    assert_eq!((&channel["secret"], &channel["default"]), (&Value::Null, &json!(false)));
    assert_eq!(channel["config"]["to"][1], "ben@example.com");
    let path = format!("/api/v1/channels/{}/rotate-secret", channel["id"].as_str().unwrap());
    app.post(&path, &owner, Value::Null).await.assert_status(409);
}

#[tokio::test]
async fn slack_webhook_has_no_signing_secret() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let body = json!({ "name": "slack", "kind": "Slack-Webhook",
        "config": { "url": "https://hooks.slack.com/services/T0123/B0456/abc" } });
    let channel = app.post("/api/v1/channels", &owner, body).await.assert_status(201).json();
    assert_eq!((&channel["kind"], &channel["secret"]), (&json!("slack_webhook"), &Value::Null));
    let path = format!("/api/v1/channels/{}/rotate-secret", channel["id"].as_str().unwrap());
    app.post(&path, &owner, Value::Null).await.assert_status(409);
}

#[tokio::test]
async fn invalid_channels_are_rejected_and_not_stored() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    for (body, field) in [
        (json!({ "kind": "webhook", "config": { "url": "https://a.example/" } }), "name"),
        (json!({ "name": "a", "config": { "url": "https://a.example/" } }), "kind"),
        (json!({ "name": "a", "kind": "webhook" }), "config"),
        (json!({ "name": "a/b", "kind": "email", "config": { "to": ["a@b.example"] } }), "name"),
        (json!({ "name": "a", "kind": "pigeon", "config": {} }), "kind"),
        (json!({ "name": "a", "kind": "webhook", "config": { "to": ["a@b.example"] } }), "config"),
        (json!({ "name": "a", "kind": "webhook", "config": { "url": "x" } }), "config.url"),
        (
            json!({ "name": "a", "kind": "webhook", "config": { "url": "file:///etc" } }),
            "config.url",
        ),
        (
            json!({ "name": "a", "kind": "webhook", "config": { "url": "https://u:p@a.example/" } }),
            "config.url",
        ),
        (json!({ "name": "a", "kind": "slack_webhook", "config": {} }), "config"),
        (
            json!({ "name": "a", "kind": "slack_webhook", "config": { "url": "hooks.slack.com" } }),
            "config.url",
        ),
        (
            json!({ "name": "a", "kind": "slack_webhook",
                "config": { "url": "https://example.slack.com/archives/C0123" } }),
            "config.url",
        ),
        (json!({ "name": "a", "kind": "email", "config": { "to": [] } }), "config.to"),
        (
            json!({ "name": "a", "kind": "email", "config": { "to": ["a@b.example\r\nBcc: c@d.example"] } }),
            "config.to[0]",
        ),
        (
            json!({ "name": "a", "kind": "webhook", "config": { "url": "https://a.example/" }, "x": 1 }),
            "x",
        ),
    ] {
        app.post("/api/v1/channels", &owner, body)
            .await
            .assert_status(422)
            .assert_field_error(field);
    }

    let two_errors = json!({ "name": "a/b", "kind": "email", "config": { "to": ["x"] } });
    app.post("/api/v1/channels", &owner, two_errors)
        .await
        .assert_status(422)
        .assert_field_error("name")
        .assert_field_error("config.to[0]");
    assert_eq!(app.get("/api/v1/channels", &owner).await.json()["items"], json!([]));

    app.post("/api/v1/channels", &owner, webhook("on-call")).await.assert_status(201);
    app.post("/api/v1/channels", &owner, webhook("on-call"))
        .await
        .assert_status(409)
        .assert_field_error("name");
}

#[tokio::test]
async fn patch_updates_only_specified_channel_fields() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let channel = app.post("/api/v1/channels", &owner, webhook("on-call")).await.json();
    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    let patch = async |body| app.request(Method::PATCH, &path, &owner, body).await;

    let patch_response =
        patch(json!({ "enabled": false, "default": false })).await.assert_status(200);
    assert_eq!(patch_response.headers["etag"], "\"2\"");
    let updated_channel = patch_response.json();
    assert_eq!(updated_channel["disabled_reason"], "disabled by hand");
    assert_eq!(updated_channel["config"]["url"], "https://example.com/hook");
    let updated_channel =
        patch(json!({ "enabled": true, "name": "renamed" })).await.assert_status(200).json();
    assert_eq!(
        (&updated_channel["enabled"], &updated_channel["name"]),
        (&json!(true), &json!("renamed"))
    );

    patch(json!({ "config": { "url": "gopher://x" } }))
        .await
        .assert_status(422)
        .assert_field_error("config.url");
    patch(json!({ "kind": "email" })).await.assert_status(422).assert_field_error("kind");
    let stale_request = http::Request::patch(&path)
        .header("authorization", format!("Bearer {owner}"))
        .header("content-type", "application/json")
        .header("if-match", "\"1\"")
        .body(json!({ "default": true }).to_string().into());
    app.send(stale_request.unwrap()).await.assert_status(412);
}

#[tokio::test]
async fn referenced_channel_cannot_be_deleted() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let channel = app.post("/api/v1/channels", &owner, webhook("on-call")).await.json();
    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    let monitor =
        json!({ "name": "shop", "target": "https://example.com/", "notify": ["on-call"] });
    let monitor = app.post("/api/v1/monitors", &owner, monitor).await.assert_status(201).json();
    let unrelated_monitor = json!({ "name": "other", "target": "https://example.com/",
        "labels": { "team": "on-call" } });
    app.post("/api/v1/monitors", &owner, unrelated_monitor).await.assert_status(201);

    let error =
        app.request(Method::DELETE, &path, &owner, Value::Null).await.assert_status(409).json();
    let detail = error["detail"].as_str().unwrap();
    assert!(detail.ends_with(": shop"), "{detail}");
    app.request(Method::PATCH, &path, &owner, json!({ "name": "x" })).await.assert_status(200);
    app.request(Method::DELETE, &path, &owner, Value::Null).await.assert_status(409);

    let monitor = format!("/api/v1/monitors/{}", monitor["id"].as_str().unwrap());
    app.request(Method::DELETE, &monitor, &owner, Value::Null).await.assert_status(204);
    app.request(Method::DELETE, &path, &owner, Value::Null).await.assert_status(204);
    app.get(&path, &owner).await.assert_status(404);
}

#[tokio::test]
async fn test_notification_reports_delivery_error() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let body = json!({ "name": "inside", "kind": "webhook",
        "config": { "url": "https://127.0.0.1:1/hook" } });
    let channel = app.post("/api/v1/channels", &owner, body).await.assert_status(201).json();
    let path = format!("/api/v1/channels/{}/test", channel["id"].as_str().unwrap());
    let result = app.post(&path, &owner, Value::Null).await.assert_status(200).json();
    assert_eq!(result["accepted"], false);
    let error = result["results"][0]["error"].as_str().unwrap();
    assert!(error.contains("add it to [egress] allow"), "{error}");
}

#[tokio::test]
async fn dead_letters_are_replayed_or_discarded_once() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let created_channel = app.post("/api/v1/channels", &owner, webhook("on-call")).await.json();
    let channel = created_channel["id"].as_str().unwrap();
    let mut dead_letter_ids = Vec::new();
    for _ in 0..3 {
        dead_letter_ids.push(insert_dead_letter(&app, organisation, channel).await.to_string());
    }

    let first_page =
        app.get("/api/v1/dead-letters?limit=2", &owner).await.assert_status(200).json();
    assert_eq!(first_page["items"].as_array().unwrap().len(), 2);
    let first_item = &first_page["items"][0];
    assert_eq!(first_item["id"], dead_letter_ids[0].as_str());
    assert_eq!(
        (&first_item["channel"], &first_item["subject"]),
        (&json!("on-call"), &json!("shop"))
    );
    assert_eq!(first_item["last_error"], "answered 500");
    assert_eq!(first_item["may_have_arrived"], true);
    let cursor = first_page["next_cursor"].as_str().unwrap();
    let second_page =
        app.get(&format!("/api/v1/dead-letters?cursor={cursor}"), &owner).await.json();
    assert_eq!(second_page["items"][0]["id"], dead_letter_ids[2].as_str());

    let post_action = async |id: &str, action: &str| {
        app.post(&format!("/api/v1/dead-letters/{id}/{action}"), &owner, Value::Null).await
    };
    let replayed_delivery =
        post_action(&dead_letter_ids[0], "replay").await.assert_status(200).json();
    assert_eq!(
        (&replayed_delivery["state"], &replayed_delivery["attempts"]),
        (&json!("pending"), &json!(0))
    );
    post_action(&dead_letter_ids[0], "replay").await.assert_status(404);
    post_action(&dead_letter_ids[1], "discard").await.assert_status(204);
    post_action(&dead_letter_ids[1], "replay").await.assert_status(404);
    let path = format!("/api/v1/dead-letters/{}", dead_letter_ids[2]);
    app.request(Method::DELETE, &path, &owner, Value::Null).await.assert_status(204);
    assert_eq!(app.get("/api/v1/dead-letters", &owner).await.json()["items"], json!([]));
}

#[tokio::test]
async fn dead_letter_replay_requires_enabled_channel() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let created_channel = app.post("/api/v1/channels", &owner, webhook("on-call")).await.json();
    let channel = created_channel["id"].as_str().unwrap();
    let dead_letter_id = insert_dead_letter(&app, organisation, channel).await;
    let path = format!("/api/v1/channels/{channel}");

    app.request(Method::PATCH, &path, &owner, json!({ "enabled": false })).await.assert_status(200);
    let replay_path = format!("/api/v1/dead-letters/{dead_letter_id}/replay");
    app.post(&replay_path, &owner, Value::Null).await.assert_status(409);
    app.request(Method::PATCH, &path, &owner, json!({ "enabled": true })).await.assert_status(200);
    app.post(&replay_path, &owner, Value::Null).await.assert_status(200);

    app.request(Method::DELETE, &path, &owner, Value::Null).await.assert_status(204);
    let mut tx = app.shared.store.read().await.unwrap();
    let delivery = deliveries::get(&mut tx, organisation, dead_letter_id).await.unwrap().unwrap();
    assert_eq!(delivery.state.to_string(), "discarded");
}

#[tokio::test]
async fn channel_templates_can_be_previewed_saved_and_reset() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let templates =
        json!({ "title": "{{labels.team}}: {{subject.name}} {{verdict}}", "text": "{{lasted}}" });
    let mut draft = json!({ "kind": "custom", "templates": templates,
        "config": { "url": "https://example.com/", "body": { "a": "{{headline}}" } } });
    let preview =
        app.post("/api/v1/channels/preview", &owner, draft.clone()).await.assert_status(200).json();
    assert_eq!(preview["items"][0]["title"], "payments: checkout-api down");
    assert_eq!(preview["items"][0]["body"], json!({ "a": "payments: checkout-api down" }));
    assert_eq!(preview["items"][2]["text"], "1m 30s");

    draft["name"] = json!("own");
    let channel = app.post("/api/v1/channels", &owner, draft).await.assert_status(201).json();
    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    assert_eq!(app.get(&path, &owner).await.json()["templates"], templates);
    let patch = async |body| app.request(Method::PATCH, &path, &owner, body).await;
    let invalid_template = json!({ "templates": { "title": "{{monitor}}" } });
    patch(invalid_template).await.assert_status(422).assert_field_error("templates.title");
    let updated_channel = patch(json!({ "templates": null })).await.assert_status(200).json();
    assert_eq!(updated_channel["templates"], json!({}));
}

#[tokio::test]
async fn bulk_dead_letter_replay_skips_disabled_channels() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let mut paths = Vec::new();
    for name in ["one", "two"] {
        let channel =
            app.post("/api/v1/channels", &owner, webhook(name)).await.assert_status(201).json();
        let id = channel["id"].as_str().unwrap();
        paths.push(format!("/api/v1/channels/{id}"));
        insert_dead_letter(&app, organisation, id).await;
        insert_dead_letter(&app, organisation, id).await;
    }

    let replay = async |body| app.post("/api/v1/dead-letters/replay", &owner, body).await;
    replay(json!({ "channel": "three" })).await.assert_status(422).assert_field_error("channel");
    let out_of_range =
        replay(json!({ "to": "2020-01-01T00:00:00Z" })).await.assert_status(200).json();
    assert_eq!(out_of_range["replayed"], 0);
    assert_eq!(replay(json!({ "channel": "one" })).await.assert_status(200).json()["replayed"], 2);

    app.request(Method::PATCH, &paths[1], &owner, json!({ "enabled": false }))
        .await
        .assert_status(200);
    let result = replay(json!({})).await.assert_status(200).json();
    assert_eq!(
        result,
        json!({ "replayed": 0, "delivered": 0, "failed": 0, "disabled_channels": ["two"],
        "warnings": ["Skipped the disabled channel two. Enable it and try again."] })
    );
}

#[tokio::test]
async fn notification_options_are_audited_and_survive_unrelated_patch() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let options = |channel: &Value| json!([channel["send_resolved"], channel["include_response"]]);
    let channel = app.post("/api/v1/channels", &owner, webhook("tickets")).await.json();
    assert_eq!(options(&channel), json!([true, false]));

    let path = format!("/api/v1/channels/{}", channel["id"].as_str().unwrap());
    for patch in
        [json!({ "send_resolved": false, "include_response": true }), json!({ "default": false })]
    {
        app.request(Method::PATCH, &path, &owner, patch).await.assert_status(200);
        assert_eq!(options(&app.get(&path, &owner).await.json()), json!([false, true]));
    }
    let audit = app.get("/api/v1/audit-log", &owner).await.json();
    let entry = audit["items"][1].to_string();
    assert!(entry.contains("send_resolved") && entry.contains("include_response"), "{audit}");
}
