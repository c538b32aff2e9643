//! Tests that upgrading to a version that notifies about more conditions sends one notification for
//! all pre-existing incidents.

use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::{Dialect, params};
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

/// Returns the migration statement that requeues the notifications suppressed by the older version.
fn rearm(dialect: Dialect) -> &'static str {
    let migration = match dialect {
        Dialect::Sqlite => include_str!("../../../../migrations/sqlite/0006_notifications.sql"),
        Dialect::Postgres => include_str!("../../../../migrations/postgres/0006_notifications.sql"),
    };
    migration.split(';').find(|sql| sql.contains("UPDATE page_intents")).unwrap()
}

#[tokio::test]
async fn what_was_degraded_before_the_upgrade_is_one_notification() {
    on_both(async |store| {
        let dialect = store.dialect();
        let mut scene = Scene::new(store, 3).await;
        let mut old = Vec::new();
        for name in ["one", "two", "three"] {
            old.push(scene.monitor(name, &format!("{name}.example"), json!({})).await);
        }

        let mut tx = scene.begin().await;
        scene.degrade(&mut tx, &old).await;
        // Simulate the older version, which by default didn't notify about degraded monitors.
        let held = "UPDATE page_intents SET settled_at = 1, outcome = 'held', hold_reason = 'x'";
        assert_eq!(tx.execute(held, params![]).await.unwrap(), 3);
        tx.execute("UPDATE incidents SET started_at = started_at - 90000", params![])
            .await
            .unwrap();
        assert_eq!(tx.execute(rearm(dialect), params![]).await.unwrap(), 3);
        let upgraded = "UPDATE upgrades SET at = $1";
        let now = tx.now().await.unwrap();
        tx.execute(upgraded, params![now - TimeDelta::from_mins(1)]).await.unwrap();
        tx.commit().await.unwrap();

        scene.round().await;
        assert_eq!(scene.outbox().await.len(), 0, "two minutes for the agents to come back");
        scene.everything_is_due().await;
        scene.round().await;
        let outbox = scene.outbox().await;
        assert_eq!(outbox.len(), 1, "{outbox:?}");
        let notice = &outbox[0].1;
        assert_eq!(notice.kind, NoticeKind::Opened);
        let group = notice.group.as_ref().unwrap();
        assert_eq!((group.members.len(), outbox[0].0.as_str()), (3, "hook"));
        assert_eq!(group.summary, "3 monitors are degraded or without data");
    })
    .await;
}
