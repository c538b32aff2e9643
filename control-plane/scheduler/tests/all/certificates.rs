//! Tests for automatic certificate expiry warnings.

use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, TimestampMicros};
use hyperverge_control_scheduler::certificates;
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_control_store::{certificates as watched, states};
use hyperverge_protocol::wire::{Details, Outcome, TlsDetails};
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use prost::Message;
use serde_json::json;

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;
const NOTHING: [&str; 0] = [];

/// Stores three checks of a certificate that expires in `remaining_s` seconds, and returns the
/// resulting notifications.
async fn serve(scene: &mut Scene, monitors: &[MonitorId], left: i64, life: i64) -> Vec<String> {
    let before = scene.outbox().await.len();
    let mut tx = scene.begin().await;
    let (now, (region_id, agent)) = (tx.now().await.unwrap(), scene.seat(0));
    let origin = Origin {
        organisation_id: scene.organisation(),
        region_id,
        agent_id: agent.to_owned(),
        undated: false,
        received_at: now,
        complete_through: None,
    };

    let tls =
        TlsDetails { fingerprint: vec![7; 32].into(), lifetime_s: life, ..TlsDetails::default() };
    let details = Details { tls: Some(tls), ..Details::default() }.encode_to_vec();
    let result = |monitor_id, slot: i64| NewResult {
        monitor_id,
        revision: 1,
        slot,
        due: TimestampMicros::from_micros(slot),
        started: TimestampMicros::from_micros(slot),
        ended: TimestampMicros::from_micros(slot),
        outcome: Outcome::Ok as i64,
        certificate_expires_s: Some(now.as_secs() + left),
        details: Some(details.clone()),
        ..NewResult::default()
    };

    let rows: Vec<_> = monitors
        .iter()
        .flat_map(|id| (0..3).map(|n| result(*id, now.as_millis() * 1_000 + n)))
        .collect();
    results::insert(&mut tx, &origin, &rows).await.unwrap();
    watched::track_expiring(&mut tx, scene.organisation(), &rows, now).await.unwrap();
    tx.commit().await.unwrap();

    for _ in 0..2 {
        certificates::round(&scene.fixture.shared, &mut Default::default()).await.unwrap();
        scene.everything_is_due().await;
        scene.round().await;
    }
    let sent = scene.sent(before).await;
    scene.time_passes(TimeDelta::from_mins(10)).await;
    sent
}

#[tokio::test]
async fn certificate_warns_twice_for_all_its_monitors_and_a_renewal_resolves() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let own = json!({ "warn": { "certificate_days": 3 } });
        let all = [
            scene.monitor("shop", "shop.example", json!({})).await,
            scene.monitor("blog", "blog.example", json!({})).await,
            scene.monitor("own", "own.example", own).await,
        ];
        scene.see(&all, &[]).await;

        assert_eq!(serve(&mut scene, &all, 10 * DAY, 90 * DAY).await, NOTHING);
        assert_eq!(serve(&mut scene, &all, 8 * DAY, 90 * DAY).await, ["hook opened shop"]);
        let (_, warning) = scene.outbox().await.remove(0);
        assert_eq!((&*warning.severity, &*warning.verdict), ("warning", "degraded"));
        assert_eq!(warning.group.unwrap().members, ["shop", "blog"]);
        let verdicts =
            states::load_verdicts(&mut scene.begin().await, scene.organisation(), all.to_vec()).await;
        assert!(verdicts.unwrap().values().all(|state| state.verdict == Verdict::Up));

        assert_eq!(serve(&mut scene, &all, 3 * DAY, 90 * DAY).await, NOTHING);
        assert_eq!(serve(&mut scene, &all, 36 * HOUR, 90 * DAY).await, ["hook widened shop"]);
        assert_eq!(serve(&mut scene, &all, HOUR, 90 * DAY).await, NOTHING);
        assert_eq!(serve(&mut scene, &all, 90 * DAY, 90 * DAY).await, ["hook resolved shop"]);
    })
    .await;
}

#[tokio::test]
async fn outage_comes_first_and_leaves_the_warning_open() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let shop = [scene.monitor("shop", "shop.example", json!({})).await];
        scene.see(&shop, &[0]).await;
        assert_eq!(serve(&mut scene, &shop, 13 * DAY, 365 * DAY).await, ["hook opened shop"]);
        scene.see(&shop, &[0, 1, 2]).await;
        assert_eq!(scene.incident("shop").await.verdict, Verdict::Down);
        scene.see(&shop, &[]).await;
        let open = scene.incidents().await.into_iter().filter(|it| it.resolved_at.is_none());
        assert_eq!(open.map(|it| it.cause.unwrap()).collect::<Vec<_>>(), ["certificate_days"]);
    })
    .await;
}

#[tokio::test]
async fn upgraded_installation_warns_only_after_its_switch() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let mut tx = scene.begin().await;
        tx.execute("INSERT INTO upgrades VALUES ('certificate-warnings', 1)", Vec::new())
            .await
            .unwrap();
        tx.commit().await.unwrap();

        let shop = [scene.monitor("shop", "shop.example", json!({})).await];
        assert_eq!(serve(&mut scene, &shop, DAY, 90 * DAY).await, NOTHING);

        let mut settings = Settings::default();
        settings.certificates.is_set = true;
        scene.fixture.shared.set_settings(settings);
        assert_eq!(serve(&mut scene, &shop, DAY, 90 * DAY).await, ["hook opened shop"]);
    })
    .await;
}
