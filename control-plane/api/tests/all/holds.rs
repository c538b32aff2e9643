//! Tests for creating, listing and expiring silences and maintenance windows, and for retaining
//! them after expiry.

use axum::body::Body;
use http::{Method, Request};
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::suppressions;
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

const HOUR: TimeDelta = TimeDelta::from_hours(1);

/// The API path and text field name of each kind of suppression.
const SUPPRESSION_KINDS: [(&str, &str); 2] =
    [("/api/v1/silences", "comment"), ("/api/v1/maintenance-windows", "name")];

async fn now(app: &TestApp) -> Timestamp {
    app.shared.store.now().await.unwrap()
}

fn timestamp_json(timestamp: Timestamp) -> Value {
    serde_json::to_value(ApiTimestamp::from(timestamp)).unwrap()
}

fn suppression_body(text_field: &str, starts_at: Option<Timestamp>, ends_at: Timestamp) -> Value {
    json!({ text_field: "the move", "matchers": { "monitors": ["shop"] },
        "starts_at": starts_at.map(timestamp_json), "ends_at": timestamp_json(ends_at) })
}

/// Returns the name or comment of each silence or maintenance window that is active at `time`.
async fn active_suppressions(
    app: &TestApp,
    organisation: OrganisationId,
    time: Timestamp,
) -> Vec<String> {
    let mut tx = app.shared.store.read().await.unwrap();
    let rows = suppressions::list_active(&mut tx, organisation, time).await.unwrap();
    rows.into_iter().map(|suppression| suppression.text).collect()
}

#[tokio::test]
async fn silences_and_maintenance_windows_expire_but_remain_readable() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        for (path, text_field) in SUPPRESSION_KINDS {
            let (organisation, token) = app.create_organisation().await;
            let now = now(&app).await;
            let body = suppression_body(text_field, None, now + HOUR);
            let response = app.post(path, &token, body).await.assert_status(201);
            assert_eq!(response.headers["etag"], "\"1\"");
            let suppression = response.json();
            assert_eq!(
                (&suppression["state"], &suppression[text_field]),
                (&json!("active"), &json!("the move"))
            );
            let item_path = format!("{path}/{}", suppression["id"].as_str().unwrap());
            assert_eq!(app.get(&item_path, &token).await.assert_status(200).json(), suppression);
            assert_eq!(
                active_suppressions(&app, organisation, now + HOUR - TimeDelta::from_millis(1))
                    .await,
                ["the move"]
            );
            assert!(
                active_suppressions(&app, organisation, now + HOUR).await.is_empty(),
                "its end"
            );

            let extension =
                json!({ "ends_at": timestamp_json(now + 2 * HOUR), text_field: "it takes longer" });
            let patch_response =
                app.request(Method::PATCH, &item_path, &token, extension).await.assert_status(200);
            assert_eq!(patch_response.headers["etag"], "\"2\"");
            assert_eq!(
                active_suppressions(&app, organisation, now + HOUR).await,
                ["it takes longer"]
            );

            for _ in 0..2 {
                app.request(Method::DELETE, &item_path, &token, Value::Null)
                    .await
                    .assert_status(204);
            }
            let expired_suppression = app.get(&item_path, &token).await.assert_status(200).json();
            assert_eq!(
                (&expired_suppression["state"], &expired_suppression["revision"]),
                (&json!("expired"), &json!(3))
            );
            assert!(active_suppressions(&app, organisation, now + HOUR).await.is_empty());
            let ended_at: Timestamp = {
                let timestamp: ApiTimestamp =
                    expired_suppression["ends_at"].as_str().unwrap().parse().unwrap();
                timestamp.into()
            };
            let started_at: ApiTimestamp =
                expired_suppression["starts_at"].as_str().unwrap().parse().unwrap();
            if ended_at > Timestamp::from(started_at) {
                assert_eq!(
                    active_suppressions(&app, organisation, ended_at - TimeDelta::MILLISECOND)
                        .await
                        .len(),
                    1,
                    "the past stays"
                );
            }
            let late_extension = json!({ "ends_at": timestamp_json(now + 9 * HOUR) });
            app.request(Method::PATCH, &item_path, &token, late_extension).await.assert_status(409);
        }
    })
    .await;
}

#[tokio::test]
async fn silences_and_maintenance_windows_are_listed_newest_first_and_filterable() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (_, token) = app.create_organisation().await;
        for (path, text_field) in SUPPRESSION_KINDS {
            let now = now(&app).await;
            let mut ids = Vec::new();
            for starts_at in [None, Some(now + HOUR), Some(Timestamp::from_millis(1))] {
                let body = suppression_body(text_field, starts_at, now + 2 * HOUR);
                let suppression = app.post(path, &token, body).await.assert_status(201).json();
                ids.push(suppression["id"].as_str().unwrap().to_owned());
            }
            let list_ids = async |query: &str| {
                let page =
                    app.get(&format!("{path}?{query}"), &token).await.assert_status(200).json();
                let items = page["items"].as_array().unwrap().clone();
                let ids = items.iter().map(|item| item["id"].as_str().unwrap().to_owned());
                (ids.collect::<Vec<_>>(), page["next_cursor"].as_str().map(str::to_owned))
            };

            let [first_id, pending_id, third_id] = ids.as_slice() else { unreachable!() };
            let (all_ids, _) = list_ids("").await;
            assert_eq!(all_ids, [third_id.clone(), pending_id.clone(), first_id.clone()]);
            assert_eq!(list_ids("active=true").await.0, [third_id.clone(), first_id.clone()]);
            assert_eq!(list_ids("active=false").await.0, [pending_id.as_str()]);

            let (page, cursor) = list_ids("active=true&limit=1").await;
            assert_eq!(page, [third_id.as_str()]);
            let cursor = cursor.unwrap();
            let (second_page, cursor) =
                list_ids(&format!("active=true&limit=1&cursor={cursor}")).await;
            assert_eq!((second_page, cursor), (vec![first_id.clone()], None));
            app.get(&format!("{path}?active=maybe"), &token)
                .await
                .assert_status(422)
                .assert_field_error("active");

            let pending_path = format!("{path}/{pending_id}");
            app.request(Method::DELETE, &pending_path, &token, Value::Null)
                .await
                .assert_status(204);
            let state = app.get(&pending_path, &token).await.json()["state"].clone();
            assert_eq!(state, "expired", "ended before it began");
        }
    })
    .await;
}

#[tokio::test]
async fn invalid_silences_and_maintenance_windows_are_rejected() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let now = now(&app).await;
    for (path, text_field) in SUPPRESSION_KINDS {
        let body_with = |field: &str, value: Value| {
            let mut body = suppression_body(text_field, None, now + HOUR);
            body[field] = value;
            body
        };
        for (field, body) in [
            (text_field, body_with(text_field, json!(""))),
            (text_field, body_with(text_field, json!("a\nb"))),
            (text_field, body_with(text_field, json!("x".repeat(501)))),
            ("matchers", body_with("matchers", json!({}))),
            ("matchers", body_with("matchers", json!([]))),
            ("matchers.monitors[0]", body_with("matchers", json!({ "monitors": ["a/b"] }))),
            ("matchers.labels.team", body_with("matchers", json!({ "labels": { "team": "" } }))),
            ("matchers.team", body_with("matchers", json!({ "team": "x" }))),
            ("ends_at", body_with("ends_at", Value::Null)),
            ("ends_at", body_with("ends_at", json!("tomorrow"))),
            ("ends_at", body_with("ends_at", timestamp_json(now - TimeDelta::from_millis(1)))),
            ("ends_at", body_with("starts_at", timestamp_json(now + HOUR))),
            ("ends_at", body_with("ends_at", timestamp_json(now + 401 * 24 * HOUR))),
            ("starts_at", body_with("starts_at", json!(5))),
            ("forever", body_with("forever", json!(true))),
        ] {
            app.post(path, &token, body).await.assert_status(422).assert_field_error(field);
        }
        let error = app.post(path, &token, body_with("ends_at", json!("soon"))).await.json();
        let message = error["errors"][0]["rule"].as_str().unwrap();
        assert!(message.starts_with("must be a time such as"), "{message}");
        assert_eq!(app.get(path, &token).await.json()["items"], json!([]));

        let create_response = app
            .post(path, &token, suppression_body(text_field, None, now + HOUR))
            .await
            .assert_status(201);
        let item_path = format!("{path}/{}", create_response.json()["id"].as_str().unwrap());
        for (field, body) in [
            ("ends_at", json!({ "ends_at": timestamp_json(Timestamp::from_millis(1)) })),
            (text_field, json!({ text_field: " " })),
            ("matchers", json!({ "matchers": { "monitors": ["*"] } })),
            ("starts_at", json!({ "starts_at": timestamp_json(now) })),
        ] {
            app.request(Method::PATCH, &item_path, &token, body)
                .await
                .assert_status(422)
                .assert_field_error(field);
        }
    }
}

#[tokio::test]
async fn notification_routing_dry_run_reports_active_maintenance_window() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let monitor = json!({ "name": "shop", "target": "https://example.com/" });
    app.post("/api/v1/monitors", &token, monitor).await.assert_status(201);
    let now = now(&app).await;
    for (path, text_field, hours) in [
        (SUPPRESSION_KINDS[0].0, SUPPRESSION_KINDS[0].1, 1),
        (SUPPRESSION_KINDS[1].0, SUPPRESSION_KINDS[1].1, 2),
    ] {
        app.post(path, &token, suppression_body(text_field, None, now + hours * HOUR))
            .await
            .assert_status(201);
    }

    let suppressed_result =
        app.post("/api/v1/routes/test", &token, json!({ "monitor": "shop" })).await.json();
    assert_eq!(
        (&suppressed_result["hold"]["kind"], &suppressed_result["hold"]["name"]),
        (&json!("maintenance"), &json!("the move"))
    );
    assert_eq!(suppressed_result["hold"]["until"], timestamp_json(now + 2 * HOUR));
    let unsuppressed_result = app.post("/api/v1/routes/test", &token, json!({})).await.json();
    assert_eq!(unsuppressed_result["hold"], Value::Null);
}

#[tokio::test]
async fn silences_and_maintenance_windows_list_nonexistent_monitor_names() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (_, token) = app.create_organisation().await;
        let monitor = |name: &str| json!({ "name": name, "target": "https://example.com/" });
        app.post("/api/v1/monitors", &token, monitor("shop")).await.assert_status(201);
        let ends_at = timestamp_json(now(&app).await + HOUR);
        for (index, (path, text_field)) in SUPPRESSION_KINDS.into_iter().enumerate() {
            let future_monitor = format!("later-{index}");
            let matchers = json!({ "monitors": ["shpo", "shop", "*", future_monitor] });
            let body = json!({ text_field: "a", "matchers": matchers, "ends_at": ends_at });
            let suppression = app.post(path, &token, body).await.assert_status(201).json();
            let unknown_monitors = json!(["shpo", future_monitor]);
            assert_eq!(suppression["unknown_monitors"], unknown_monitors);
            let item_path = format!("{path}/{}", suppression["id"].as_str().unwrap());
            let original_response = app.get(&item_path, &token).await.assert_status(200);
            let resubmit_response = app
                .request(Method::PATCH, &item_path, &token, original_response.json())
                .await
                .assert_status(200);
            assert_eq!(resubmit_response.json(), suppression, "nothing changed");
            let page = app.get(path, &token).await.assert_status(200).json();
            assert_eq!(page["items"][0]["unknown_monitors"], unknown_monitors);

            app.post("/api/v1/monitors", &token, monitor(&future_monitor)).await.assert_status(201);
            let updated_response = app.get(&item_path, &token).await.assert_status(200);
            assert_eq!(updated_response.json()["unknown_monitors"], json!(["shpo"]));
            assert_ne!(
                updated_response.headers["etag"], original_response.headers["etag"],
                "clients keep answers by tag"
            );
            let request = Request::patch(&item_path)
                .header("authorization", format!("Bearer {token}"))
                .header("content-type", "application/json")
                .header("if-match", &original_response.headers["etag"]);
            let patch_body = json!({ text_field: "b" }).to_string();
            let patch_response =
                app.send(request.body(Body::from(patch_body)).unwrap()).await.assert_status(200);
            assert_eq!(patch_response.headers["etag"], "\"2\"");
        }
    })
    .await;
}

#[tokio::test]
async fn route_test_shows_which_dependencies_suppress_the_alert() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (_, token) = app.create_organisation().await;
        let target = "https://example.com/";
        for monitor in [
            json!({ "name": "cache", "target": target, "labels": { "severity": "warning" } }),
            json!({ "name": "db", "target": target }),
            json!({ "name": "shop", "target": target, "depends_on": ["cache", "db"] }),
        ] {
            app.post("/api/v1/monitors", &token, monitor).await.assert_status(201);
        }

        for (severity, cache_suppresses) in [("critical", false), ("warning", true)] {
            let request = json!({ "monitor": "shop", "severity": severity });
            let result = app.post("/api/v1/routes/test", &token, request).await.json();
            let expected = json!([
                { "name": "cache", "suppresses": cache_suppresses, "is_down": false },
                { "name": "db", "suppresses": true, "is_down": false },
            ]);
            assert_eq!(result["dependencies"], expected, "{severity}");
        }
    })
    .await;
}
