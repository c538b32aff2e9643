//! Tests for applying configuration files from multiple teams, covering resource ownership,
//! renames, viewer dry runs and maintenance windows.

use super::named_secrets::Team;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::params;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

fn monitor(name: &str, path: &str) -> Value {
    json!({ "kind": "monitor", "name": name, "target": format!("https://a.test/{path}"), "labels": { "tier": 1 } })
}

async fn apply(team: &Team, source: &str, resources: Value, mut body: Value) -> Value {
    (body["source"], body["resources"]) = (json!(source), resources);
    team.app.post("/api/v1/apply", &team.editor, body).await.expect(200).json()
}

async fn get(team: &Team, path: &str) -> Value {
    team.app.get(&format!("/api/v1/{path}"), &team.admin).await.expect(200).json()
}

#[tokio::test]
async fn source_changes_only_its_own_resources() {
    on_both(async |store| {
        let (team, own) = (Team::new(store).await, json!({ "take_over": false, "prune": true }));
        apply(&team, "payments", json!([monitor("api", "payments")]), own.clone()).await;
        let mut renamed = monitor("other", "search");
        renamed["renamed_from"] = json!("api");
        for wanted in [monitor("API", "search"), renamed] {
            let refused = apply(&team, "search", json!([wanted]), own.clone()).await;
            assert!(refused["items"][0]["errors"][0]["rule"].to_string().contains("payments"));
        }
        assert_eq!(get(&team, "monitors/api").await["source"], "payments");

        // Older clients don't send `take_over`, and take ownership implicitly.
        let taken = apply(&team, "search", json!([monitor("api", "payments")]), json!({})).await;
        assert_eq!(taken["items"][0]["changes"], json!({ "applied_by": ["payments", "search"] }));
        assert_eq!(
            get(&team, "audit-log").await["items"][0]["changes"],
            taken["items"][0]["changes"]
        );

        let rename = json!({ "from": "search", "to": "find" });
        team.app.post("/api/v1/sources/rename", &team.admin, rename).await.expect(200);
        assert_eq!(
            get(&team, "sources").await["items"],
            json!([{ "name": "find", "resources": 1 }])
        );
    })
    .await;
}

#[tokio::test]
async fn repositories_with_one_name_keep_their_own_resources() {
    on_both(async |store| {
        let team = Team::new(store).await;
        let send = async |repository: Option<&str>, name: &str, take_over: bool| {
            let body = json!({ "repository": repository, "take_over": take_over, "prune": true });
            apply(&team, "git", json!([monitor(name, "")]), body).await
        };

        // A repository adopts resources created by an older client that sends no repository name.
        // That client can still apply them afterwards.
        send(None, "a", false).await;
        for repository in [Some("shop/git"), None] {
            assert_eq!(send(repository, "a", false).await["unchanged"], 1);
        }
        let refused = send(Some("search/git"), "a", false).await;
        assert!(refused["items"][0]["errors"][0]["rule"].to_string().contains("shop/git"));
        send(Some("search/git"), "b", false).await;
        assert_eq!(get(&team, "sources").await["items"][0]["resources"], 2);

        let taken = send(Some("search/git"), "a", true).await;
        assert_eq!(taken["items"][0]["changes"]["applied_by"], json!(["shop/git", "search/git"]));
        assert_eq!(taken["items"][1]["action"], "ended");
        assert_eq!(send(None, "c", false).await["items"][1]["action"], "ended");
    })
    .await;
}

#[tokio::test]
async fn channel_loses_the_templates_that_its_file_drops() {
    on_both(async |store| {
        let team = Team::new(store).await;
        let plain = json!({ "kind": "Channel", "type": "pagerduty", "name": "a", "config": { "routing_key": "k" } });
        apply(&team, "git", json!([plain]), json!({})).await;
        let (usual, mut own) = (get(&team, "channels/a").await["templates"].clone(), plain.clone());
        own["templates"] = json!({ "title": "Ours: {{headline}}" });
        for (channel, is_usual) in [(own, false), (plain.clone(), true)] {
            apply(&team, "git", json!([channel]), json!({})).await;
            assert_eq!(get(&team, "channels/a").await["templates"] == usual, is_usual);
        }
        assert_eq!(apply(&team, "git", json!([plain]), json!({})).await["unchanged"], 1);
    })
    .await;
}

#[tokio::test]
async fn renamed_from_keeps_the_monitor() {
    on_both(async |store| {
        let (team, prune) = (Team::new(store).await, json!({ "prune": true }));
        apply(&team, "git", json!([monitor("old", "")]), prune.clone()).await;
        let (id, mut new) = (get(&team, "monitors/old").await["id"].clone(), monitor("new", ""));
        new["renamed_from"] = json!("old");
        for unchanged in [0, 2] {
            let done = apply(&team, "git", json!([monitor("old", "b"), new]), prune.clone()).await;
            assert_eq!((&done["applied"], &done["unchanged"]), (&json!(true), &json!(unchanged)));
            assert_eq!(get(&team, "monitors/new").await["id"], id);
        }
    })
    .await;
}

#[tokio::test]
async fn prune_warns_of_another_folder() {
    on_both(async |store| {
        let team = Team::new(store).await;
        apply(&team, "git", json!([monitor("a", "")]), json!({ "paths": ["teams/a"] })).await;
        for (path, is_warned) in [("teams/b", true), ("teams", false), (".", false)] {
            let options = json!({ "paths": [path], "prune": true, "dry_run": true });
            let shown = apply(&team, "git", json!([monitor("b", "")]), options).await;
            assert_eq!(shown["items"][1]["warnings"].is_array(), is_warned, "{path}");
        }
    })
    .await;
}

#[tokio::test]
async fn viewer_compares_without_learning_secrets() {
    on_both(async |store| {
        let team = Team::new(store).await;
        let viewer = team.app.member(team.organisation, Role::Viewer).await;
        let files = |token: &str| {
            let mut monitor = monitor("a", "");
            monitor["http"] = json!({ "auth": { "bearer": token } });
            json!([monitor, { "kind": "Channel", "type": "pagerduty", "name": "a", "config": { "routing_key": token } }])
        };
        apply(&team, "git", files("right"), json!({})).await;

        for token in ["right", "wrong"] {
            let body = json!({ "source": "git", "resources": files(token), "dry_run": true });
            let shown = team.app.post("/api/v1/apply", &viewer, body).await.expect(200).json();
            assert_eq!(shown, json!({ "applied": false, "unchanged": 2, "items": [] }));
        }
        assert_eq!(apply(&team, "git", files("wrong"), json!({})).await["unchanged"], 0);
    })
    .await;
}

#[tokio::test]
async fn window_applies_again_whatever_the_time() {
    on_both(async |store| {
        let (team, prune) = (Team::new(store).await, json!({ "prune": true }));
        let soon = hyperverge_api_types::Timestamp::from(
            hyperverge_control_base::clock::wall() + TimeDelta::from_hours(1),
        );
        let window = |name: &str, starts_at: Value, ends_at: Value, repeats: Value| {
            json!({ "kind": "maintenance-window", "name": name, "matchers": { "monitors": ["*"] },
                "starts_at": starts_at, "ends_at": ends_at, "repeats": repeats })
        };
        let (start, end) = (json!("2024-01-07T02:00:00Z"), json!("2024-01-07T04:00:00Z"));
        let begun = hyperverge_api_types::Timestamp(soon.0 - 7_200_000);
        let mut files = json!([
            window(
                "weekly",
                start.clone(),
                end.clone(),
                json!({ "on": ["sunday"], "time_zone": "Europe/Berlin" })
            ),
            window("begun", json!(begun), json!(soon), Value::Null),
            window("from now", Value::Null, json!(soon), Value::Null),
            window("over", start, end, Value::Null),
        ]);
        assert_eq!(apply(&team, "git", files.clone(), prune.clone()).await["unchanged"], 1);
        assert_eq!(apply(&team, "git", files.clone(), prune.clone()).await["unchanged"], 4);

        files[0]["repeats"]["on"] = json!(["monday"]);
        let moved = apply(&team, "git", files.clone(), prune.clone()).await;
        assert_eq!(
            (&moved["items"][0]["action"], &moved["unchanged"]),
            (&json!("changed"), &json!(3))
        );
        assert_eq!(apply(&team, "git", files, prune).await["unchanged"], 4);
        let mut tx = team.app.shared.store.read().await.unwrap();
        let rows = tx.fetch_all("SELECT id FROM suppressions", params![]).await.unwrap();
        assert_eq!(rows.len(), 4, "the old weekly window stays as it was");
    })
    .await;
}

#[tokio::test]
async fn gate_sends_no_secret_to_another_host() {
    on_both(async |store| {
        let team = Team::new(store).await;
        let mut files =
            json!([monitor("open", "x"), monitor("paused", ""), monitor("signed", "?token=abcd")]);
        files[1]["enabled"] = json!(false);
        apply(&team, "git", files, json!({})).await;

        let test = async |body: Value| team.app.post("/api/v1/tests", &team.editor, body).await;
        test(json!({ "labels": { "tier": "2" } })).await.expect(422).names("labels");
        let done = test(json!({ "labels": { "tier": "1" }, "base_url": "https://b.test" })).await;
        let done = done.expect(200).json();
        let item = |name: &str| {
            done["items"].as_array().unwrap().iter().find(|it| it["name"] == name).unwrap()
        };
        assert_eq!(item("open")["target"], "https://b.test/x");
        assert_eq!(item("open")["check"]["verdict"], "unknown", "no region has checked it");
        assert_eq!(item("paused")["skipped"], "it is paused");
        assert_eq!(
            (&item("signed")["errors"][0]["field"], &item("signed")["check"]),
            (&json!("target"), &Value::Null)
        );
    })
    .await;
}
