//! Tests for outages of around a thousand monitors, which are too large for a single transaction or
//! round of rechecks.

use crate::large::{EVERYWHERE, many};
use crate::replay::{ApiScene, at};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{MonitorId, ProcessId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_scheduler::correlator::{self, Correlator, follow_ups};
use hyperverge_control_scheduler::limits::LOCKED_INCIDENTS;
use hyperverge_control_scheduler::table::FOLLOW_UPS;
use hyperverge_control_services::evaluation::evaluate_and_recheck;
use hyperverge_control_services::limits::HUGE_OUTAGE_THRESHOLD;
use hyperverge_control_store::alerts::marks;
use hyperverge_control_store::{Dialect, Store, intents, leases, states};
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

/// Creates the smallest outage that exceeds the `HUGE_OUTAGE_THRESHOLD` threshold.
async fn huge_outage(store: Store) -> (Scene, Vec<MonitorId>) {
    let scene = Scene::new(store, 3).await;
    let all = many(&scene, "edge", HUGE_OUTAGE_THRESHOLD / 3 + 1).await;
    scene.see(&all, EVERYWHERE).await;
    (scene, all)
}

async fn planned_rechecks(scene: &Scene, monitors: &[MonitorId]) -> usize {
    let (mut tx, organisation) = (scene.begin().await, scene.organisation());
    let now = tx.now().await.unwrap();
    evaluate_and_recheck(&mut tx, organisation, monitors.to_vec(), TimeDelta::ZERO, now)
        .await
        .unwrap();
    let states = states::load_verdicts(&mut tx, organisation, monitors.to_vec()).await.unwrap();
    states.values().filter(|state| state.recheck.is_some()).count()
}

#[tokio::test]
async fn extra_checks_return_when_an_outage_is_no_longer_huge() {
    on_both(async |store| {
        let (scene, all) = huge_outage(store).await;
        assert_eq!(planned_rechecks(&scene, &all[..100]).await, 0);
        scene.see(&all[all.len() - 1..], &[]).await;
        assert_eq!(planned_rechecks(&scene, &all[..100]).await, 100);
    })
    .await;
}

#[tokio::test]
async fn one_replica_compares_the_alerts_of_a_huge_outage() {
    on_both(async |store| {
        let (mut scene, _) = huge_outage(store).await;
        correlator::round(&scene.fixture.shared, &mut scene.correlator).await.unwrap();
        let (organisation, other) = (scene.organisation(), clock::new_id());
        for (lease_ms, left) in [(600_000, 1), (0, 0)] {
            let mut tx = scene.begin().await;
            leases::acquire(
                &mut tx,
                organisation,
                FOLLOW_UPS.name,
                other,
                TimeDelta::from_millis(lease_ms),
            )
            .await
            .unwrap();
            marks::mark_all_open(&mut tx, organisation).await.unwrap();
            tx.commit().await.unwrap();
            follow_ups::round(&scene.fixture.shared).await.unwrap();
            let mut tx = scene.begin().await;
            let now = tx.now().await.unwrap();
            assert_eq!(marks::list_due(&mut tx, now, 9).await.unwrap().len(), left);
        }
    })
    .await;
}

#[tokio::test]
async fn unrelated_alert_does_not_wait_for_the_locks_of_new_members() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let edge = many(&scene, "edge", 2 * LOCKED_INCIDENTS as i64 + 3).await;
        scene.see(&edge[..2], EVERYWHERE).await;
        scene.round().await;
        let other = many(&scene, "other", 1).await;
        scene.see(&[&edge[2..], &other].concat(), EVERYWHERE).await;

        let mut ingest = scene.begin().await;
        scene.saw(&mut ingest, &edge[edge.len() - 1..], &[]).await;
        let shared = scene.fixture.shared.clone();
        let mut holder =
            std::mem::replace(&mut scene.correlator, Correlator::new(ProcessId::nil()));
        let round = tokio::spawn(async move { correlator::round(&shared, &mut holder).await });
        scene.until_a_lock_is_awaited().await;
        if ingest.dialect() == Dialect::Postgres {
            assert_eq!(scene.sent(1).await, ["hook opened other-0"]);
        }
        ingest.commit().await.unwrap();
        round.await.unwrap().unwrap();

        let incidents = scene.incidents().await;
        let open = incidents.iter().filter(|it| it.resolved_at.is_none());
        assert_eq!(open.filter(|it| it.group_id.is_some() && it.paged).count(), edge.len() - 1);
        let recovered = scene.incident(&format!("edge-{}", edge.len() - 1)).await;
        let mut tx = scene.begin().await;
        let waiting = intents::list_pending(&mut tx, scene.organisation(), 9).await.unwrap();
        assert!(waiting.iter().all(|it| it.intent.incident_id == recovered.id));
        if tx.dialect() == Dialect::Postgres {
            assert_eq!(
                (recovered.group_id, waiting.is_empty()),
                (None, false),
                "it is left to the next round"
            );
        }
    })
    .await;
}

#[tokio::test]
async fn silenced_outage_waits_in_all_its_parts() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let edge = many(&asked.scene, "edge", LOCKED_INCIDENTS as i64 + 1).await;
        let ends_at = at(clock::wall() + TimeDelta::from_mins(30));
        let silence =
            json!({ "comment": "known", "ends_at": ends_at, "matchers": { "monitors": ["*"] } });
        asked.post("silences", silence).await;

        asked.scene.see(&edge, EVERYWHERE).await;
        asked.scene.round().await;
        assert!(asked.scene.sent(0).await.is_empty());
        let mut tx = asked.scene.begin().await;
        let waiting = intents::list_pending(&mut tx, asked.scene.organisation(), 999).await.unwrap();
        drop(tx);
        assert_eq!(waiting.iter().filter(|it| it.suppression_reason.is_some()).count(), edge.len());
        assert_eq!(asked.after(TimeDelta::from_mins(30)).await, ["hook opened edge-0"]);
    })
    .await;
}
