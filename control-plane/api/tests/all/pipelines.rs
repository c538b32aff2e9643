//! Tests for applying configuration files from multiple teams, covering resource ownership,
//! renames, viewer dry runs and maintenance windows.

use super::named_secrets::SecretsFixture;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::params;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

fn monitor(name: &str, path: &str) -> Value {
    json!({ "kind": "monitor", "name": name, "target": format!("https://a.test/{path}"), "labels": { "tier": 1 } })
}

async fn apply(fixture: &SecretsFixture, source: &str, resources: Value, mut body: Value) -> Value {
    (body["source"], body["resources"]) = (json!(source), resources);
    // These tests examine rejections among the items.
    body["strict"] = json!(false);
    fixture.app.post("/api/v1/apply", &fixture.editor_token, body).await.assert_status(200).json()
}

async fn get(fixture: &SecretsFixture, path: &str) -> Value {
    fixture
        .app
        .get(&format!("/api/v1/{path}"), &fixture.admin_token)
        .await
        .assert_status(200)
        .json()
}

#[tokio::test]
async fn apply_rejects_resources_managed_by_another_config_source() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        let options = json!({ "take_over": false, "prune": true });
        apply(&fixture, "payments", json!([monitor("api", "payments")]), options.clone()).await;
        let mut renamed_monitor = monitor("other", "search");
        renamed_monitor["renamed_from"] = json!("api");
        for resource in [monitor("API", "search"), renamed_monitor] {
            let rejection = apply(&fixture, "search", json!([resource]), options.clone()).await;
            assert!(rejection["items"][0]["errors"][0]["rule"].to_string().contains("payments"));
        }
        assert_eq!(get(&fixture, "monitors/api").await["source"], "payments");

        // Without `strict`, `take_over` is the default.
        let takeover =
            apply(&fixture, "search", json!([monitor("api", "payments")]), json!({})).await;
        assert_eq!(
            takeover["items"][0]["changes"],
            json!({ "applied_by": ["payments", "search"] })
        );
        assert_eq!(
            get(&fixture, "audit-log").await["items"][0]["changes"],
            takeover["items"][0]["changes"]
        );

        let rename = json!({ "from": "search", "to": "find" });
        fixture
            .app
            .post("/api/v1/sources/rename", &fixture.admin_token, rename)
            .await
            .assert_status(200);
        assert_eq!(
            get(&fixture, "sources").await["items"],
            json!([{ "name": "find", "resources": 1 }])
        );
    })
    .await;
}

#[tokio::test]
async fn repositories_with_same_source_name_manage_separate_resources() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        let send = async |repository: Option<&str>, name: &str, take_over: bool| {
            let body = json!({ "repository": repository, "take_over": take_over, "prune": true });
            apply(&fixture, "git", json!([monitor(name, "")]), body).await
        };

        // A repository adopts resources created by an older client that sends no repository name.
        // That client can still apply them afterwards.
        send(None, "a", false).await;
        for repository in [Some("shop/git"), None] {
            assert_eq!(send(repository, "a", false).await["unchanged"], 1);
        }
        let rejection = send(Some("search/git"), "a", false).await;
        assert!(rejection["items"][0]["errors"][0]["rule"].to_string().contains("shop/git"));
        send(Some("search/git"), "b", false).await;
        assert_eq!(get(&fixture, "sources").await["items"][0]["resources"], 2);

        let takeover = send(Some("search/git"), "a", true).await;
        assert_eq!(
            takeover["items"][0]["changes"]["applied_by"],
            json!(["shop/git", "search/git"])
        );
        assert_eq!(takeover["items"][1]["action"], "ended");
        assert_eq!(send(None, "c", false).await["items"][1]["action"], "ended");
    })
    .await;
}

#[tokio::test]
async fn omitting_channel_templates_from_config_file_restores_defaults() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        let default_channel = json!({ "kind": "Channel", "type": "pagerduty", "name": "a", "config": { "routing_key": "k" } });
        apply(&fixture, "git", json!([default_channel]), json!({})).await;
        let default_templates = get(&fixture, "channels/a").await["templates"].clone();
        let mut custom_channel = default_channel.clone();
        custom_channel["templates"] = json!({ "title": "Ours: {{headline}}" });
        for (channel, expect_defaults) in [(custom_channel, false), (default_channel.clone(), true)] {
            apply(&fixture, "git", json!([channel]), json!({})).await;
            assert_eq!(get(&fixture, "channels/a").await["templates"] == default_templates, expect_defaults);
        }
        assert_eq!(apply(&fixture, "git", json!([default_channel]), json!({})).await["unchanged"], 1);
    })
    .await;
}

#[tokio::test]
async fn renaming_monitor_in_config_file_preserves_its_id() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        let prune = json!({ "prune": true });
        apply(&fixture, "git", json!([monitor("old", "")]), prune.clone()).await;
        let id = get(&fixture, "monitors/old").await["id"].clone();
        let mut renamed_monitor = monitor("new", "");
        renamed_monitor["renamed_from"] = json!("old");
        for expected_unchanged_count in [0, 2] {
            let result = apply(
                &fixture,
                "git",
                json!([monitor("old", "b"), renamed_monitor]),
                prune.clone(),
            )
            .await;
            assert_eq!(
                (&result["applied"], &result["unchanged"]),
                (&json!(true), &json!(expected_unchanged_count))
            );
            assert_eq!(get(&fixture, "monitors/new").await["id"], id);
        }
    })
    .await;
}

#[tokio::test]
async fn prune_spares_resources_from_other_directory() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        apply(&fixture, "git", json!([monitor("a", "")]), json!({ "paths": ["teams/a"] })).await;
        for (path, is_spared) in [("teams/b", true), ("teams", false), (".", false)] {
            let options = json!({ "paths": [path], "prune": true, "dry_run": true });
            let result = apply(&fixture, "git", json!([monitor("b", "")]), options).await;
            assert_eq!(result["items"][1].is_null(), is_spared, "{path}");
            assert_eq!(result["unread_paths"] == json!(["teams/a"]), is_spared, "{path}");
        }
    })
    .await;
}

#[tokio::test]
async fn viewer_dry_run_does_not_leak_secrets() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        let viewer = fixture.app.create_member_token(fixture.organisation, Role::Viewer).await;
        let resources = |token: &str| {
            let mut monitor = monitor("a", "");
            monitor["http"] = json!({ "auth": { "bearer": token } });
            json!([monitor, { "kind": "Channel", "type": "pagerduty", "name": "a", "config": { "routing_key": token } }])
        };
        apply(&fixture, "git", resources("right"), json!({})).await;

        for token in ["right", "wrong"] {
            let body = json!({ "source": "git", "resources": resources(token), "dry_run": true });
            let result = fixture.app.post("/api/v1/apply", &viewer, body).await.assert_status(200).json();
            assert_eq!(result, json!({ "applied": false, "unchanged": 2, "items": [], "ignores_secrets": true }));
        }
        assert_eq!(apply(&fixture, "git", resources("wrong"), json!({})).await["unchanged"], 0);
    })
    .await;
}

#[tokio::test]
async fn reapplying_maintenance_windows_is_idempotent() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        let prune = json!({ "prune": true });
        let in_one_hour = hyperverge_api_types::Timestamp::from(
            hyperverge_control_base::clock::wall() + TimeDelta::from_hours(1),
        );
        let window = |name: &str, starts_at: Value, ends_at: Value, repeats: Value| {
            json!({ "kind": "maintenance-window", "name": name, "matchers": { "monitors": ["*"] },
                "starts_at": starts_at, "ends_at": ends_at, "repeats": repeats })
        };
        let start = json!("2024-01-07T02:00:00Z");
        let end = json!("2024-01-07T04:00:00Z");
        let one_hour_ago = hyperverge_api_types::Timestamp(in_one_hour.0 - 7_200_000);
        let mut resources = json!([
            window(
                "weekly",
                start.clone(),
                end.clone(),
                json!({ "on": ["sunday"], "time_zone": "Europe/Berlin" })
            ),
            window("begun", json!(one_hour_ago), json!(in_one_hour), Value::Null),
            window("from now", Value::Null, json!(in_one_hour), Value::Null),
            window("over", start, end, Value::Null),
        ]);
        assert_eq!(apply(&fixture, "git", resources.clone(), prune.clone()).await["unchanged"], 1);
        assert_eq!(apply(&fixture, "git", resources.clone(), prune.clone()).await["unchanged"], 4);

        resources[0]["repeats"]["on"] = json!(["monday"]);
        let reschedule_result = apply(&fixture, "git", resources.clone(), prune.clone()).await;
        assert_eq!(
            (&reschedule_result["items"][0]["action"], &reschedule_result["unchanged"]),
            (&json!("changed"), &json!(3))
        );
        assert_eq!(apply(&fixture, "git", resources, prune).await["unchanged"], 4);
        let mut tx = fixture.app.shared.store.read().await.unwrap();
        let rows = tx.fetch_all("SELECT id FROM suppressions", params![]).await.unwrap();
        assert_eq!(rows.len(), 4, "the old weekly window stays as it was");
    })
    .await;
}

#[tokio::test]
async fn deployment_test_does_not_send_secrets_to_other_host() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        let mut resources =
            json!([monitor("open", "x"), monitor("paused", ""), monitor("signed", "?token=abcd")]);
        resources[1]["enabled"] = json!(false);
        apply(&fixture, "git", resources, json!({})).await;

        let run_test = async |body: Value| {
            fixture.app.post("/api/v1/tests", &fixture.editor_token, body).await
        };
        run_test(json!({ "labels": { "tier": "2" } }))
            .await
            .assert_status(422)
            .assert_field_error("labels");
        let response =
            run_test(json!({ "labels": { "tier": "1" }, "base_url": "https://b.test" })).await;
        let result = response.assert_status(200).json();
        let item = |name: &str| {
            result["items"].as_array().unwrap().iter().find(|entry| entry["name"] == name).unwrap()
        };
        assert_eq!(item("open")["target"], "https://b.test/x");
        assert_eq!(item("open")["check"]["verdict"], "unknown", "no region has checked it");
        assert_eq!(item("paused")["skipped"], "the monitor is paused");
        assert_eq!(
            (&item("signed")["errors"][0]["field"], &item("signed")["check"]),
            (&json!("target"), &Value::Null)
        );
    })
    .await;
}
