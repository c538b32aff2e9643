//! Outages in which more regions of monitors fail than extra checks could confirm.

use crate::large::{EVERYWHERE, many};
use hyperverge_control_base::clock;
use hyperverge_control_scheduler::correlator::{self, follow_ups};
use hyperverge_control_scheduler::table::FOLLOW_UPS;
use hyperverge_control_services::evaluation::evaluate_and_recheck;
use hyperverge_control_services::limits::HUGE_OUTAGE;
use hyperverge_control_store::{Store, leases, states};
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use uuid::Uuid;

/// With one monitor fewer, it would not be huge.
async fn huge_outage(store: Store) -> (Scene, Vec<Uuid>) {
    let scene = Scene::new(store, 3).await;
    let all = many(&scene, "edge", HUGE_OUTAGE / 3 + 1).await;
    scene.see(&all, EVERYWHERE).await;
    (scene, all)
}

async fn planned_rechecks(scene: &Scene, monitors: &[Uuid]) -> usize {
    let (mut tx, organisation) = (scene.begin().await, scene.organisation());
    let now = tx.now().await.unwrap();
    evaluate_and_recheck(&mut tx, organisation, monitors.to_vec(), 0, now).await.unwrap();
    let states = states::verdicts(&mut tx, organisation, monitors.to_vec()).await.unwrap();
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
        let (mut tx, other) = (scene.begin().await, clock::new_id());
        leases::acquire(&mut tx, scene.organisation(), FOLLOW_UPS.name, other, 600_000)
            .await
            .unwrap();
        tx.commit().await.unwrap();
        correlator::round(&scene.fixture.shared, &mut scene.correlator).await.unwrap();
        follow_ups::round(&scene.fixture.shared).await.unwrap();
        assert!(scene.sent(0).await.is_empty());

        let mut tx = scene.begin().await;
        leases::release(&mut tx, other).await.unwrap();
        tx.commit().await.unwrap();
        follow_ups::round(&scene.fixture.shared).await.unwrap();
        assert_eq!(scene.sent(0).await, ["hook opened edge-0"]);
    })
    .await;
}
