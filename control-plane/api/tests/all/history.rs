//! Tests for uptime history, charts, per-region incident timelines and database capacity.

use crate::results::watched;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::App;
use hyperverge_test_fixtures::seed::opened;
use serde_json::{Value, json};
use uuid::Uuid;

const HOUR_MS: TimeDelta = TimeDelta::from_hours(1);
const DAY_MS: TimeDelta = TimeDelta::from_days(1);

/// Replaces the verdict history with the given `(age, verdict)` pairs, and returns the current
/// time.
async fn stood(
    app: &App,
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
    for (ago, verdict) in verdicts {
        tx.execute(SQL, params![organisation, monitor, now - *ago, *verdict]).await.unwrap();
    }
    tx.commit().await.unwrap();
    now
}

#[tokio::test]
async fn uptime_is_time_and_leaves_maintenance_out() {
    let app = App::new().await;
    let (organisation, token) = app.organisation().await;
    let (_, id) = opened(&app, organisation, "checkout").await;
    let verdicts = [(10 * DAY_MS, "up"), (5 * HOUR_MS, "down"), (4 * HOUR_MS, "up")];
    let now = stood(&app, organisation, &id, &verdicts).await;
    let at = |ago: TimeDelta| (now - ago).to_string();
    let path =
        format!("/api/v1/history?monitor={id}&from={}&to={}", at(8 * HOUR_MS), at(TimeDelta::ZERO));
    let seen = app.get(&path, &token).await.expect(200).json();
    let item = &seen["items"][0];
    assert_eq!(item["monitor"], json!(id));
    assert_eq!((&item["time"]["up"], &item["time"]["down"]), (&json!(25_200.0), &json!(3_600.0)));
    assert_eq!(item["time"]["uptime"], 0.875);
    assert_eq!(item["uptime"]["90"].as_f64(), Some(0.995_833), "{item}");
    let days = item["days"].as_array().unwrap();
    let down: f64 = days.iter().map(|day| day["down"].as_f64().unwrap()).sum();
    assert_eq!(down, 3_600.0, "{days:?}");

    let window =
        "INSERT INTO suppressions (organisation_id, id, kind, text, matchers, starts_at, ends_at,
            revision, created_by, created_at)
        VALUES ($1, $1, 'maintenance', 'work', '{\"monitors\": [\"checkout\"]}', $2, $3, 1, $1, 1)";
    let mut tx = app.shared.store.begin().await.unwrap();
    let times = (now - 5 * HOUR_MS, now - 4 * HOUR_MS - HOUR_MS / 2);
    tx.execute(window, params![organisation, times.0, times.1]).await.unwrap();
    tx.commit().await.unwrap();
    let seen = app.get(&path, &token).await.expect(200).json();
    let time = &seen["items"][0]["time"];
    assert_eq!((&time["down"], &time["maintenance"]), (&json!(1_800.0), &json!(1_800.0)));
}

#[tokio::test]
async fn whose_uptime_must_be_said_and_another_organisation_has_none() {
    let app = App::new().await;
    let (organisation, token) = app.organisation().await;
    let (_, id) = opened(&app, organisation, "checkout").await;
    let (_, other) = app.organisation().await;
    let path = format!("/api/v1/history?monitor={id}");
    assert_eq!(app.get(&path, &other).await.expect(200).json(), json!({ "items": [] }));
    let many = vec![id.as_str(); 101].join(",");
    for (query, field) in [
        (String::new(), "monitor"),
        ("monitor=checkout".to_owned(), "monitor"),
        (format!("monitor={many}"), "monitor"),
        (format!("monitor={id}&days=401"), "days"),
        (format!("monitor={id}&from=2020-01-02&to=2020-01-01"), "from"),
    ] {
        app.get(&format!("/api/v1/history?{query}"), &token).await.expect(422).names(field);
    }
}

#[tokio::test]
async fn a_chart_has_a_point_for_each_step() {
    let app = App::new().await;
    let (organisation, token) = app.organisation().await;
    let id = watched(&app, organisation, &token).await;
    let times = "from=2026-01-31T12:00Z&to=2026-01-31T13:00Z&points=60";
    let path = format!("/api/v1/monitors/{id}/series?{times}");
    let seen = app.get(&path, &token).await.expect(200).json();
    assert_eq!((&seen["step"], &seen["from"]), (&json!("1m"), &json!("2026-01-31T12:00:00.000Z")));
    let regions = seen["regions"].as_array().unwrap();
    assert_eq!(regions.len(), 2);
    let points = regions[0]["points"].as_array().unwrap();
    assert_eq!((points.len(), &points[2]["state"]), (60, &json!("down")));
    let checks: i64 = points.iter().map(|point| point["checks"].as_i64().unwrap()).sum();
    assert_eq!(checks, 3);
    assert_eq!(points[3]["state"], "unknown");

    let long = format!("/api/v1/monitors/{id}/series?from=2026-01-01&to=2026-03-01&region=eu-west");
    let seen = app.get(&long, &token).await.expect(200).json();
    assert_eq!((&seen["step"], seen["regions"].as_array().unwrap().len()), (&json!("6h"), 1));

    for (query, field) in [("points=0", "points"), ("from=2030-01-01", "from")] {
        let path = format!("/api/v1/monitors/{id}/series?{query}");
        app.get(&path, &token).await.expect(422).names(field);
    }
    let unknown = format!("/api/v1/monitors/{}/series", Uuid::from_u128(1));
    app.get(&unknown, &token).await.expect(404);
}

#[tokio::test]
async fn an_incident_is_shown_region_by_region() {
    let app = App::new().await;
    let (organisation, token) = app.organisation().await;
    let monitor = watched(&app, organisation, &token).await;
    let (incident, other) = opened(&app, organisation, "search").await;
    let mut tx = app.shared.store.begin().await.unwrap();
    // Move the first monitor's results to the incident's monitor. Their timestamps match the start
    // of the incident.
    let series = "UPDATE series SET monitor_id = $1";
    let other: MonitorId = other.parse().unwrap();
    tx.execute(series, params![other]).await.unwrap();
    tx.commit().await.unwrap();
    assert_ne!(monitor, other.to_string());

    let path = format!("/api/v1/incidents/{incident}/lanes");
    let seen = app.get(&path, &token).await.expect(200).json();
    let regions = seen["regions"].as_array().unwrap();
    let names: Vec<&str> = regions.iter().map(|one| one["region"].as_str().unwrap()).collect();
    assert_eq!(names, ["eu-west", "us-east"]);
    let states: Vec<&Value> =
        regions[0]["spans"].as_array().unwrap().iter().map(|span| &span["state"]).collect();
    assert_eq!(states, ["unknown", "down", "unknown"]);
    assert_eq!(seen["marks"][0]["kind"], "quorum");
    app.get(&format!("/api/v1/incidents/{}/lanes", Uuid::from_u128(1)), &token).await.expect(404);
}

#[tokio::test]
async fn the_size_of_the_database_is_for_admins() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let seen = app.get("/api/v1/capacity?results_days=365", &token).await.expect(200).json();
    assert!(seen["database_bytes"].as_i64().unwrap() > 0);
    let days = |which: &str| seen[which]["results_days"].as_i64().unwrap();
    assert_eq!((days("retention"), days("asked")), (90, 365));
    app.get("/api/v1/capacity?uptime_days=0", &token).await.expect(422).names("uptime_days");
}
