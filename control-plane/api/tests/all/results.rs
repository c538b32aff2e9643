//! Tests for a monitor's current region states and check result history.

use http::Method;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{Micros, TimestampMicros};
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_control_store::{regions, states};
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_fixtures::seed::insert_enrolled_agent;
use serde_json::{Value, json};
use uuid::Uuid;

const FIRST_DUE_AT: TimestampMicros = TimestampMicros::from_micros(1_769_860_800_000_000);

/// Creates a monitor with three results in each of two regions, and returns its ID.
pub(crate) async fn create_monitor_with_results(
    app: &TestApp,
    organisation: OrganisationId,
    token: &str,
) -> String {
    let monitor = json!({ "name": "checkout", "target": "https://example.com/" });
    let created = app.post("/monitors", token, monitor).await.assert_status(201).json();
    let monitor_id: MonitorId = created["id"].as_str().unwrap().parse().unwrap();
    for name in ["eu-west", "us-east"] {
        let agent_id = insert_enrolled_agent(app, organisation, name).await;
        let mut tx = app.shared.store.begin().await.unwrap();
        let region_id =
            regions::find_by_name(&mut tx, organisation, name).await.unwrap().unwrap().id;
        let received_at = tx.now().await.unwrap();
        let origin = Origin {
            organisation_id: organisation,
            region_id,
            agent_id,
            undated: false,
            received_at,
            complete_through: None,
        };
        let rows: Vec<NewResult> = (0..3).map(|slot| failed_result(monitor_id, slot)).collect();
        results::insert(&mut tx, &origin, &rows).await.unwrap();
        tx.commit().await.unwrap();
    }
    monitor_id.to_string()
}

fn failed_result(monitor_id: MonitorId, slot: i64) -> NewResult {
    let due_at = FIRST_DUE_AT + slot * Micros::from_secs(60);
    NewResult {
        monitor_id,
        revision: 1,
        slot,
        due: due_at,
        started: due_at + Micros::from_micros(1_000),
        ended: due_at + Micros::from_micros(52_500),
        outcome: 3,
        reason: Some("status".into()),
        message: Some("HTTP 503".into()),
        resolve: Some(Micros::from_micros(1_500)),
        connect: Some(Micros::from_micros(10_000)),
        processing: Some(Micros::from_micros(40_000)),
        address: Some("192.0.2.7:443".into()),
        status: Some(503),
        sample: Some(b"oops \xff".to_vec()),
        ..NewResult::default()
    }
}

#[tokio::test]
async fn results_are_paginated_newest_first_and_filtered_by_region() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    let id = create_monitor_with_results(&app, organisation, &token).await;
    let mut path = format!("/api/v1/monitors/{id}/results?limit=4");
    let mut entries = Vec::new();
    loop {
        let page = app.get(&path, &token).await.assert_status(200).json();
        for item in page["items"].as_array().unwrap() {
            entries.push((
                item["slot"].as_i64().unwrap(),
                item["region"].as_str().unwrap().to_owned(),
            ));
        }
        let Some(cursor) = page["next_cursor"].as_str() else { break };
        path = format!("/api/v1/monitors/{id}/results?limit=4&cursor={cursor}");
    }
    let slots: Vec<i64> = entries.iter().map(|(slot, _)| *slot).collect();
    assert_eq!(slots, [2, 2, 1, 1, 0, 0]);
    entries.sort();
    entries.dedup();
    assert_eq!(entries.len(), 6, "each once: {entries:?}");

    let path = format!("/api/v1/monitors/{id}/results?region=us-east");
    let page = app.get(&path, &token).await.assert_status(200).json();
    let items = page["items"].as_array().unwrap();
    assert_eq!(items.len(), 3);
    assert!(items.iter().all(|item| item["region"] == "us-east"));
    let latest_result = &items[0];
    assert_eq!(
        (&latest_result["outcome"], &latest_result["status"]),
        (&json!("fail"), &json!(503))
    );
    assert_eq!(latest_result["due_at"], "2026-01-31T12:02:00.000Z");
    assert_eq!(latest_result["phases"]["connect"], 10.0);
    assert!(latest_result["phases"]["tls"].is_null());
    assert_eq!(latest_result["sample"], "oops \u{fffd}");

    app.request(Method::DELETE, &format!("/monitors/{id}"), &token, Value::Null)
        .await
        .assert_status(204);
    let after_delete = app.get(&path, &token).await.assert_status(200).json();
    assert_eq!(after_delete["items"].as_array().unwrap().len(), 3, "history outlives the monitor");
    let unknown_path = format!("/api/v1/monitors/{}/results", Uuid::from_u128(1));
    app.get(&unknown_path, &token).await.assert_status(404);
    let invalid_cursor_path = format!("/api/v1/monitors/{id}/results?cursor=a");
    app.get(&invalid_cursor_path, &token).await.assert_status(422).assert_field_error("cursor");
}

#[tokio::test]
async fn unassigned_region_is_reported_as_unknown() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    let id = create_monitor_with_results(&app, organisation, &token).await;
    let region_states =
        app.get(&format!("/api/v1/monitors/{id}/regions"), &token).await.assert_status(200).json();
    assert_eq!(
        (&region_states["verdict"], &region_states["scope"]),
        (&json!("unknown"), &Value::Null)
    );
    let items = region_states["items"].as_array().unwrap();
    let names: Vec<_> = items.iter().map(|item| item["region"].as_str().unwrap()).collect();
    assert_eq!(names, ["eu-west", "us-east"]);
    for item in items {
        assert_eq!((&item["state"], &item["reason"]), (&json!("unknown"), &json!("unassigned")));
        for field in ["since", "last_result_at", "phases"] {
            assert!(item.as_object().unwrap().contains_key(field), "{field}");
        }
    }

    let overview = app.get("/api/v1/overview", &token).await.assert_status(200).json();
    let row = &overview["items"][0];
    assert_eq!((&row["id"], &row["name"]), (&json!(id), &json!("checkout")));
    assert_eq!(row["items"], region_states["items"]);

    let mut tx = app.shared.store.read().await.unwrap();
    let id: MonitorId = id.parse().unwrap();
    let now = tx.now().await.unwrap();
    let stored_overview =
        states::load_overview(&mut tx, organisation, id, now).await.unwrap().unwrap();
    assert_eq!(stored_overview.items.len(), items.len());
}
