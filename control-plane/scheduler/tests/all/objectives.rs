//! Tests for SLO states and alerts.

use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::params;
use hyperverge_test_fixtures::checked::{Checked, STEP_MS};
use hyperverge_test_fixtures::editor::{HOUR_MS, time};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

const NOTHING: [&str; 0] = [];

async fn budget(checked: &mut Checked) -> Value {
    checked.judge().await;
    checked.get("objectives/shop").await["state"]["budget"].take()
}

#[tokio::test]
async fn objective_keeps_outage_through_rename_and_deletion() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        let now = checked.now().await;
let ago = |hours: i64| now - hours * HOUR_MS;
        checked.record(0, &[(ago(200), "up"), (ago(90), "down"), (ago(89), "up")]).await;
        let objective = json!({ "name": "Shop", "monitors": ["Cart"], "target": "98,0 %", "window": "100 hours" });
        checked.call("POST objectives", objective, 201).await;
        checked.call("PATCH monitors/cart", json!({ "name": "basket" }), 200).await;
        let found = budget(&mut checked).await;
        assert_eq!(json!([found["status"], found["achieved"], found["left"]]), json!(["met", 0.99, 0.5]));
        let metrics = checked.call("GET metrics/probes", Value::Null, 200).await;
        assert!(metrics.contains("probe_objective_budget_left_seconds{objective=\"shop\"} 3600\n"), "{metrics}");
        assert!(metrics.contains(r#"probe_monitor_info{monitor="basket",kind="http",label_team="shop"} 1"#));
        assert_eq!(checked.get("monitors/basket/references").await["items"][0]["kind"], "objective");

        checked.call("DELETE monitors/basket", Value::Null, 204).await;
        checked.call("POST monitors", json!({ "name": "basket", "target": "https://cart.example/" }), 201).await;
        checked.call("PATCH monitors/basket", json!({ "name": "bag" }), 200).await;
        checked.call("PUT objectives/shop", checked.get("objectives/shop").await, 200).await;
        checked.call("PATCH objectives/shop", json!({ "target": 0.999, "window": null }), 200).await;
        assert_eq!(checked.get("objectives/shop").await["state"], Value::Null);
        let found = budget(&mut checked).await;
        assert_eq!(json!([found["status"], found["bad_seconds"]]), json!(["missed", 3_600.0]));
    })
    .await;
}

#[tokio::test]
async fn slow_quorum_notifies_own_channel_once() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        checked.record(0, &[(checked.now().await - HOUR_MS, "up")]).await;
        checked.scene.channel("owners", false).await;
        let objective = json!({ "name": "shop", "labels": { "team": "shop" }, "target": 99.9, "latency": "1s", "notify": ["owners"] });
        checked.call("POST objectives", objective, 201).await;
        checked.call("DELETE channels/owners", Value::Null, 409).await;

        checked.slow(60, &[0], &[0]).await;
        checked.slow(1, &[0], &[0, 1, 2]).await;
        checked.slow(9, &[], &[]).await;
        assert_eq!(checked.judge().await, NOTHING, "one slow check wakes nobody");
        assert_eq!(budget(&mut checked).await["bad_seconds"], 10.0);

        checked.slow(8, &[0], &[0, 1]).await;
        checked.slow(1, &[], &[]).await;
        assert_eq!(checked.judge().await, ["owners opened shop"]);
        let (_, notice) = checked.scene.outbox().await.pop().unwrap();
        assert_eq!((&*notice.severity, &*notice.labels["team"]), ("critical", "shop"));
        assert!(notice.summary.starts_with("shop was slower than 1s or down for 1m 20s of the last 1h"));

        let mut tx = checked.scene.begin().await;
        tx.execute("UPDATE incidents SET summary = 'older figures'", Vec::new()).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(checked.judge().await, NOTHING);
        let summary = checked.scene.incident("shop").await.summary;
        assert!(summary.contains("for 1m 20s of the last 1h"), "{summary}");

        for (team, sent) in [("docs", "owners resolved shop"), ("shop", "owners opened shop")] {
            for monitor in ["cart", "login"] {
                checked.call(&format!("PATCH monitors/{monitor}"), json!({ "labels": { "team": team } }), 200).await;
            }
            assert_eq!(checked.judge().await, [sent]);
        }

        checked.call("DELETE objectives/shop", Value::Null, 204).await;
        assert_eq!(checked.judge().await, ["owners resolved shop"]);
    })
    .await;
}

#[tokio::test]
async fn slow_day_follows_late_results_and_outlasts_them() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        let midnight = checked.now().await.floor(24 * HOUR_MS) - TimeDelta::from_days(5);
        checked.record(0, &[(midnight - HOUR_MS, "up")]).await;
        checked
            .call(
                "POST objectives",
                json!({ "name": "shop", "monitors": ["cart"], "target": 99, "latency": "1s" }),
                201,
            )
            .await;

        checked.next_at = midnight - STEP_MS;
        for bad_seconds in [40.0, 80.0] {
            checked.slow(4, &[0], &[0, 1, 2]).await;
            checked.slow(1, &[], &[]).await;
            assert_eq!(budget(&mut checked).await["bad_seconds"], bad_seconds);
        }

        let mut tx = checked.scene.begin().await;
        tx.execute("DELETE FROM checks", Vec::new()).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(budget(&mut checked).await["bad_seconds"], 80.0);
    })
    .await;
}

#[tokio::test]
async fn outage_is_not_notified_again_as_a_burn() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        checked
            .call(
                "POST objectives",
                json!({ "name": "shop", "monitors": ["cart"], "target": 99.9 }),
                201,
            )
            .await;

        checked.scene.see(&checked.monitors[..1], &[0, 1, 2]).await;
        checked.scene.time_passes(HOUR_MS).await;
        let began = checked.scene.incident("cart").await.started_at;
        checked.record(0, &[(began - HOUR_MS, "up"), (began, "down")]).await;
        assert_eq!(checked.judge().await, ["hook opened cart"]);
        assert_eq!(checked.judge().await, NOTHING);

        checked.scene.see(&checked.monitors[..1], &[]).await;
        assert_eq!(checked.judge().await, ["hook resolved cart"]);
        assert_eq!(budget(&mut checked).await["status"], "missed");
        assert_eq!(checked.scene.incidents().await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn burn_alerts_only_the_channels_that_do_not_know_its_outage() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        for name in ["owners", "boss"] {
            checked.scene.channel(name, false).await;
        }
        let objective = json!({ "name": "shop", "monitors": ["cart"], "target": 99.9, "notify": ["hook", "owners"] });
        checked.call("POST objectives", objective, 201).await;

        checked.scene.see(&checked.monitors[..1], &[0, 1, 2]).await;
        checked.scene.time_passes(HOUR_MS).await;
        let began = checked.scene.incident("cart").await.started_at;
        checked.record(0, &[(began - HOUR_MS, "up"), (began, "down")]).await;
        assert_eq!(checked.judge().await, ["hook opened cart", "owners opened shop"]);
        checked.call("PATCH objectives/shop", json!({ "notify": ["hook", "boss"] }), 200).await;
        assert_eq!(checked.judge().await, ["boss opened shop"]);
    })
    .await;
}

#[tokio::test]
async fn edit_of_an_objective_is_no_recovery() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        checked.record(0, &[(checked.now().await - HOUR_MS, "up")]).await;
        let objective =
            json!({ "name": "shop", "monitors": ["cart"], "target": 99.9, "latency": "1s" });
        checked.call("POST objectives", objective, 201).await;
        checked.slow(80, &[0], &[0, 1, 2]).await;
        assert_eq!(checked.judge().await, ["hook opened shop"]);

        checked.call("PATCH objectives/shop", json!({ "latency": "5s" }), 200).await;
        assert_eq!(checked.judge().await, ["hook resolved shop"]);
        let end = checked.get("incidents").await["items"][0]["end"].take();
        assert_eq!(end, json!({ "kind": "superseded", "reason": "changed" }));
        assert_eq!(budget(&mut checked).await["status"], "met");

        checked.call("DELETE monitors/cart", Value::Null, 204).await;
        assert_eq!(budget(&mut checked).await["status"], "unknown");
    })
    .await;
}

#[tokio::test]
async fn correction_with_a_label_applies_only_while_the_monitor_had_it() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        let now = checked.now().await;
        let ago = |hours: i64| now - hours * HOUR_MS;
        let outages =
            [(ago(9), "up"), (ago(8), "down"), (ago(7), "up"), (ago(4), "down"), (ago(2), "up")];
        checked.record(0, &outages).await;
        checked.call("PATCH monitors/cart", json!({ "labels": { "rack": "b" } }), 200).await;
        let moved = "UPDATE monitor_revisions SET created_at = $1 WHERE revision = 2";
        checked.scene.fixture.run(moved, params![ago(5)]).await;

        let correction = json!({ "kind": "exclude", "labels": { "rack": "b" }, "reason": "firewall",
            "starts_at": time(ago(9)), "ends_at": time(ago(1)) });
        checked.call("POST corrections", correction, 201).await;
        checked
            .call(
                "POST objectives",
                json!({ "name": "shop", "monitors": ["cart"], "target": 99 }),
                201,
            )
            .await;
        assert_eq!(budget(&mut checked).await["bad_seconds"], 3_600.0);
    })
    .await;
}

#[tokio::test]
async fn pause_of_the_slow_monitor_is_no_recovery() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        let now = checked.now().await;
        for monitor in 0..2 {
            checked.record(monitor, &[(now - HOUR_MS, "up")]).await;
        }
        let objective = json!({ "name": "shop", "labels": { "team": "shop" }, "target": 99.9, "latency": "1s" });
        checked.call("POST objectives", objective, 201).await;
        checked.next_at = now - 50 * STEP_MS;
        checked.slow(50, &[0], &[0, 1, 2]).await;
        assert_eq!(checked.judge().await, ["hook opened shop"]);

        checked.record(0, &[(now - HOUR_MS, "up"), (now - 43 * STEP_MS, "unwatched")]).await;
        assert_eq!(checked.judge().await, ["hook resolved shop"]);
        let end = checked.get("incidents").await["items"][0]["end"].take();
        assert_eq!(end, json!({ "kind": "no_longer_watched", "reason": "unobserved" }));
    })
    .await;
}
