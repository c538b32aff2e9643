//! Tests that past maintenance is matched using the monitor names and labels that applied at the
//! time.

use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::{params, suppressions};
use hyperverge_test_fixtures::editor::{
    EditorClient, HOUR, id_from_path, status_page_json, timestamp_json,
};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

/// Backdates monitor revisions and suppressions by two hours, and records an outage from three
/// hours ago until 30 minutes ago. Returns the current time.
async fn backdate_with_outage(editor: &EditorClient) -> Timestamp {
    let mut tx = editor.app.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    for sql in [
        "UPDATE monitor_revisions SET created_at = created_at - $1",
        "UPDATE suppressions SET starts_at = starts_at - $1, created_at = created_at - $1",
    ] {
        tx.execute(sql, params![2 * HOUR]).await.unwrap();
    }

    let insert_verdict = "INSERT INTO verdicts (organisation_id, monitor_id, since, verdict)
        SELECT organisation_id, id, $1, $2 FROM monitors";
    for (age, state) in [(4 * HOUR, "up"), (3 * HOUR, "down"), (HOUR / 2, "up")] {
        tx.execute(insert_verdict, params![now - age, state]).await.unwrap();
    }
    tx.commit().await.unwrap();
    now
}

/// Returns the seconds of maintenance and downtime between 90 and 30 minutes before `now`.
async fn maintenance_and_downtime(editor: &EditorClient, monitor: &str, now: Timestamp) -> Value {
    let from = now - 3 * HOUR / 2;
    let to = now - HOUR / 2;
    let path = format!(
        "/api/v1/history?monitor={}&from={from}&to={to}",
        id_from_path::<MonitorId>(monitor)
    );
    let time = editor.get(&path).await["items"][0]["time"].clone();
    json!([time["maintenance"], time["down"]])
}

#[tokio::test]
async fn past_uptime_is_unaffected_by_later_edits() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        // Include a NUL character, which PostgreSQL can't parse in JSON.
        let binary_request = json!({ "method": "POST", "body": "a\u{0}b" });
        let spec = json!({ "labels": { "rack": "b4" }, "http": binary_request });
        let matched_by_label = editor.create_monitor("racked", spec).await;
        let matched_by_name = editor.create_monitor("named", json!({})).await;
        let unmatched_monitor = editor.create_monitor("other", json!({})).await;
        let label_window =
            editor.create_maintenance_window(json!({ "labels": { "rack": "b4" } })).await;
        let name_window = editor.create_maintenance_window(json!({ "monitors": ["named"] })).await;
        let now = backdate_with_outage(&editor).await;
        let assert_history_unchanged = async || {
            assert_eq!(
                maintenance_and_downtime(&editor, &matched_by_label, now).await,
                json!([3_600.0, 0.0])
            );
            assert_eq!(
                maintenance_and_downtime(&editor, &matched_by_name, now).await,
                json!([3_600.0, 0.0])
            );
            assert_eq!(
                maintenance_and_downtime(&editor, &unmatched_monitor, now).await,
                json!([0.0, 3_600.0])
            );
        };
        assert_history_unchanged().await;

        editor.patch(&matched_by_label, json!({ "labels": { "rack": "c1" } })).await;
        editor.rename(&matched_by_name, "renamed").await;
        editor
            .patch(&unmatched_monitor, json!({ "name": "named", "labels": { "rack": "b4" } }))
            .await;
        assert_history_unchanged().await;

        editor.delete(&label_window).await;
        editor.delete(&name_window).await;
        editor.rename(&matched_by_name, "renamed-again").await;
        assert_history_unchanged().await;
    })
    .await;
}

#[tokio::test]
async fn status_page_counts_downtime_when_only_some_monitors_are_in_maintenance() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store).await;
        editor.create_monitor("planned", json!({})).await;
        editor.create_monitor("failing", json!({})).await;
        editor.create_maintenance_window(json!({ "monitors": ["planned"] })).await;
        backdate_with_outage(&editor).await;
        editor.create("status-pages", status_page_json(&["planned", "failing"])).await;
        let status = editor.get("/status/store.json").await;
        // The component was up for 1 hour, down for 2.5 hours, then up for 0.5 hours while one
        // monitor was in maintenance.
        let uptime = status["groups"][0]["parts"][0]["uptime"].as_f64().unwrap();
        assert!((0.375..0.38).contains(&uptime), "{uptime}");
    })
    .await;
}

#[tokio::test]
async fn silence_still_applies_after_monitor_is_renamed() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store.clone()).await;
        let monitor = editor.create_monitor("old", json!({})).await;
        editor.create_silence(&["old"]).await;
        let now = backdate_with_outage(&editor).await;
        editor.rename(&monitor, "new").await;
        let new_monitor = editor.create_monitor("old", json!({})).await;

        let organisation = editor.organisation;
        let range = now - HOUR..now + HOUR / 2;
        let mut tx = store.read().await.unwrap();
        let silenced_periods =
            suppressed_periods(&mut tx, organisation, id_from_path(&monitor), &range).await;
        assert_eq!(silenced_periods.unwrap(), std::slice::from_ref(&range));
        let after_rename = tx.now().await.unwrap()..range.end;
        let silenced_periods =
            suppressed_periods(&mut tx, organisation, id_from_path(&new_monitor), &after_rename)
                .await;
        assert_eq!(silenced_periods.unwrap(), []);
        let active_before_rename =
            suppressions::list_historical(&mut tx, organisation, range.start).await.unwrap();
        assert_eq!(active_before_rename[0].matchers.monitors, ["old"]);
    })
    .await;
}

#[tokio::test]
async fn recurring_maintenance_created_mid_occurrence_is_active_immediately() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store.clone()).await;
        let monitor = editor.create_monitor("shop", json!({})).await;
        let now = editor.now().await;
        let start = now - HOUR;
        let end = now + HOUR;
        let body = json!({ "name": "nightly", "matchers": { "monitors": ["*"] },
            "starts_at": timestamp_json(start), "ends_at": timestamp_json(end), "repeats": { "time_zone": "UTC" } });
        let window = editor.get(&editor.create("maintenance-windows", body).await).await;
        assert_eq!((&window["state"], &window["starts_at"]), (&json!("active"), &timestamp_json(start)));

        let organisation = editor.organisation;
        let day = 24 * HOUR;
        let mut tx = store.read().await.unwrap();
        let periods =
            suppressed_periods(&mut tx, organisation, id_from_path(&monitor), &(Timestamp::UNIX_EPOCH..end + day))
                .await;
        let periods = periods.unwrap();
        assert_eq!((timestamp_json(periods[0].start), periods[0].end), (window["created_at"].clone(), end));
        assert_eq!(periods[1], start + day..end + day);
        assert_eq!(
            suppressions::list_active(&mut tx, organisation, now - TimeDelta::from_millis(1))
                .await
                .unwrap(),
            []
        );
    })
    .await;
}

async fn suppressed_periods(
    tx: &mut hyperverge_control_store::Tx,
    organisation: OrganisationId,
    monitor: MonitorId,
    range: &std::ops::Range<Timestamp>,
) -> Result<Vec<std::ops::Range<Timestamp>>, hyperverge_control_store::StoreError> {
    let mut periods =
        suppressions::suppressed_periods(tx, organisation, vec![monitor], range).await?;
    Ok(periods.remove(&monitor).unwrap_or_default())
}
