//! Tests that an outage opens and resolves its own incident, independently of any warning.

use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::params;
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

async fn degrade(scene: &mut Scene, monitors: &[MonitorId]) {
    let mut tx = scene.begin().await;
    scene.degrade(&mut tx, monitors).await;
    tx.commit().await.unwrap();
    scene.round().await;
}

async fn see(scene: &mut Scene, monitor: MonitorId, failing: &[usize]) {
    scene.see(&[monitor], failing).await;
    scene.round().await;
}

#[tokio::test]
async fn outage_during_a_warning_has_its_own_incident_and_end() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let shop = scene.monitor("shop", "shop.example", json!({})).await;
        degrade(&mut scene, &[shop]).await;
        see(&mut scene, shop, &[0, 1, 2]).await;
        let [outage, warning] = scene.incidents().await.try_into().unwrap();
        assert_eq!((outage.verdict, warning.verdict), (Verdict::Down, Verdict::Degraded));

        degrade(&mut scene, &[shop]).await;
        see(&mut scene, shop, &[]).await;
        let outbox = scene.outbox().await;
        let sent: Vec<_> =
            outbox.iter().map(|(_, it)| (it.kind, it.incident_id, &*it.severity)).collect();
        let wanted = [
            (NoticeKind::Opened, warning.id, "warning"),
            (NoticeKind::Opened, outage.id, "critical"),
            (NoticeKind::Resolved, outage.id, "critical"),
            (NoticeKind::Resolved, warning.id, "warning"),
        ];
        assert_eq!(sent, wanted);
        let end = &outbox[2].1.summary;
        assert!(end.contains("it was: connection refused. It is still degraded"), "{end}");
    })
    .await;
}

#[tokio::test]
async fn full_recovery_ends_the_outage_and_the_warning_at_once() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let shop = scene.monitor("shop", "shop.example", json!({})).await;
        degrade(&mut scene, &[shop]).await;
        see(&mut scene, shop, &[0, 1, 2]).await;
        see(&mut scene, shop, &[]).await;
        let incidents = scene.incidents().await;
        assert!(incidents.iter().all(|it| it.resolved_at.is_some() && !it.flaps), "{incidents:?}");
        assert_eq!(scene.sent(2).await, ["hook resolved shop", "hook resolved shop"]);
    })
    .await;
}

#[tokio::test]
async fn outage_ends_although_one_region_keeps_failing() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let shop = scene.monitor("shop", "shop.example", json!({})).await;
        see(&mut scene, shop, &[0, 1, 2]).await;
        see(&mut scene, shop, &[0]).await;
        assert_eq!(scene.sent(1).await, [""; 0], "the last region may still recover");

        scene.time_passes(TimeDelta::from_secs(140)).await;
        see(&mut scene, shop, &[0]).await;
        assert_eq!(scene.sent(1).await, ["hook resolved shop"]);
        let [rest, outage] = scene.incidents().await.try_into().unwrap();
        assert!(outage.summary.contains("It still fails in eu-west"), "{}", outage.summary);
        assert_eq!((rest.scope, rest.resolved_at), (Scope::Local, None));
    })
    .await;
}

#[tokio::test]
async fn region_with_late_results_is_not_said_to_keep_failing() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let shop = scene.monitor("shop", "shop.example", json!({})).await;
        see(&mut scene, shop, &[0, 1, 2]).await;
        see(&mut scene, shop, &[0]).await;
        scene.time_passes(TimeDelta::from_secs(140)).await;

        let mut tx = scene.begin().await;
        let sql = "UPDATE region_states SET observed_at = observed_at - 141000";
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
        scene.round().await;
        assert_eq!(scene.sent(1).await, [""; 0]);

        see(&mut scene, shop, &[]).await;
        assert_eq!(scene.sent(1).await, ["hook resolved shop"]);
        assert_eq!(scene.incidents().await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn notify_after_ignores_only_shorter_outages() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let policy = json!({ "policy": { "notify_after": "5m" } });
        let shop = scene.monitor("shop", "shop.example", policy).await;
        see(&mut scene, shop, &[0, 1, 2]).await;
        scene.time_passes(TimeDelta::from_secs(290)).await;
        scene.round().await;
        see(&mut scene, shop, &[]).await;
        assert_eq!(scene.sent(0).await, [""; 0]);

        see(&mut scene, shop, &[0, 1, 2]).await;
        scene.time_passes(TimeDelta::from_mins(5)).await;
        scene.round().await;
        see(&mut scene, shop, &[]).await;
        assert_eq!(scene.sent(0).await, ["hook opened shop", "hook resolved shop"]);
    })
    .await;
}

#[tokio::test]
async fn outages_below_notify_after_never_flap() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let policy = json!({ "policy": { "notify_after": "5m" } });
        let shop = scene.monitor("shop", "shop.example", policy).await;
        degrade(&mut scene, &[shop]).await;
        scene.time_passes(TimeDelta::from_secs(400)).await;
        degrade(&mut scene, &[shop]).await;
        for _ in 0..6 {
            see(&mut scene, shop, &[0, 1, 2]).await;
            see(&mut scene, shop, &[]).await;
            assert!(scene.incidents().await.iter().all(|it| it.resolved_at.is_some()));
        }
        assert_eq!(scene.sent(0).await, ["hook opened shop", "hook resolved shop"], "the warning");
    })
    .await;
}

#[tokio::test]
async fn lowered_severity_does_not_lower_the_alert_of_others() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let lowered = json!({ "labels": { "severity": "info" } });
        let monitors = [
            scene.monitor("blog", "edge.example", lowered).await,
            scene.monitor("shop", "edge.example", json!({})).await,
        ];
        scene.see(&monitors, &[0, 1, 2]).await;
        scene.round().await;
        let outbox = scene.outbox().await;
        let sent: Vec<_> =
            outbox.iter().map(|(_, it)| (&*it.subject.name, &*it.severity)).collect();
        assert_eq!(sent, [("blog", "info"), ("shop", "critical")]);
    })
    .await;
}
