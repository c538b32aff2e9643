//! Tests for notifications about failed heartbeat monitors.

use super::heartbeats::send_ping;
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::Notice;
use hyperverge_control_scheduler::correlator::{self, Correlator};
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn each_failed_job_sends_own_notification_with_latest_log() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (_, owner) = app.create_organisation().await;
        let config = json!({ "url": "http://127.0.0.1:9/" });
        let channel = json!({ "name": "hook", "kind": "webhook", "config": config });
        app.post("/api/v1/channels", &owner, channel).await.assert_status(201);
        for (name, last_output) in [("backup", "\u{1b}[31mdisk full\u{1b}[0m"), ("invoices", "")] {
            let job = json!({ "name": name, "kind": "heartbeat", "target": "nightly run" });
            let monitor = app.post("/api/v1/monitors", &owner, job).await.assert_status(201).json();
            let id = monitor["id"].as_str().unwrap();
            let heartbeat =
                app.get(&format!("/api/v1/monitors/{id}/heartbeat"), &owner).await.json();
            let url = heartbeat["url"].as_str().unwrap();
            let ping = &url[url.find("/ping/").unwrap()..];
            assert_eq!(send_ping(&app, ping, "all done").await, 200);
            assert_eq!(send_ping(&app, &format!("{ping}/3"), last_output).await, 200);
        }

        let mut tx = app.shared.store.begin().await.unwrap();
        tx.execute("UPDATE page_intents SET due_at = 1", params![]).await.unwrap();
        tx.commit().await.unwrap();
        correlator::run_once(&app.shared, &mut Correlator::new(clock::new_id())).await.unwrap();

        let mut tx = app.shared.store.begin().await.unwrap();
        let rows = tx.fetch_all("SELECT notice FROM deliveries", params![]).await.unwrap();
        let notices = rows.iter().map(|row| row.json::<Notice>("notice").unwrap());
        let mut sent_notifications: Vec<_> = notices
            .map(|notice| (notice.subject.name, notice.output, notice.group.is_some()))
            .collect();
        sent_notifications.sort();
        let backup = ("backup".to_owned(), Some("disk full".to_owned()), false);
        assert_eq!(sent_notifications, [backup, ("invoices".to_owned(), None, false)]);
    })
    .await;
}
