//! Tests the notifications for incidents that already exist at the time of an upgrade.

use crate::causes::add_unrelated_outage;
use crate::replay::ApiFixture;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::alerts::marks;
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

#[tokio::test]
async fn open_acknowledged_and_grouped_alerts_are_not_resent_after_migration() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let config = json!({ "to": ["ann@example.com", "ben@example.com"] });
        api.post("channels", json!({ "name": "mail", "kind": "email", "config": config })).await;
        for name in ["cart", "login", "shop"] {
            api.add_failing_monitor(name, json!({})).await;
        }
        for name in ["archive", "billing"] {
            add_unrelated_outage(&api.env, name).await;
        }
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await.len(), 9);
        for name in ["archive", "login"] {
            api.acknowledge(api.env.incident_for(name).await.id).await;
        }

        // Give the deliveries the shape that version 0.4.0 stored, and migrate them.
        api.env.deliver_all().await;
        api.execute("ALTER TABLE deliveries DROP COLUMN is_outdated").await;
        api.execute(include_str!(
            "../../../../migrations/sqlite/0044_changed_destinations_compatible.sql"
        ))
        .await;
        let mut tx = api.env.begin().await;
        marks::enqueue_open_incidents(&mut tx, api.env.organisation()).await.unwrap();
        tx.commit().await.unwrap();

        assert_eq!(api.notifications_after(TimeDelta::from_mins(30)).await, [""; 0]);
        assert_eq!(api.env.incident_for("shop").await.acknowledged_at, None);
    })
    .await;
}
