//! Queries every view that shows whether a monitor is healthy.

use super::data_loss::DataLoss;
use super::subjects::Subject;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_test_fixtures::editor::timestamp_json;
use hyperverge_test_fixtures::latency_fixture::LatencyFixture;
use serde_json::{Value, json};

/// Publishes a status page that shows the monitor both alone and combined with the healthy `login`
/// monitor, and creates an SLO for it.
pub(super) async fn publish(env: &LatencyFixture, monitor: &str) {
    let components = json!([{ "name": "Alone", "monitors": [monitor] }, { "name": "Shared", "monitors": [monitor, "login"] }]);
    let page = json!({ "name": "store", "title": "Store", "published": true, "groups": [{ "name": "All", "parts": components }] });
    env.request("POST status-pages", page, 201).await;
    let objective = json!({ "name": "alone", "monitors": [monitor], "target": 2, "alerts": false });
    env.request("POST objectives", objective, 201).await;
}

/// Returns the views that show the failure under test as healthy from the current time onwards.
pub(super) async fn find_healthy_views(
    env: &mut LatencyFixture,
    subject: Subject,
    loss: DataLoss,
    monitor: MonitorId,
) -> Vec<String> {
    let from = timestamp_json(env.now().await);
    env.evaluate_objectives().await;

    let mut healthy_views = Vec::new();
    let incidents = env.get("incidents").await["items"].take();
    let recovered_incidents = incidents
        .as_array()
        .unwrap()
        .iter()
        .filter(|incident| incident["end"]["kind"] == "recovered");
    healthy_views
        .extend(recovered_incidents.map(|incident| format!("incident: {}", incident["summary"])));

    let resolutions = env
        .regions
        .outbox()
        .await
        .into_iter()
        .filter(|(_, notice)| notice.kind == NoticeKind::Resolved);
    let recoveries =
        resolutions.filter(|(_, notice)| notice.resolution().is_none_or(|end| end.is_recovery()));
    healthy_views.extend(recoveries.map(|(_, notice)| format!("notification: {}", notice.summary)));

    if matches!(subject, Subject::Outage | Subject::FailureRate | Subject::Job) {
        let views = uptime_views(env, subject, loss, monitor, from.as_str().unwrap()).await;
        healthy_views.extend(
            views
                .into_iter()
                .filter(|(_, is_healthy)| *is_healthy)
                .map(|(view, _)| view.to_owned()),
        );
    }
    healthy_views
}

async fn uptime_views(
    env: &LatencyFixture,
    subject: Subject,
    loss: DataLoss,
    monitor: MonitorId,
    from: &str,
) -> [(&'static str, bool); 5] {
    let page = env.app.get("/status/store.json", "").await.assert_status(200).json();
    let is_up =
        |component_index: usize| page["groups"][0]["parts"][component_index]["state"] == "up";
    if loss == DataLoss::Pause {
        assert_eq!(page["groups"][0]["parts"][0]["paused"], true);
    }

    let has_uptime = |time: &Value| time["up"].as_f64().unwrap() > 0.0;
    let history = env.get(&format!("history?monitor={monitor}&from={from}")).await;
    let report = env.get(&format!("reports?monitor={}&from={from}", subject.monitor_name())).await;
    let objective = env.get("objectives/alone").await["state"].take();

    // An SLO with remaining budget may legitimately be met while there is data showing that its
    // monitor is failing.
    let has_data =
        !matches!(loss, DataLoss::Pause | DataLoss::AgentOffline | DataLoss::ControlPlaneDowntime)
            || subject == Subject::Job;
    let is_met = objective["budget"]["status"] == "met";
    [
        ("its own part", is_up(0)),
        ("a shared part", is_up(1) && !loss.stops_monitoring()),
        ("history", has_uptime(&history["items"][0]["time"])),
        ("report", has_uptime(&report["total"]["time"])),
        ("objective", is_met && !has_data),
    ]
}
