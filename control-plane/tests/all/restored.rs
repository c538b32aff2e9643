//! Tests that restoring a backup doesn't send stale notifications, and that ongoing failures are
//! notified again.

use hyperverge_control_core::notification::NoticeKind::{self, Opened, Resolved};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_plane::backup::{Settled, settle};
use hyperverge_control_store::{deliveries, params};
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

/// Returns the kind and subject of each pending notification, excluding dead letters.
async fn pending(scene: &Scene) -> Vec<(NoticeKind, String)> {
    let mut tx = scene.fixture.shared.store.read().await.unwrap();
    let sql = "SELECT notice FROM deliveries WHERE state = 'pending' ORDER BY id";
    let rows = tx.fetch_all(sql, params![]).await.unwrap();
    let notices = rows.iter().map(|row| row.json("notice").unwrap());
    let said =
        |notice: hyperverge_control_core::notification::Notice| (notice.kind, notice.subject.name);
    notices.map(said).collect()
}

async fn go_on(scene: &mut Scene) {
    for _ in 0..3 {
        scene.everything_is_due().await;
        scene.round().await;
    }
}

async fn restored(scene: &Scene) -> Settled {
    let settled = settle(&scene.fixture.shared.store).await.unwrap();
    let again = settle(&scene.fixture.shared.store).await.unwrap();
    assert_eq!(again.count, 0, "once is enough");
    settled
}

#[tokio::test]
async fn waiting_alert_is_withheld_and_sent_anew_only_if_still_true() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        // One alert is already in the outbox, while the other hasn't been queued yet.
        let sent = scene.monitor("sent", "a.example", json!({})).await;
        scene.see(&[sent], &[0, 1]).await;
        scene.everything_is_due().await;
        scene.round().await;
        let soon = scene.monitor("soon", "b.example", json!({})).await;
        scene.see(&[soon], &[0, 1]).await;

        let settled = restored(&scene).await;
        let held: Vec<_> = settled.unsent.iter().map(|one| one.subject.as_str()).collect();
        assert_eq!((settled.count, held), (2, vec!["sent", "soon"]));
        assert_eq!(settled.unsent[0].destination, Some(("hook".into(), String::new())));
        assert_eq!(settled.unsent[1].destination, None);
        assert!(scene.incidents().await.iter().all(|incident| incident.resolved_at.is_some()));
        go_on(&mut scene).await;
        assert_eq!(pending(&scene).await, []);

        scene.see(&[sent], &[]).await;
        scene.see(&[soon], &[0, 1]).await;
        go_on(&mut scene).await;
        assert_eq!(pending(&scene).await, [(Opened, "soon".to_owned())]);
        let mut tx = scene.begin().await;
        let dead = deliveries::list_dead_letters(&mut tx, scene.organisation(), None, 9).await.unwrap();
        assert_eq!(dead.len(), 1);
        let why = dead[0].last_error.as_deref().unwrap();
        assert!(why.starts_with("not sent: it waited in a backup"), "{why}");
    })
    .await;
}

#[tokio::test]
async fn an_alert_that_people_know_of_ends_with_one_notification() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let shop = scene.monitor("shop", "a.example", json!({})).await;
        scene.see(&[shop], &[0, 1]).await;
        go_on(&mut scene).await;
        let mut tx = scene.begin().await;
        tx.execute("UPDATE deliveries SET state = 'delivered'", params![]).await.unwrap();
        tx.commit().await.unwrap();

        assert_eq!(restored(&scene).await.count, 0);
        scene.see(&[shop], &[0, 1]).await;
        go_on(&mut scene).await;
        assert_eq!(pending(&scene).await, [], "people know that it is down");
        scene.see(&[shop], &[]).await;
        go_on(&mut scene).await;
        assert_eq!(pending(&scene).await, [(Resolved, "shop".to_owned())]);
    })
    .await;
}

#[tokio::test]
async fn a_group_that_nobody_was_notified_of_ends_with_its_members() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        scene.see(&[one, two], &[0, 1]).await;
        go_on(&mut scene).await;
        assert_eq!(pending(&scene).await.len(), 1, "one for both");

        assert_eq!(restored(&scene).await.count, 1);
        assert!(scene.incidents().await.iter().all(|incident| incident.resolved_at.is_some()));
        scene.see(&[one, two], &[]).await;
        go_on(&mut scene).await;
        assert_eq!(pending(&scene).await, []);
    })
    .await;
}

#[tokio::test]
async fn sign_ins_and_enrolment_tokens_of_the_backup_end() {
    on_both(async |store| {
        let scene = Scene::new(store, 1).await;
        let id = scene.organisation();
        let mut tx = scene.begin().await;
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

        restored(&scene).await;
        let mut tx = scene.begin().await;
        let usable = "SELECT (SELECT COUNT(*) FROM sessions WHERE revoked_at IS NULL)
            + (SELECT COUNT(*) FROM enrollment_tokens WHERE expires_at > 8000000000000) AS n";
        let row = tx.fetch_optional(usable, params![]).await.unwrap().unwrap();
        assert_eq!(row.get::<i64>("n").unwrap(), 0);
    })
    .await;
}

#[tokio::test]
async fn updates_and_reports_that_waited_are_listed_and_not_sent() {
    const ROWS: [&str; 5] = [
        "INSERT INTO status_pages (organisation_id, id, name, title, published, parts, revision, created_at, updated_at)
            VALUES ($1, $1, 'store', '', TRUE, '[]', 1, 1, 1)",
        "INSERT INTO status_posts (organisation_id, id, page_id, kind, title, parts, starts_at, updates, revision, created_at, updated_at)
            VALUES ($1, $1, $1, 'incident', 'Cards fail', '[]', 1, '[]', 1, 1, 1)",
        "INSERT INTO status_subscribers VALUES ($1, $1, $1, 'webhook', 'a', 1, NULL, FALSE)",
        "INSERT INTO status_letters (organisation_id, subscriber_id, post_id, page_id, kind, said_at, attempts, next_at)
            VALUES ($1, $1, $1, $1, 'webhook', 1, 0, 1)",
        r#"INSERT INTO report_schedules (organisation_id, id, name, spec, revision, created_at, updated_at, due_at)
            VALUES ($1, $1, 'acme', '{"name":"acme","to":["a@example.com"],"every":"month"}', 1, 1, 1, 1)"#,
    ];
    const WAITING: &str = "SELECT next_at FROM status_letters
        UNION ALL SELECT next_at FROM report_mails WHERE next_at IS NOT NULL";
    on_both(async |store| {
        let scene = Scene::new(store, 1).await;
        let mut tx = scene.begin().await;
        for sql in ROWS {
            tx.execute(sql, params![scene.organisation()]).await.unwrap();
        }
        let due_at = tx.now().await.unwrap() - TimeDelta::from_days(32);
        tx.execute("UPDATE report_schedules SET due_at = $1", params![due_at]).await.unwrap();
        tx.commit().await.unwrap();

        let mut listed = restored(&scene).await.unsent;
        listed.dedup_by_key(|it| it.kind.clone());
        let listed: Vec<_> = listed.iter().map(|it| (&*it.kind, &*it.subject)).collect();
        assert_eq!(listed, [("update", "Cards fail"), ("report", "acme")]);
        assert!(scene.begin().await.fetch_all(WAITING, params![]).await.unwrap().is_empty());
    })
    .await;
}
