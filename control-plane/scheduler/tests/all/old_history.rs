//! Tests that retention deletes old revisions, verdicts and notifications unless they are still
//! needed.

use crate::replay::ApiFixture;
use hyperverge_control_base::clock;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_scheduler::retention;
use hyperverge_control_store::{Store, monitors, params};
use hyperverge_test_fixtures::fixture::Fixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

const DAY: TimeDelta = TimeDelta::from_days(1);

async fn query_strings(store: &Store, sql: &'static str) -> Vec<String> {
    store.read().await.unwrap().fetch_as(sql, params![], |row| row.get("found")).await.unwrap()
}

#[tokio::test]
async fn retention_keeps_history_that_is_still_needed() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store.clone()).await;
        let organisation = fixture.organisation;
        let keys = &fixture.shared.keys;
        let days_ago = |days| clock::wall() - days * DAY;
        for (name, deleted_days_ago) in
            [("present", None), ("recent", Some(399)), ("old", Some(401))]
        {
            let id = fixture.create_monitor(name).await;
            let mut tx = store.begin().await.unwrap();
            let mut monitor = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap();
            // The first edit after a restore skips revisions.
            for (days, revision) in [(600, 2), (500, 7)] {
                monitor.revision = revision;
                monitors::replace(
                    &mut tx,
                    keys,
                    organisation,
                    id,
                    monitor.revision,
                    &monitor.spec,
                    days_ago(days),
                )
                .await
                .unwrap();
                let values = params![organisation, id, days_ago(days), format!("{name} {days}")];
                tx.execute("INSERT INTO verdicts VALUES ($1, $2, $3, $4)", values).await.unwrap();
            }
            if let Some(days) = deleted_days_ago {
                monitors::delete(&mut tx, organisation, &monitor, days_ago(days)).await.unwrap();
            }
            tx.commit().await.unwrap();
        }

        retention::run_once(&fixture.shared, clock::new_id(), TimeDelta::ZERO).await.unwrap();
        let revisions = "SELECT CAST(revision AS TEXT) AS found FROM monitor_revisions ORDER BY 1";
        assert_eq!(query_strings(&store, revisions).await, ["7", "7", "8"]);
        let verdicts = "SELECT verdict AS found FROM verdicts ORDER BY 1";
        assert_eq!(query_strings(&store, verdicts).await, ["present 500", "recent 500"]);
    })
    .await;
}

#[tokio::test]
async fn expired_notifications_are_deleted_and_noted_in_explanation() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store.clone(), 3).await;
        for name in ["dead", "old", "open"] {
            let id = api.env.create_monitor(name, &format!("{name}.example"), json!({})).await;
            api.env.set_failing_regions(&[id], &[0, 1, 2]).await;
api.flush_notifications().await;
}
        let old_incident = api.env.incident_for("old").await.id;

        let mut tx = store.begin().await.unwrap();
        for sql in [
            "UPDATE incidents SET state = 'resolved', resolved_at = $1 WHERE subject_name <> 'open'",
            "UPDATE page_intents SET settled_at = $1",
            "UPDATE deliveries SET settled_at = $1, state = CASE WHEN incident_id IN
                (SELECT id FROM incidents WHERE subject_name = 'dead') THEN 'dead' ELSE 'delivered' END",
        ] {
            tx.execute(sql, params![clock::wall() - 401 * DAY]).await.unwrap();
        }
        tx.commit().await.unwrap();

        retention::run_once(&api.env.base.shared, clock::new_id(), TimeDelta::ZERO).await.unwrap();
        let deliveries_sql = "SELECT subject_name AS found FROM incidents
            WHERE id IN (SELECT incident_id FROM deliveries) ORDER BY 1";
        assert_eq!(query_strings(&store, deliveries_sql).await, ["dead", "open"]);
        let notifications_sql = "SELECT subject_name AS found FROM incidents
            WHERE id IN (SELECT incident_id FROM page_intents)";
        assert_eq!(query_strings(&store, notifications_sql).await, ["open"]);
        let summary = api.explain(old_incident).await["summary"].to_string();
        assert!(summary.contains("deleted after 400 days"), "{summary}");
    })
    .await;
}
