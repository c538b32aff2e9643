//! Tests that scheduled reports are emailed once per period, including periods missed during
//! downtime.

use hyperverge_control_base::settings::{Secret, Settings};
use hyperverge_control_scheduler::report_mails;
use hyperverge_control_store::{params, record};
use hyperverge_test_fixtures::editor::{EditorClient, HOUR};
use hyperverge_test_fixtures::seed::backdate_monitors;
use hyperverge_test_servers::back_ends::on_both_databases;
use hyperverge_test_servers::python::{SmtpServer, remaining_output};
use serde_json::json;

#[tokio::test]
async fn missed_reports_are_emailed_once_and_failures_recorded() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store.clone()).await;
        let mut server = SmtpServer::start().await;
        let mut settings = Settings::clone(&editor.app.shared.settings());
        settings.mail.smtp_url = Secret::new(format!("smtp://127.0.0.1:{}", server.port));
        editor.app.shared.set_settings(settings);

        editor.create_monitor("shop", json!({})).await;
        backdate_monitors(&editor.app).await;
        let mut manifest = json!([{ "kind": "ReportSchedule", "name": "daily", "every": "Daily", "to": "later@example.com, ann@example.com" }]);
        editor.apply(manifest.clone()).await;
        let mut tx = store.begin().await.unwrap();
        tx.execute("UPDATE report_schedules SET due_at = due_at - $1", params![48 * HOUR]).await.unwrap();
        tx.commit().await.unwrap();
        manifest[0]["title"] = json!("<b>Shop");
        editor.apply(manifest).await;

        for _ in 0..2 {
            report_mails::run_once(&editor.app.shared).await.unwrap();
        }
        let first_email = server.next_email().await;
        let second_email = server.next_email().await;
        assert_ne!(first_email.headers["subject"], second_email.headers["subject"]);
        assert!(first_email.text.contains("Average uptime: no data"), "{first_email:?}");
        assert!(first_email.html.contains("&lt;b&gt;Shop</h1>") && !first_email.html.contains("var("), "{first_email:?}");
        assert!(first_email.attachments[0].as_str().unwrap().contains("<h1>&lt;b&gt;Shop</h1>"), "{first_email:?}");
        assert!(first_email.attachments[1].as_str().unwrap().starts_with("monitor,title,"), "{first_email:?}");
        assert_eq!(remaining_output(server).await, "");

        let emails = editor.get("/api/v1/report-schedules/daily").await["state"]["mails"].take();
        assert!(emails[0]["failure"].as_str().unwrap().contains("451") && emails[0]["next_at"].is_string(), "{emails}");
        assert!(emails[1]["sent_at"].is_string() && emails[1]["next_at"].is_null(), "{emails}");
        editor.apply(json!([{ "kind": "Objective", "name": "up", "labels": { "a": "b" }, "target": 99 }])).await;
assert_eq!(editor.get("/api/v1/report-schedules").await["items"], json!([]));
    })
    .await;
}

#[tokio::test]
async fn report_email_waits_for_complete_history() {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store.clone()).await;
        let mut server = SmtpServer::start().await;
        let mut settings = Settings::clone(&editor.app.shared.settings());
        settings.mail.smtp_url = Secret::new(format!("smtp://127.0.0.1:{}", server.port));
        editor.app.shared.set_settings(settings);

        editor.create_monitor("shop", json!({})).await;
        backdate_monitors(&editor.app).await;
        editor
            .create(
                "report-schedules",
                json!({ "name": "daily", "every": "day", "to": ["ann@example.com"] }),
            )
            .await;

        let mut tx = store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        tx.execute("UPDATE report_schedules SET due_at = due_at - $1", params![24 * HOUR])
            .await
            .unwrap();
        record::mark_all_outdated(&mut tx, now - 72 * HOUR, now).await.unwrap();
        tx.commit().await.unwrap();

        report_mails::run_once(&editor.app.shared).await.unwrap();
        let email = editor.get("/api/v1/report-schedules/daily").await["state"]["mails"][0].take();
        assert!(
            email["next_at"].is_string()
                && email["sent_at"].is_null()
                && email["failure"].is_null(),
            "{email}"
        );

        let mut tx = store.begin().await.unwrap();
        for sql in ["DELETE FROM outdated_records", "UPDATE report_mails SET next_at = 1"] {
            tx.execute(sql, params![]).await.unwrap();
        }
        tx.commit().await.unwrap();
        report_mails::run_once(&editor.app.shared).await.unwrap();
        assert!(server.next_email().await.text.contains("Average uptime: no data"));
    })
    .await;
}

#[tokio::test]
async fn report_without_monitors_is_not_emailed() {
    expect_no_email(&[], "selects no monitors").await;
}

#[tokio::test]
async fn report_for_a_period_before_its_monitors_existed_is_not_emailed() {
    expect_no_email(&["shop"], "created after its period ended").await;
}

async fn expect_no_email(monitors: &[&str], reason: &str) {
    on_both_databases(async |store| {
        let editor = EditorClient::new(store.clone()).await;
        for name in monitors {
            editor.create_monitor(name, json!({})).await;
        }
        let schedule = json!({ "name": "daily", "every": "day", "to": ["ann@example.com"] });
        editor.create("report-schedules", schedule).await;
        let mut tx = store.begin().await.unwrap();
        tx.execute("UPDATE report_schedules SET due_at = due_at - $1", params![24 * HOUR])
            .await
            .unwrap();
        tx.commit().await.unwrap();

        report_mails::run_once(&editor.app.shared).await.unwrap();
        let email = editor.get("/api/v1/report-schedules/daily").await["state"]["mails"][0].take();
        assert!(email["failure"].as_str().unwrap().contains(reason), "{email}");
        assert!(email["sent_at"].is_null() && email["next_at"].is_null(), "{email}");
    })
    .await;
}
