//! Tests that past maintenance is matched using the monitor names and labels that applied at the
//! time.

use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::{params, suppressions};
use hyperverge_test_fixtures::editor::{Editor, HOUR_MS, id, page, time};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

/// Backdates monitor revisions and suppressions by two hours, and records an outage from three
/// hours ago until 30 minutes ago. Returns the current time.
async fn move_into_an_outage(editor: &Editor) -> Timestamp {
    let mut tx = editor.app.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    for sql in [
        "UPDATE monitor_revisions SET created_at = created_at - $1",
        "UPDATE suppressions SET starts_at = starts_at - $1, created_at = created_at - $1",
    ] {
        tx.execute(sql, params![2 * HOUR_MS]).await.unwrap();
    }

    let verdict = "INSERT INTO verdicts (organisation_id, monitor_id, since, verdict)
        SELECT organisation_id, id, $1, $2 FROM monitors";
    for (ago, word) in [(4 * HOUR_MS, "up"), (3 * HOUR_MS, "down"), (HOUR_MS / 2, "up")] {
        tx.execute(verdict, params![now - ago, word]).await.unwrap();
    }
    tx.commit().await.unwrap();
    now
}

/// Returns the seconds of maintenance and downtime between 90 and 30 minutes before `now`.
async fn spent(editor: &Editor, monitor: &str, now: Timestamp) -> Value {
    let (from, to) = (now - 3 * HOUR_MS / 2, now - HOUR_MS / 2);
    let path = format!("/api/v1/history?monitor={}&from={from}&to={to}", id::<MonitorId>(monitor));
    let time = editor.get(&path).await["items"][0]["time"].clone();
    json!([time["maintenance"], time["down"]])
}

#[tokio::test]
async fn past_uptime_survives_renames_labels_and_the_end_of_a_window() {
    on_both(async |store| {
        let editor = Editor::new(store).await;
        // Include a NUL character, which PostgreSQL can't parse in JSON.
        let binary = json!({ "method": "POST", "body": "a\u{0}b" });
        let racked = json!({ "labels": { "rack": "b4" }, "http": binary });
        let racked = editor.monitor("racked", racked).await;
        let named = editor.monitor("named", json!({})).await;
        let other = editor.monitor("other", json!({})).await;
        let by_label = editor.window(json!({ "labels": { "rack": "b4" } })).await;
        let by_name = editor.window(json!({ "monitors": ["named"] })).await;
        let now = move_into_an_outage(&editor).await;
        let unchanged = async || {
            assert_eq!(spent(&editor, &racked, now).await, json!([3_600.0, 0.0]));
            assert_eq!(spent(&editor, &named, now).await, json!([3_600.0, 0.0]));
            assert_eq!(spent(&editor, &other, now).await, json!([0.0, 3_600.0]));
        };
        unchanged().await;

        editor.patch(&racked, json!({ "labels": { "rack": "c1" } })).await;
        editor.rename(&named, "renamed").await;
        editor.patch(&other, json!({ "name": "named", "labels": { "rack": "b4" } })).await;
        unchanged().await;

        editor.delete(&by_label).await;
        editor.delete(&by_name).await;
        editor.rename(&named, "renamed-again").await;
        unchanged().await;
    })
    .await;
}

#[tokio::test]
async fn part_counts_the_outage_beside_maintenance() {
    on_both(async |store| {
        let editor = Editor::new(store).await;
        editor.monitor("planned", json!({})).await;
        editor.monitor("failing", json!({})).await;
        editor.window(json!({ "monitors": ["planned"] })).await;
        move_into_an_outage(&editor).await;
        editor.create("status-pages", page(&["planned", "failing"])).await;
        let shown = editor.get("/status/store.json").await;
        // The component was up for 1 hour, down for 2.5 hours, then up for 0.5 hours while one
        // monitor was in maintenance.
        let uptime = shown["groups"][0]["parts"][0]["uptime"].as_f64().unwrap();
        assert!((0.375..0.38).contains(&uptime), "{uptime}");
    })
    .await;
}

#[tokio::test]
async fn silence_covers_its_monitor_across_a_rename() {
    on_both(async |store| {
        let editor = Editor::new(store.clone()).await;
        let monitor = editor.monitor("old", json!({})).await;
        editor.silence(&["old"]).await;
        let now = move_into_an_outage(&editor).await;
        editor.rename(&monitor, "new").await;
        let heir = editor.monitor("old", json!({})).await;

        let (organisation, range) = (editor.organisation, now - HOUR_MS..now + HOUR_MS / 2);
        let mut tx = store.read().await.unwrap();
        let covered = covering(&mut tx, organisation, id(&monitor), &range).await;
        assert_eq!(covered.unwrap(), std::slice::from_ref(&range));
        let since_then = tx.now().await.unwrap()..range.end;
        let covered = covering(&mut tx, organisation, id(&heir), &since_then).await;
        assert_eq!(covered.unwrap(), []);
        let then = suppressions::list_historical(&mut tx, organisation, range.start).await.unwrap();
        assert_eq!(then[0].matchers.monitors, ["old"]);
    })
    .await;
}

#[tokio::test]
async fn repeating_window_under_way_is_active_from_its_creation() {
    on_both(async |store| {
        let editor = Editor::new(store.clone()).await;
        let monitor = editor.monitor("shop", json!({})).await;
        let now = editor.now().await;
        let (start, end) = (now - HOUR_MS, now + HOUR_MS);
        let body = json!({ "name": "nightly", "matchers": { "monitors": ["*"] },
            "starts_at": time(start), "ends_at": time(end), "repeats": { "time_zone": "UTC" } });
        let made = editor.get(&editor.create("maintenance-windows", body).await).await;
        assert_eq!((&made["state"], &made["starts_at"]), (&json!("active"), &time(start)));

        let (organisation, day) = (editor.organisation, 24 * HOUR_MS);
        let mut tx = store.read().await.unwrap();
        let times =
            covering(&mut tx, organisation, id(&monitor), &(Timestamp::UNIX_EPOCH..end + day))
                .await;
        let times = times.unwrap();
        assert_eq!((time(times[0].start), times[0].end), (made["created_at"].clone(), end));
        assert_eq!(times[1], start + day..end + day);
        assert_eq!(
            suppressions::list_active(&mut tx, organisation, now - TimeDelta::from_millis(1))
                .await
                .unwrap(),
            []
        );
    })
    .await;
}

async fn covering(
    tx: &mut hyperverge_control_store::Tx,
    organisation: OrganisationId,
    monitor: MonitorId,
    range: &std::ops::Range<Timestamp>,
) -> Result<Vec<std::ops::Range<Timestamp>>, hyperverge_control_store::StoreError> {
    let mut times = suppressions::suppressed_periods(tx, organisation, vec![monitor], range).await?;
    Ok(times.remove(&monitor).unwrap_or_default())
}
