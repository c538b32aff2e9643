//! Tests that restoring a backup doesn't send stale notifications, and that ongoing failures are
//! notified again.

use hyperverge_control_core::notification::NoticeKind::{self, Opened, Resolved};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_plane::backup::{CleanupSummary, clean_up_after_restore};
use hyperverge_control_store::{deliveries, params};
use hyperverge_test_fixtures::multi_region::MultiRegionFixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

/// Returns the kind of each pending notification and the name of the affected resource. Dead
/// letters are excluded.
async fn pending_notifications(fixture: &MultiRegionFixture) -> Vec<(NoticeKind, String)> {
    let mut tx = fixture.base.shared.store.read().await.unwrap();
    let sql = "SELECT notice FROM deliveries WHERE state = 'pending' ORDER BY id";
    let rows = tx.fetch_all(sql, params![]).await.unwrap();
    let notices = rows.iter().map(|row| row.json("notice").unwrap());
    let summarise =
        |notice: hyperverge_control_core::notification::Notice| (notice.kind, notice.subject.name);
    notices.map(summarise).collect()
}

async fn run_correlator_rounds(fixture: &mut MultiRegionFixture) {
    for _ in 0..3 {
        fixture.make_notifications_due().await;
        fixture.run_correlator().await;
    }
}

async fn simulate_restore(fixture: &MultiRegionFixture) -> CleanupSummary {
    let cleanup = clean_up_after_restore(&fixture.base.shared.store).await.unwrap();
    let second_cleanup = clean_up_after_restore(&fixture.base.shared.store).await.unwrap();
    assert_eq!(second_cleanup.unsent_count, 0, "once is enough");
    cleanup
}

#[tokio::test]
async fn restore_resends_pending_alert_only_if_monitor_is_still_down() {
    on_both_databases(async |store| {
        let mut fixture = MultiRegionFixture::new(store, 3).await;
        // One alert is already in the outbox, while the other hasn't been queued yet.
        let queued_monitor = fixture.create_monitor("sent", "a.example", json!({})).await;
        fixture.set_failing_regions(&[queued_monitor], &[0, 1]).await;
        fixture.make_notifications_due().await;
        fixture.run_correlator().await;
        let unqueued_monitor = fixture.create_monitor("soon", "b.example", json!({})).await;
        fixture.set_failing_regions(&[unqueued_monitor], &[0, 1]).await;

        let cleanup = simulate_restore(&fixture).await;
        let unsent_subjects: Vec<_> = cleanup
            .unsent_messages
            .iter()
            .map(|notification| notification.subject.as_str())
            .collect();
        assert_eq!((cleanup.unsent_count, unsent_subjects), (2, vec!["sent", "soon"]));
        assert_eq!(cleanup.unsent_messages[0].destination, Some(("hook".into(), String::new())));
        assert_eq!(cleanup.unsent_messages[1].destination, None);
        assert!(fixture.incidents().await.iter().all(|incident| incident.resolved_at.is_some()));
        run_correlator_rounds(&mut fixture).await;
        assert_eq!(pending_notifications(&fixture).await, []);

        fixture.set_failing_regions(&[queued_monitor], &[]).await;
        fixture.set_failing_regions(&[unqueued_monitor], &[0, 1]).await;
        run_correlator_rounds(&mut fixture).await;
        assert_eq!(pending_notifications(&fixture).await, [(Opened, "soon".to_owned())]);
        let mut tx = fixture.begin().await;
        let dead_letters =
            deliveries::list_dead_letters(&mut tx, fixture.organisation(), None, 9).await.unwrap();
        assert_eq!(dead_letters.len(), 1);
        let error = dead_letters[0].last_error.as_deref().unwrap();
        assert!(error.starts_with("not sent, because this notification was restored"), "{error}");
    })
    .await;
}

#[tokio::test]
async fn incident_alerted_before_restore_sends_one_recovery_notification() {
    on_both_databases(async |store| {
        let mut fixture = MultiRegionFixture::new(store, 3).await;
        let shop = fixture.create_monitor("shop", "a.example", json!({})).await;
        fixture.set_failing_regions(&[shop], &[0, 1]).await;
        run_correlator_rounds(&mut fixture).await;
        let mut tx = fixture.begin().await;
        tx.execute("UPDATE deliveries SET state = 'delivered'", params![]).await.unwrap();
        tx.commit().await.unwrap();

        assert_eq!(simulate_restore(&fixture).await.unsent_count, 0);
        fixture.set_failing_regions(&[shop], &[0, 1]).await;
        run_correlator_rounds(&mut fixture).await;
        assert_eq!(pending_notifications(&fixture).await, [], "people know that it is down");
        fixture.set_failing_regions(&[shop], &[]).await;
        run_correlator_rounds(&mut fixture).await;
        assert_eq!(pending_notifications(&fixture).await, [(Resolved, "shop".to_owned())]);
    })
    .await;
}

#[tokio::test]
async fn restore_silently_resolves_incident_group_with_unsent_alert() {
    on_both_databases(async |store| {
        let mut fixture = MultiRegionFixture::new(store, 3).await;
        let first = fixture.create_monitor("one", "edge.example", json!({})).await;
        let second = fixture.create_monitor("two", "edge.example", json!({})).await;
        fixture.set_failing_regions(&[first, second], &[0, 1]).await;
        run_correlator_rounds(&mut fixture).await;
        assert_eq!(pending_notifications(&fixture).await.len(), 1, "one for both");

        assert_eq!(simulate_restore(&fixture).await.unsent_count, 1);
        assert!(fixture.incidents().await.iter().all(|incident| incident.resolved_at.is_some()));
        fixture.set_failing_regions(&[first, second], &[]).await;
        run_correlator_rounds(&mut fixture).await;
        assert_eq!(pending_notifications(&fixture).await, []);
    })
    .await;
}

#[tokio::test]
async fn restore_invalidates_sessions_and_enrolment_tokens() {
    on_both_databases(async |store| {
        let fixture = MultiRegionFixture::new(store, 1).await;
        let id = fixture.organisation();
        let mut tx = fixture.begin().await;
        let rows = [
            "INSERT INTO sessions (organisation_id, id, family_id, user_id, token_hash, generation,
                created_at, expires_at) VALUES ($1, $1, $1, $1, $2, 1, 1, 9000000000000)",
            "INSERT INTO enrollment_tokens (organisation_id, id, secret_hash, region_id, created_at,
                created_by, expires_at) VALUES ($1, $1, $2, $1, 1, $1, 9000000000000)",
        ];
        for row in rows {
            tx.execute(row, params![id, id.as_bytes().as_slice()]).await.unwrap();
        }
        tx.commit().await.unwrap();

        simulate_restore(&fixture).await;
        let mut tx = fixture.begin().await;
        let count_valid_sql = "SELECT (SELECT COUNT(*) FROM sessions WHERE revoked_at IS NULL)
            + (SELECT COUNT(*) FROM enrollment_tokens WHERE expires_at > 8000000000000) AS n";
        let row = tx.fetch_optional(count_valid_sql, params![]).await.unwrap().unwrap();
        assert_eq!(row.get::<i64>("n").unwrap(), 0);
    })
    .await;
}

#[tokio::test]
async fn restore_lists_pending_status_updates_and_reports_without_sending_them() {
    const SETUP_SQL: [&str; 5] = [
        "INSERT INTO status_pages (organisation_id, id, name, title, published, parts, revision, created_at, updated_at)
            VALUES ($1, $1, 'store', '', TRUE, '[]', 1, 1, 1)",
        "INSERT INTO status_posts (organisation_id, id, page_id, kind, title, parts, starts_at, updates, revision, created_at, updated_at)
            VALUES ($1, $1, $1, 'incident', 'Cards fail', '[]', 1, '[]', 1, 1, 1)",
        "INSERT INTO status_subscribers VALUES ($1, $1, $1, 'webhook', 'a', 1, NULL, FALSE, NULL)",
        "INSERT INTO status_letters (organisation_id, subscriber_id, post_id, page_id, kind, said_at, attempts, next_at)
            VALUES ($1, $1, $1, $1, 'webhook', 1, 0, 1)",
        r#"INSERT INTO report_schedules (organisation_id, id, name, spec, revision, created_at, updated_at, due_at)
            VALUES ($1, $1, 'acme', '{"name":"acme","to":["a@example.com"],"every":"month"}', 1, 1, 1, 1)"#,
    ];
    const PENDING_SQL: &str = "SELECT next_at FROM status_letters
        UNION ALL SELECT next_at FROM report_mails WHERE next_at IS NOT NULL";
    on_both_databases(async |store| {
        let fixture = MultiRegionFixture::new(store, 1).await;
        let mut tx = fixture.begin().await;
        for sql in SETUP_SQL {
            tx.execute(sql, params![fixture.organisation()]).await.unwrap();
        }
        let due_at = tx.now().await.unwrap() - TimeDelta::from_days(32);
        tx.execute("UPDATE report_schedules SET due_at = $1", params![due_at]).await.unwrap();
        tx.commit().await.unwrap();

        let mut unsent_messages = simulate_restore(&fixture).await.unsent_messages;
        unsent_messages.dedup_by_key(|entry| entry.kind.clone());
        let unsent_summaries: Vec<_> =
            unsent_messages.iter().map(|entry| (&*entry.kind, &*entry.subject)).collect();
        assert_eq!(unsent_summaries, [("update", "Cards fail"), ("report", "acme")]);
        assert!(fixture.begin().await.fetch_all(PENDING_SQL, params![]).await.unwrap().is_empty());
    })
    .await;
}
