//! Tests for groups that span several teams, and for handing an outage over to another team.

use crate::replay::ApiScene;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::params;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

const NOTHING: [&str; 0] = [];

#[tokio::test]
async fn group_does_not_end_while_a_late_member_waits() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let never_flaps = json!({ "policy": { "flap": { "changes": 0 } } });
        let first = [asked.failing("a", never_flaps).await, asked.failing("b", json!({})).await];
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened a"]);
        let late = asked.failing("c", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING);
        asked.scene.see(&first, &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook widened c"]);

        asked.scene.see(&first[..1], &[0, 1, 2]).await;
        assert_eq!(asked.after(TimeDelta::from_secs(61)).await.len(), 1);
        let group = asked.scene.outbox().await.pop().unwrap().1.group.unwrap();
        assert_eq!(group.count, 3, "a monitor that fails again counts once");
        asked.scene.see(&[first[0], late], &[]).await;
        assert_eq!(asked.after(TimeDelta::from_secs(61)).await, ["hook resolved a"]);
    })
    .await;
}

#[tokio::test]
async fn team_of_a_late_member_is_notified_at_once_with_its_own_labels() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.scene.channel("search", false).await;
        let (a, b) = (asked.failing("a", json!({})).await, asked.failing("b", json!({})).await);
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened a"]);

        let late =
            asked.failing("c", json!({ "notify": ["search"], "labels": { "team": "c" } })).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["search opened c"]);

        asked.scene.see(&[late], &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING);
        asked.scene.see(&[a, b], &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook resolved a", "search resolved c"]);
        for (channel, notice) in asked.scene.outbox().await {
            assert_eq!(notice.labels.contains_key("team"), channel == "search");
        }
    })
    .await;
}

#[tokio::test]
async fn channel_gets_no_all_clear_while_its_last_member_only_narrows() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.scene.channel("search", false).await;
        let (a, b) = (asked.failing("a", json!({})).await, asked.failing("b", json!({})).await);
        asked.failing("c", json!({ "notify": ["search"] })).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await.len(), 2);
        asked.scene.see(&[b], &[]).await;
        assert_eq!(asked.after(TimeDelta::from_mins(2)).await, NOTHING);

        let mut tx = asked.scene.begin().await;
        let sql = "UPDATE incidents SET verdict = 'up', scope = 'local' WHERE subject_id = $1";
        tx.execute(sql, params![a.to_string()]).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING);
    })
    .await;
}

#[tokio::test]
async fn late_outage_stays_critical_beside_a_lead_that_has_narrowed() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let (a, _) = (asked.failing("a", json!({})).await, asked.failing("b", json!({})).await);
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened a"]);

        let mut tx = asked.scene.begin().await;
        let sql = "UPDATE incidents SET verdict = 'up', scope = 'local', severity = 'warning'
            WHERE subject_id = $1";
        tx.execute(sql, params![a.to_string()]).await.unwrap();
        tx.execute("UPDATE deliveries SET created_at = created_at - 600000", params![])
            .await
            .unwrap();
        tx.commit().await.unwrap();

        asked.failing("c", json!({})).await;
        assert_eq!(asked.after(TimeDelta::from_mins(2)).await, ["hook widened c"]);
        let (_, news) = asked.scene.outbox().await.pop().unwrap();
        assert_eq!((news.verdict.as_str(), news.severity.as_str()), ("down", "critical"));
    })
    .await;
}

#[tokio::test]
async fn channel_that_takes_over_gets_the_outage_and_the_reminders() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.scene.channel("night", false).await;
        let mut tx = asked.scene.begin().await;
        tx.execute("UPDATE channels SET remind_every = 60000", params![]).await.unwrap();
        tx.commit().await.unwrap();
        let shop = asked.failing("shop", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened shop"]);

        asked.post("routes", json!({ "name": "night", "channels": ["night"] })).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["night opened shop"]);
        assert_eq!(asked.after(TimeDelta::from_mins(1)).await, ["night reminder shop"]);
        asked.scene.see(&[shop], &[]).await;
        assert_eq!(
            asked.after(TimeDelta::ZERO).await,
            ["hook resolved shop", "night resolved shop"]
        );
    })
    .await;
}

#[tokio::test]
async fn answers_of_unrelated_targets_do_not_blame_the_only_region() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 1).await;
        let mut all = Vec::new();
        for name in ["a", "b", "c"] {
            all.push(asked.scene.monitor(name, &format!("{name}.example"), json!({})).await);
        }
        let mut tx = asked.scene.begin().await;
        asked.scene.saw_fail(&mut tx, &all, &[0], "status").await;
        tx.commit().await.unwrap();
        assert_eq!(
            asked.after(TimeDelta::from_mins(1)).await,
            ["hook opened a", "hook opened b", "hook opened c"]
        );
    })
    .await;
}
