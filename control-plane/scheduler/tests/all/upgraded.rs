//! Tests an upgrade to a version that notifies users about more kinds of problem. The incidents
//! that already exist must be combined into one notification.

use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::{Dialect, params};
use hyperverge_test_fixtures::multi_region::MultiRegionFixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

/// Returns the migration statement that requeues the notifications suppressed by the older version.
fn requeue_sql(dialect: Dialect) -> &'static str {
    let migration = match dialect {
        Dialect::Sqlite => include_str!("../../../../migrations/sqlite/0006_notifications.sql"),
        Dialect::Postgres => include_str!("../../../../migrations/postgres/0006_notifications.sql"),
    };
    migration.split(';').find(|sql| sql.contains("UPDATE page_intents")).unwrap()
}

#[tokio::test]
async fn monitors_degraded_before_upgrade_share_one_notification() {
    on_both_databases(async |store| {
        let dialect = store.dialect();
        let mut env = MultiRegionFixture::new(store, 3).await;
        let mut ids = Vec::new();
        for name in ["one", "two", "three"] {
            ids.push(env.create_monitor(name, &format!("{name}.example"), json!({})).await);
        }

        let mut tx = env.begin().await;
        env.set_degraded(&mut tx, &ids).await;
        // Simulate the older version, which by default didn't notify about degraded monitors.
        let suppress_notifications_sql =
            "UPDATE page_intents SET settled_at = 1, outcome = 'held', hold_reason = 'x'";
        assert_eq!(tx.execute(suppress_notifications_sql, params![]).await.unwrap(), 3);
        tx.execute("UPDATE incidents SET started_at = started_at - 90000", params![])
            .await
            .unwrap();
        assert_eq!(tx.execute(requeue_sql(dialect), params![]).await.unwrap(), 3);
        let set_upgrade_time = "UPDATE upgrades SET at = $1";
        let now = tx.now().await.unwrap();
        tx.execute(set_upgrade_time, params![now - TimeDelta::from_mins(1)]).await.unwrap();
        tx.commit().await.unwrap();

        env.run_correlator().await;
        assert_eq!(env.outbox().await.len(), 0, "two minutes for the agents to come back");
        env.make_notifications_due().await;
        env.run_correlator().await;
        let outbox = env.outbox().await;
        assert_eq!(outbox.len(), 1, "{outbox:?}");
        let notice = &outbox[0].1;
        assert_eq!(notice.kind, NoticeKind::Opened);
        let group = notice.group.as_ref().unwrap();
        assert_eq!((group.members.len(), outbox[0].0.as_str()), (3, "hook"));
        assert_eq!(group.summary, "3 monitors are degraded or without data");
    })
    .await;
}
