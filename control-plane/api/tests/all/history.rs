//! Tests for uptime history, charts, per-region incident timelines and database capacity.

use crate::results::create_monitor_with_results;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_fixtures::seed::insert_open_incident;
use serde_json::{Value, json};
use uuid::Uuid;

const HOUR: TimeDelta = TimeDelta::from_hours(1);
const DAY: TimeDelta = TimeDelta::from_days(1);

/// Replaces the verdict history with the given `(age, verdict)` pairs, and returns the current
/// time.
async fn set_verdict_history(
    app: &TestApp,
    organisation: OrganisationId,
    monitor: &str,
    verdicts: &[(TimeDelta, &str)],
) -> Timestamp {
    const SQL: &str = "INSERT INTO verdicts (organisation_id, monitor_id, since, verdict)
        VALUES ($1, $2, $3, $4)";
    let monitor: MonitorId = monitor.parse().unwrap();
    let mut tx = app.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    tx.execute("DELETE FROM verdicts", params![]).await.unwrap();
    for (age, verdict) in verdicts {
        tx.execute(SQL, params![organisation, monitor, now - *age, *verdict]).await.unwrap();
    }
    tx.commit().await.unwrap();
    now
}

#[tokio::test]
async fn uptime_is_time_weighted_and_excludes_maintenance() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    let (_, id) = insert_open_incident(&app, organisation, "checkout").await;
    let verdicts = [(10 * DAY, "up"), (5 * HOUR, "down"), (4 * HOUR, "up")];
    let now = set_verdict_history(&app, organisation, &id, &verdicts).await;
    let time_ago = |age: TimeDelta| (now - age).to_string();
    let path = format!(
        "/api/v1/history?monitor={id}&from={}&to={}",
        time_ago(8 * HOUR),
        time_ago(TimeDelta::ZERO)
    );
    let history = app.get(&path, &token).await.assert_status(200).json();
    let item = &history["items"][0];
    assert_eq!(item["monitor"], json!(id));
    assert_eq!((&item["time"]["up"], &item["time"]["down"]), (&json!(25_200.0), &json!(3_600.0)));
    assert_eq!(item["time"]["uptime"], 0.875);
    assert_eq!(item["uptime"]["90"].as_f64(), Some(0.995_833), "{item}");
    let days = item["days"].as_array().unwrap();
    let downtime: f64 = days.iter().map(|day| day["down"].as_f64().unwrap()).sum();
    assert_eq!(downtime, 3_600.0, "{days:?}");

    let insert_window =
        "INSERT INTO suppressions (organisation_id, id, kind, text, matchers, starts_at, ends_at,
            revision, created_by, created_at)
        VALUES ($1, $1, 'maintenance', 'work', '{\"monitors\": [\"checkout\"]}', $2, $3, 1, $1, 1)";
    let mut tx = app.shared.store.begin().await.unwrap();
    let times = (now - 5 * HOUR, now - 4 * HOUR - HOUR / 2);
    tx.execute(insert_window, params![organisation, times.0, times.1]).await.unwrap();
    tx.commit().await.unwrap();
    let history = app.get(&path, &token).await.assert_status(200).json();
    let time = &history["items"][0]["time"];
    assert_eq!((&time["down"], &time["maintenance"]), (&json!(1_800.0), &json!(1_800.0)));
}

#[tokio::test]
async fn uptime_history_validates_parameters_and_hides_other_organisations() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    let (_, id) = insert_open_incident(&app, organisation, "checkout").await;
    let (_, other_token) = app.create_organisation().await;
    let path = format!("/api/v1/history?monitor={id}");
    assert_eq!(
        app.get(&path, &other_token).await.assert_status(200).json(),
        json!({ "items": [] })
    );
    let too_many_ids = vec![id.as_str(); 101].join(",");
    for (query, field) in [
        (String::new(), "monitor"),
        ("monitor=checkout".to_owned(), "monitor"),
        (format!("monitor={too_many_ids}"), "monitor"),
        (format!("monitor={id}&days=401"), "days"),
        (format!("monitor={id}&from=2020-01-02&to=2020-01-01"), "from"),
    ] {
        app.get(&format!("/api/v1/history?{query}"), &token)
            .await
            .assert_status(422)
            .assert_field_error(field);
    }
}

#[tokio::test]
async fn monitor_time_series_has_one_point_per_interval() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    let id = create_monitor_with_results(&app, organisation, &token).await;
    let range_query = "from=2026-01-31T12:00Z&to=2026-01-31T13:00Z&points=60";
    let path = format!("/api/v1/monitors/{id}/series?{range_query}");
    let series = app.get(&path, &token).await.assert_status(200).json();
    assert_eq!(
        (&series["step"], &series["from"]),
        (&json!("1m"), &json!("2026-01-31T12:00:00.000Z"))
    );
    let regions = series["regions"].as_array().unwrap();
    assert_eq!(regions.len(), 2);
    let points = regions[0]["points"].as_array().unwrap();
    assert_eq!((points.len(), &points[2]["state"]), (60, &json!("down")));
    let checks: i64 = points.iter().map(|point| point["checks"].as_i64().unwrap()).sum();
    assert_eq!(checks, 3);
    assert_eq!(points[3]["state"], "unknown");

    let long_range_path =
        format!("/api/v1/monitors/{id}/series?from=2026-01-01&to=2026-03-01&region=eu-west");
    let series = app.get(&long_range_path, &token).await.assert_status(200).json();
    assert_eq!((&series["step"], series["regions"].as_array().unwrap().len()), (&json!("6h"), 1));

    for (query, field) in [("points=0", "points"), ("from=2030-01-01", "from")] {
        let path = format!("/api/v1/monitors/{id}/series?{query}");
        app.get(&path, &token).await.assert_status(422).assert_field_error(field);
    }
    let unknown_path = format!("/api/v1/monitors/{}/series", Uuid::from_u128(1));
    app.get(&unknown_path, &token).await.assert_status(404);
}

#[tokio::test]
async fn incident_timeline_shows_state_per_region() {
    let app = TestApp::new().await;
    let (organisation, token) = app.create_organisation().await;
    let monitor = create_monitor_with_results(&app, organisation, &token).await;
    let (incident, incident_monitor) = insert_open_incident(&app, organisation, "search").await;
    let mut tx = app.shared.store.begin().await.unwrap();
    // Move the first monitor's results to the incident's monitor. Their timestamps match the start
    // of the incident.
    let sql = "UPDATE series SET monitor_id = $1";
    let incident_monitor: MonitorId = incident_monitor.parse().unwrap();
    tx.execute(sql, params![incident_monitor]).await.unwrap();
    tx.commit().await.unwrap();
    assert_ne!(monitor, incident_monitor.to_string());

    let path = format!("/api/v1/incidents/{incident}/lanes");
    let timeline = app.get(&path, &token).await.assert_status(200).json();
    let regions = timeline["regions"].as_array().unwrap();
    let names: Vec<&str> =
        regions.iter().map(|region| region["region"].as_str().unwrap()).collect();
    assert_eq!(names, ["eu-west", "us-east"]);
    let states: Vec<&Value> =
        regions[0]["spans"].as_array().unwrap().iter().map(|span| &span["state"]).collect();
    assert_eq!(states, ["unknown", "down", "unknown"]);
    assert_eq!(timeline["marks"][0]["kind"], "quorum");
    app.get(&format!("/api/v1/incidents/{}/lanes", Uuid::from_u128(1)), &token)
        .await
        .assert_status(404);
}

#[tokio::test]
async fn capacity_endpoint_reports_database_size_and_retention_forecast() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let capacity =
        app.get("/api/v1/capacity?results_days=365", &token).await.assert_status(200).json();
    assert!(capacity["database_bytes"].as_i64().unwrap() > 0);
    let days = |field: &str| capacity[field]["results_days"].as_i64().unwrap();
    assert_eq!((days("retention"), days("asked")), (90, 365));
    app.get("/api/v1/capacity?uptime_days=0", &token)
        .await
        .assert_status(422)
        .assert_field_error("uptime_days");
}
