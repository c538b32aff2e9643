//! Tests for bulk monitor updates and recurring maintenance windows.

use http::Method;
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::suppressions;
use hyperverge_test_fixtures::app::App;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

const HOUR_MS: TimeDelta = TimeDelta::from_hours(1);
const DAY_MS: TimeDelta = TimeDelta::from_days(1);

#[tokio::test]
async fn what_cannot_change_is_named_and_the_rest_changes() {
    on_both(async |store| {
        let app = App::over(store);
        let (_, token) = app.organisation().await;
        let mut ids = Vec::new();
        for (name, kind) in [("shop", "http"), ("search", "http"), ("gateway", "icmp")] {
            let target = if kind == "icmp" { "example.com" } else { "https://example.com/" };
            let monitor = json!({ "name": name, "kind": kind, "target": target, "labels": { "team": "web" } });
            ids.push(app.post("/monitors", &token, monitor).await.expect(201).json()["id"].clone());
        }

        let change = async |body: Value| app.call(Method::PATCH, "/api/v1/monitors", &token, body).await;
        let mut body = json!({ "select": { "labels": { "team": "web" } }, "dry_run": true,
            "change": { "interval": "5m", "expect": { "status": ["204"] } } });
        let interval = async || {
            let path = format!("/monitors/{}", ids[0].as_str().unwrap());
            app.get(&path, &token).await.expect(200).json()["interval"].clone()
        };
        for (dry_run, then) in [(true, "1m"), (false, "5m")] {
            body["dry_run"] = json!(dry_run);
            let came = change(body.clone()).await.expect(200).json();
            assert_eq!((&came["changed"], &came["refused"][1]), (&json!(2), &Value::Null), "{came}");
            assert_eq!(came["refused"][0]["name"], "gateway");
            assert!(came["refused"][0]["errors"][0]["field"].as_str().unwrap().starts_with("expect"));
            assert_eq!(interval().await, then);
        }

        let named = |change: Value| json!({ "select": { "ids": ids }, "change": change });
        change(named(json!({ "name": "one" }))).await.expect(422).names("change.name");
        let off = change(named(json!({ "enabled": false }))).await.expect(200).json();
        assert_eq!(off, json!({ "changed": 3, "refused": [] }));
        change(json!({ "select": {}, "change": {} })).await.expect(422).names("select");
    })
    .await;
}

fn at(ms: Timestamp) -> Value {
    serde_json::to_value(ApiTimestamp::from(ms)).unwrap()
}

#[tokio::test]
async fn maintenance_comes_again_until_it_is_ended() {
    on_both(async |store| {
        let app = App::over(store);
        let (organisation, token) = app.organisation().await;
        let now = app.shared.store.now().await.unwrap();
        let begins = now - 3 * DAY_MS + HOUR_MS;
        let body = json!({ "name": "backup", "matchers": { "monitors": ["*"] },
            "starts_at": at(begins), "ends_at": at(begins + HOUR_MS), "repeats": { "time_zone": "UTC" } });
        let path = "/api/v1/maintenance-windows";
        let made = app.post(path, &token, body.clone()).await.expect(201).json();
        // The start time is moved forward to the next occurrence.
        assert_eq!((&made["starts_at"], &made["state"]), (&at(now + HOUR_MS), &json!("pending")));
        assert_eq!(made["next_starts_at"], made["starts_at"]);

        let active = async |ms: Timestamp| {
            let mut tx = app.shared.store.read().await.unwrap();
            suppressions::list_active(&mut tx, organisation, ms).await.unwrap()
        };
        let tenth = now + 10 * DAY_MS + HOUR_MS;
        assert_eq!(active(tenth).await[0].ends_at, tenth + HOUR_MS);
        assert!(active(tenth - TimeDelta::from_millis(1)).await.is_empty());

        let one = format!("{path}/{}", made["id"].as_str().unwrap());
        let mut renamed = made.clone();
        renamed["name"] = json!("copies");
        renamed["repeats"]["until"] = at(tenth);
        app.call(Method::PATCH, &one, &token, renamed).await.expect(200);
        assert!(active(tenth).await.is_empty(), "the last one was on the day before");
        assert_eq!(active(tenth - DAY_MS).await[0].text, "copies");
        let other = json!({ "repeats": { "time_zone": "Asia/Tokyo" } });
        app.call(Method::PATCH, &one, &token, other).await.expect(422).names("repeats");
        app.call(Method::DELETE, &one, &token, Value::Null).await.expect(204);
        assert!(active(now + HOUR_MS).await.is_empty());

        let mut nowhere = body;
        nowhere["repeats"]["time_zone"] = json!("Berlin");
        app.post(path, &token, nowhere).await.expect(422).names("repeats.time_zone");
    })
    .await;
}
