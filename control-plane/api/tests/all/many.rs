//! Tests for bulk monitor updates and recurring maintenance windows.

use http::Method;
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::AuditEntryId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::{params, suppressions};
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};
use uuid::Uuid;

const HOUR: TimeDelta = TimeDelta::from_hours(1);
const DAY: TimeDelta = TimeDelta::from_days(1);

#[tokio::test]
async fn bulk_update_reports_rejected_monitors_and_updates_rest() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (_, token) = app.create_organisation().await;
        let mut ids = Vec::new();
        for (name, kind) in [("shop", "http"), ("search", "http"), ("gateway", "icmp")] {
            let target = if kind == "icmp" { "example.com" } else { "https://example.com/" };
            let monitor = json!({ "name": name, "kind": kind, "target": target, "labels": { "team": "web" } });
            ids.push(app.post("/monitors", &token, monitor).await.assert_status(201).json()["id"].clone());
        }

        let bulk_update = async |body: Value| app.request(Method::PATCH, "/api/v1/monitors", &token, body).await;
        let mut body = json!({ "select": { "labels": { "team": "web" } }, "dry_run": true,
            "change": { "interval": "5m", "expect": { "status": ["204"] } } });
        let get_interval = async || {
            let path = format!("/monitors/{}", ids[0].as_str().unwrap());
            app.get(&path, &token).await.assert_status(200).json()["interval"].clone()
        };
        for (dry_run, expected_interval) in [(true, "1m"), (false, "5m")] {
            body["dry_run"] = json!(dry_run);
            let result = bulk_update(body.clone()).await.assert_status(200).json();
            assert_eq!((&result["changed"], &result["refused"][1]), (&json!(2), &Value::Null), "{result}");
            assert_eq!(result["refused"][0]["name"], "gateway");
            assert!(result["refused"][0]["errors"][0]["field"].as_str().unwrap().starts_with("expect"));
            assert_eq!(get_interval().await, expected_interval);
        }

        let body_with_ids = |change: Value| json!({ "select": { "ids": ids }, "change": change });
        bulk_update(body_with_ids(json!({ "name": "one" }))).await.assert_status(422).assert_field_error("change.name");
        let disable_result = bulk_update(body_with_ids(json!({ "enabled": false }))).await.assert_status(200).json();
        assert_eq!(disable_result, json!({ "changed": 3, "refused": [] }));

        let unknown_id: Uuid = clock::new_id();
        let body = json!({ "select": { "ids": [unknown_id, ids[0]] }, "change": { "interval": "9m" } });
        let result = bulk_update(body).await.assert_status(200).json();
        assert_eq!((&result["changed"], &result["refused"][0]["id"]), (&json!(1), &json!(unknown_id)));
        bulk_update(json!({ "select": {}, "change": {} })).await.assert_status(422).assert_field_error("select");
    })
    .await;
}

#[tokio::test]
async fn bulk_update_covers_over_a_thousand_monitors_and_their_exceptions() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let monitor = |n| json!({ "kind": "Monitor", "name": format!("m{n}"), "target": "https://example.com/", "labels": { "team": "web" } });
    let request = json!({ "source": "git", "resources": Vec::from_iter((0..1_001).map(monitor)) });
    app.post("/api/v1/apply", &token, request).await.assert_status(200);
    let get =
        async |name| app.get(&format!("/monitors/{name}"), &token).await.assert_status(200).json();

    let body = json!({ "select": { "labels": { "team": "web" } }, "change": { "interval": "5m" },
        "exceptions": [{ "ids": [get("m7").await["id"]], "change": { "interval": "7m" } }] });
    let response = app.request(Method::PATCH, "/api/v1/monitors", &token, body).await;
    let expected = json!({ "changed": 1_001, "refused": [], "managed": { "git": 1_001 } });
    assert_eq!(response.assert_status(200).json(), expected);
    assert_eq!([&get("m7").await["interval"], &get("m1000").await["interval"]], ["7m", "5m"]);
}

#[tokio::test]
async fn old_revision_follows_a_rename_after_a_thousand_others() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (organisation, token) = app.create_organisation().await;
        let channel = json!({ "name": "old", "kind": "email", "config": { "to": ["ops@acme.test"] } });
        app.post("/api/v1/channels", &token, channel).await.assert_status(201);
        let monitor = json!({ "name": "shop", "target": "https://example.com/", "notify": ["old"] });
        app.post("/api/v1/monitors", &token, monitor).await.assert_status(201);

        const SQL: &str = r#"INSERT INTO audit_log (organisation_id, id, at, actor_id, actor, origin, action, kind,
            subject_id, subject, changes)
            VALUES ($1, $2, $3, $2, '', '', 'changed', 'monitor', '', 'a', '{"name":["a","b"]}')"#;
        let mut tx = app.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        for _ in 0..1_001 {
            tx.execute(SQL, params![organisation, clock::new_id::<AuditEntryId>(), now]).await.unwrap();
        }
        tx.commit().await.unwrap();
        app.request(Method::PATCH, "/api/v1/channels/old", &token, json!({ "name": "new" })).await.assert_status(200);

        let revisions = app.get("/api/v1/monitors/shop/revisions", &token).await.assert_status(200).json();
        assert_eq!(revisions["items"][1]["spec"]["notify"], json!(["new"]));
    })
    .await;
}

fn timestamp_json(timestamp: Timestamp) -> Value {
    serde_json::to_value(ApiTimestamp::from(timestamp)).unwrap()
}

#[tokio::test]
async fn recurring_maintenance_window_repeats_until_its_end_date() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (organisation, token) = app.create_organisation().await;
        let now = app.shared.store.now().await.unwrap();
        let starts_at = now - 3 * DAY + HOUR;
        let body = json!({ "name": "backup", "matchers": { "monitors": ["*"] },
            "starts_at": timestamp_json(starts_at), "ends_at": timestamp_json(starts_at + HOUR), "repeats": { "time_zone": "UTC" } });
        let path = "/api/v1/maintenance-windows";
        let window = app.post(path, &token, body.clone()).await.assert_status(201).json();
        // The start time is moved forward to the next occurrence.
        assert_eq!((&window["starts_at"], &window["state"]), (&timestamp_json(now + HOUR), &json!("pending")));
        assert_eq!(window["next_starts_at"], window["starts_at"]);

        let active_at = async |time: Timestamp| {
            let mut tx = app.shared.store.read().await.unwrap();
            suppressions::list_active(&mut tx, organisation, time).await.unwrap()
        };
        let tenth_day_start = now + 10 * DAY + HOUR;
        assert_eq!(active_at(tenth_day_start).await[0].ends_at, tenth_day_start + HOUR);
        assert!(active_at(tenth_day_start - TimeDelta::from_millis(1)).await.is_empty());

        let item_path = format!("{path}/{}", window["id"].as_str().unwrap());
        let mut renamed_window = window.clone();
        renamed_window["name"] = json!("copies");
        renamed_window["repeats"]["until"] = timestamp_json(tenth_day_start);
        app.request(Method::PATCH, &item_path, &token, renamed_window).await.assert_status(200);
        assert!(active_at(tenth_day_start).await.is_empty(), "the last one was on the day before");
        assert_eq!(active_at(tenth_day_start - DAY).await[0].text, "copies");
        let time_zone_change = json!({ "repeats": { "time_zone": "Asia/Tokyo" } });
        app.request(Method::PATCH, &item_path, &token, time_zone_change).await.assert_status(422).assert_field_error("repeats");
        app.request(Method::DELETE, &item_path, &token, Value::Null).await.assert_status(204);
        assert!(active_at(now + HOUR).await.is_empty());

        let mut invalid_zone = body;
        invalid_zone["repeats"]["time_zone"] = json!("Berlin");
        app.post(path, &token, invalid_zone).await.assert_status(422).assert_field_error("repeats.time_zone");
    })
    .await;
}
