//! Queries every view that shows a subject's health.

use super::subjects::Subject;
use super::ways::Way;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_test_fixtures::checked::Checked;
use hyperverge_test_fixtures::editor::time;
use serde_json::{Value, json};

/// Publishes a status page that shows the monitor both alone and combined with the healthy `login`
/// monitor, and creates an SLO for it.
pub(super) async fn publish(checked: &Checked, monitor: &str) {
    let parts = json!([{ "name": "Alone", "monitors": [monitor] }, { "name": "Shared", "monitors": [monitor, "login"] }]);
    let page = json!({ "name": "store", "title": "Store", "published": true, "groups": [{ "name": "All", "parts": parts }] });
    checked.call("POST status-pages", page, 201).await;
    let objective = json!({ "name": "alone", "monitors": [monitor], "target": 2, "alerts": false });
    checked.call("POST objectives", objective, 201).await;
}

/// Returns the views that show the subject as healthy from the current time onwards.
pub(super) async fn green(
    checked: &mut Checked,
    subject: Subject,
    way: Way,
    monitor: MonitorId,
) -> Vec<String> {
    let from = time(checked.now().await);
    checked.judge().await;

    let mut green = Vec::new();
    let incidents = checked.get("incidents").await["items"].take();
    let recovered =
        incidents.as_array().unwrap().iter().filter(|it| it["end"]["kind"] == "recovered");
    green.extend(recovered.map(|it| format!("incident: {}", it["summary"])));

    let ends =
        checked.scene.outbox().await.into_iter().filter(|(_, it)| it.kind == NoticeKind::Resolved);
    let all_clears = ends.filter(|(_, it)| it.ending().is_none_or(|end| end.is_recovery()));
    green.extend(all_clears.map(|(_, it)| format!("notification: {}", it.summary)));

    if matches!(subject, Subject::Outage | Subject::Rate | Subject::Job) {
        let places = uptime_places(checked, (subject, way), monitor, from.as_str().unwrap()).await;
        green.extend(
            places.into_iter().filter(|(_, is_green)| *is_green).map(|(place, _)| place.to_owned()),
        );
    }
    green
}

async fn uptime_places(
    checked: &Checked,
    (subject, way): (Subject, Way),
    monitor: MonitorId,
    from: &str,
) -> [(&'static str, bool); 5] {
    let page = checked.app.get("/status/store.json", "").await.expect(200).json();
    let is_up = |part: usize| page["groups"][0]["parts"][part]["state"] == "up";
    if way == Way::Pause {
        assert_ne!(page["headline"], "Everything is up", "its own part has no data");
    }

    let has_up_time = |time: &Value| time["up"].as_f64().unwrap() > 0.0;
    let history = checked.get(&format!("history?monitor={monitor}&from={from}")).await;
    let report = checked.get(&format!("reports?monitor={}&from={from}", subject.monitor())).await;
    let objective = checked.get("objectives/alone").await["state"].take();

    // An SLO with remaining budget may legitimately be met while there is data showing that its
    // monitor is failing.
    let is_seen =
        !matches!(way, Way::Pause | Way::LostAgent | Way::OwnAbsence) || subject == Subject::Job;
    let is_met = objective["budget"]["status"] == "met";
    [
        ("its own part", is_up(0)),
        ("a shared part", is_up(1) && !way.stops_watching()),
        ("history", has_up_time(&history["items"][0]["time"])),
        ("report", has_up_time(&report["total"]["time"])),
        ("objective", is_met && !is_seen),
    ]
}
