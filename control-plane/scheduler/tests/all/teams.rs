//! Tests for groups that span several teams, and for handing an outage over to another team.

use crate::replay::{ApiFixture, json_timestamp};
use hyperverge_control_base::clock;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::params;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

const NO_NOTIFICATIONS: [&str; 0] = [];

#[tokio::test]
async fn group_stays_open_while_newly_added_monitor_is_failing() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let never_flaps = json!({ "policy": { "flap": { "changes": 0 } } });
        let initial_members = [
            api.add_failing_monitor("a", never_flaps).await,
            api.add_failing_monitor("b", json!({})).await,
        ];
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened a"]);
        let late_monitor = api.add_failing_monitor("c", json!({})).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, NO_NOTIFICATIONS);
        api.env.set_failing_regions(&initial_members, &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook widened c"]);

        api.env.set_failing_regions(&initial_members[..1], &[0, 1, 2]).await;
        assert_eq!(api.notifications_after(TimeDelta::from_secs(61)).await.len(), 1);
        let group = api.env.outbox().await.pop().unwrap().1.group.unwrap();
        assert_eq!(group.count, 3, "a monitor that fails again counts once");
        api.env.set_failing_regions(&[initial_members[0], late_monitor], &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::from_secs(61)).await, ["hook resolved a"]);
    })
    .await;
}

#[tokio::test]
async fn monitor_joining_group_notifies_its_team_immediately() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.env.create_channel("search", false).await;
        let a = api.add_failing_monitor("a", json!({})).await;
        let b = api.add_failing_monitor("b", json!({})).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened a"]);

        let late_monitor = api
            .add_failing_monitor("c", json!({ "notify": ["search"], "labels": { "team": "c" } }))
            .await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["search opened c"]);
        let summary = api.explain(api.env.incident_for("a").await.id).await["summary"].to_string();
        assert!(summary.contains("hook") && !summary.contains("search"), "{summary}");

        api.env.set_failing_regions(&[late_monitor], &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["search resolved c"]);
        api.env.set_failing_regions(&[a, b], &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook resolved a"]);
        for (channel, notice) in api.env.outbox().await {
            assert_eq!(notice.labels.contains_key("team"), channel == "search");
        }
    })
    .await;
}

#[tokio::test]
async fn partial_recovery_of_grouped_monitor_sends_no_notification() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.env.create_channel("search", false).await;
        let a = api.add_failing_monitor("a", json!({})).await;
        let b = api.add_failing_monitor("b", json!({})).await;
        api.add_failing_monitor("c", json!({ "notify": ["search"] })).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await.len(), 2);
        api.env.set_failing_regions(&[b], &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::from_mins(2)).await, NO_NOTIFICATIONS);

        let mut tx = api.env.begin().await;
        let sql = "UPDATE incidents SET verdict = 'up', scope = 'local' WHERE subject_id = $1";
        tx.execute(sql, params![a.to_string()]).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, NO_NOTIFICATIONS);
    })
    .await;
}

#[tokio::test]
async fn group_update_stays_critical_when_first_incident_is_downgraded() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let (a, _) = (
            api.add_failing_monitor("a", json!({})).await,
            api.add_failing_monitor("b", json!({})).await,
        );
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened a"]);

        let mut tx = api.env.begin().await;
        let sql = "UPDATE incidents SET verdict = 'up', scope = 'local', severity = 'warning'
            WHERE subject_id = $1";
        tx.execute(sql, params![a.to_string()]).await.unwrap();
        tx.execute("UPDATE deliveries SET created_at = created_at - 600000", params![])
            .await
            .unwrap();
        tx.commit().await.unwrap();

        api.add_failing_monitor("c", json!({})).await;
        assert_eq!(api.notifications_after(TimeDelta::from_mins(2)).await, ["hook widened c"]);
        let (_, update) = api.env.outbox().await.pop().unwrap();
        assert_eq!((update.verdict.as_str(), update.severity.as_str()), ("down", "critical"));
    })
    .await;
}

#[tokio::test]
async fn newly_routed_channel_receives_outage_and_reminders() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.env.create_channel("night", false).await;
        let mut tx = api.env.begin().await;
        tx.execute("UPDATE channels SET remind_every = 60000", params![]).await.unwrap();
        tx.commit().await.unwrap();
        let shop = api.add_failing_monitor("shop", json!({})).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened shop"]);

        api.post("routes", json!({ "name": "night", "channels": ["night"] })).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["night opened shop"]);
        assert_eq!(api.notifications_after(TimeDelta::from_mins(1)).await, ["night reminder shop"]);
        api.env.set_failing_regions(&[shop], &[]).await;
        assert_eq!(
            api.notifications_after(TimeDelta::ZERO).await,
            ["hook resolved shop", "night resolved shop"]
        );
    })
    .await;
}

#[tokio::test]
async fn http_errors_from_unrelated_targets_are_not_grouped_by_region() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 1).await;
        let mut ids = Vec::new();
        for name in ["a", "b", "c"] {
            ids.push(api.env.create_monitor(name, &format!("{name}.example"), json!({})).await);
        }
        let mut tx = api.env.begin().await;
        api.env.set_failing_regions_with_reason(&mut tx, &ids, &[0], "status").await;
        tx.commit().await.unwrap();
        assert_eq!(api.notifications_after(TimeDelta::from_mins(1)).await, ["hook opened a"]);
        let (_, notice) = api.env.outbox().await.remove(0);
        assert_eq!(notice.group.unwrap().title, "3 monitors with the same error");
    })
    .await;
}

#[tokio::test]
async fn silenced_dependency_only_suppresses_its_own_team() {
    for parent in ["db", "api"] {
        on_both_databases(async |store| {
            let mut api = ApiFixture::new(store, 3).await;
            let spec = |team, parent| json!({ "labels": { "team": team }, "depends_on": [parent] });
            let db = api
                .env
                .create_monitor("db", "db.example", json!({ "labels": { "team": "a" } }))
                .await;
            let ends_at = json_timestamp(clock::wall() + TimeDelta::from_mins(30));
            let silence = json!({
                "comment": "Noisy", "matchers": { "monitors": ["db"] }, "ends_at": ends_at,
            });
            api.post("silences", silence).await;
            api.env.set_failing_regions(&[db], &[0, 1, 2]).await;
            api.add_failing_monitor("api", spec("a", "db")).await;
            assert_eq!(api.notifications_after(TimeDelta::ZERO).await, NO_NOTIFICATIONS);

            api.add_failing_monitor("shop", spec("b", parent)).await;
            assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened shop"]);
        })
        .await;
    }
}

#[tokio::test]
async fn group_title_counts_dependants_on_other_hosts() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.add_failing_monitor("a", json!({})).await;
        api.add_failing_monitor("b", json!({})).await;
        let child =
            api.env.create_monitor("c", "other.example", json!({ "depends_on": ["a"] })).await;
        api.env.set_failing_regions(&[child], &[0, 1, 2]).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened a"]);

        let title = api.env.outbox().await.pop().unwrap().1.group.unwrap().title;
        assert!(title.starts_with("2 monitors on the host"), "{title}");
        assert!(title.ends_with(" and 1 dependent monitor"), "{title}");
    })
    .await;
}
