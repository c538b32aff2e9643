//! Tests that a faulty agent produces a single agent incident rather than alerts for its monitors.

use hyperverge_control_core::correlation::{RegionState, StateRow};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::notification::route::RouteMatcher;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_scheduler::correlator::{self, Correlator};
use hyperverge_control_store::agents::{self, AgentState};
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::{intents, params, states};
use hyperverge_test_fixtures::scene::{Scene, failed};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

#[tokio::test]
async fn what_one_agent_alone_fails_is_about_the_agent() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let matches = RouteMatcher { subject: vec![SubjectKind::Agent], ..RouteMatcher::default() };
        scene.route("fleet", matches).await;
        let mut all = Vec::new();
        for number in 0..5 {
            let any = json!({ "policy": { "quorum": "any" } });
            let host = format!("www.site-{number}.example");
            all.push(scene.monitor(&format!("m{number}"), &host, any).await);
        }
        scene.see(&all, &[1]).await;
        scene.round().await;

        let about = |incidents: Vec<_>| {
            let all: Vec<Incident> = incidents;
            let us = all.iter().filter(|one| one.subject_kind == SubjectKind::Agent).cloned();
            us.collect::<Vec<_>>()
        };
        let found = about(scene.incidents().await);
        assert_eq!(found.len(), 1);
        assert!(found[0].summary.contains("5 monitors"), "{}", found[0].summary);
        let targets = scene.incidents().await;
        assert!(
            targets
                .iter()
                .filter(|one| one.subject_kind == SubjectKind::Monitor)
                .all(|one| { one.resolved_at.is_some() && !one.paged })
        );

        let mut tx = scene.begin().await;
        let standings = agents::list_trust_states(&mut tx, scene.organisation()).await.unwrap();
        assert_eq!(standings.iter().filter(|one| one.distrusted_at.is_some()).count(), 1);
        drop(tx);

        scene.everything_is_due().await;
        scene.round().await;
        let notified = scene.outbox().await;
        assert_eq!(notified.len(), 1, "{notified:?}");
        assert_eq!(
            (notified[0].0.as_str(), notified[0].1.subject.kind.as_str()),
            ("fleet", "agent")
        );

        // Once the agent agrees with the others, it regains its vote and its incident resolves.
        scene.see(&all, &[]).await;
        let mut tx = scene.begin().await;
        let long_ago = "UPDATE agents SET discredited_at = 1 WHERE discredited_at IS NOT NULL";
        tx.execute(long_ago, params![]).await.unwrap();
        tx.commit().await.unwrap();
        for _ in 0..2 {
            scene.everything_is_due().await;
            scene.round().await;
        }
        assert!(about(scene.incidents().await)[0].resolved_at.is_some());
        let notified = scene.outbox().await;
        assert_eq!(notified.last().unwrap().1.kind, NoticeKind::Resolved);
        assert_eq!(notified.len(), 2);
    })
    .await;
}

/// Makes the second region's agent distrusted by having it alone fail five unrelated monitors with
/// a quorum of one. Returns the monitor IDs.
async fn distrusted(scene: &mut Scene) -> Vec<MonitorId> {
    let mut all = Vec::new();
    for number in 0..5 {
        let any = json!({ "policy": { "quorum": "any" } });
        let host = format!("www.site-{number}.example");
        all.push(scene.monitor(&format!("m{number}"), &host, any).await);
    }
    scene.see(&all, &[1]).await;
    scene.round().await;

    let mut tx = scene.begin().await;
    let standings = agents::list_trust_states(&mut tx, scene.organisation()).await.unwrap();
    assert_eq!(standings.iter().filter(|one| one.distrusted_at.is_some()).count(), 1);
    all
}

async fn lost_long_ago(scene: &Scene) {
    let mut tx = scene.begin().await;
    let long_ago = "UPDATE agents SET discredited_at = 1 WHERE discredited_at IS NOT NULL";
    tx.execute(long_ago, params![]).await.unwrap();
    tx.commit().await.unwrap();
}

#[tokio::test]
async fn an_agent_that_is_revoked_while_at_fault_takes_its_incident_along() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        distrusted(&mut scene).await;
        let agent = scene.seat(1).1.to_owned();
        let mut tx = scene.begin().await;
        let organisation = scene.organisation();
        let state = AgentState::Revoked;
        assert!(agents::set_state(&mut tx, organisation, &agent, state, "gone").await.unwrap());
        tx.commit().await.unwrap();
        for _ in 0..3 {
            scene.everything_is_due().await;
            scene.round().await;
        }

        let about = |one: &Incident| one.subject_kind == SubjectKind::Agent;
        let all = scene.incidents().await;
        let incident = all.iter().find(|one| about(one)).unwrap();
        assert!(incident.resolved_at.is_some());
        assert!(incident.summary.starts_with("probe-1 was distrusted for"), "{}", incident.summary);

        scene.see(&[], &[]).await;
        let mut tx = scene.begin().await;
        tx.execute("DELETE FROM region_states", params![]).await.unwrap();
        let now = tx.now().await.unwrap();
        let busy = intents::organisations_with_work(&mut tx, now, 3, 9).await.unwrap();
        assert!(busy.is_empty(), "nothing is left to do");
    })
    .await;
}

#[tokio::test]
async fn what_comes_in_while_an_agent_is_believed_again_stays() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let all = distrusted(&mut scene).await;
        scene.see(&all[1..], &[]).await;
        scene.see(&all[..1], &[1]).await;
        lost_long_ago(&scene).await;
        let (organisation, (region, _)) = (scene.organisation(), scene.seat(1));

        // Keep an ingest transaction open while the correlator runs.
        let mut ingest = scene.begin().await;
        states::lock(&mut ingest, organisation, vec![all[0]]).await.unwrap();
        let now = ingest.now().await.unwrap();
        let newer = StateRow { latest_slot: now.as_millis() / 60_000 + 7, ..failed(now, "status") };
        states::upsert_region_state(&mut ingest, organisation, all[0], region, &newer).await.unwrap();

        let shared = scene.fixture.shared.clone();
        let mut correlator = std::mem::replace(&mut scene.correlator, Correlator::new(shared.instance_id));
        let round = tokio::spawn(async move { correlator::round(&shared, &mut correlator).await });
        let store = scene.fixture.shared.store.clone();
        scene.until_a_lock_is_awaited().await;
        ingest.commit().await.unwrap();
        round.await.unwrap().unwrap();

        let mut tx = store.read().await.unwrap();
        let standings = agents::list_trust_states(&mut tx, organisation).await.unwrap();
        assert!(standings.iter().all(|one| one.distrusted_at.is_none()), "believed again");
        let rows = states::load_region_states(&mut tx, organisation, vec![all[0]]).await.unwrap();
        assert_eq!(rows[0].2.latest_slot, newer.latest_slot, "the newest is not forgotten");
        assert_eq!(rows[0].2.state, RegionState::Unknown, "and counts no more than the others");
    })
    .await;
}

#[tokio::test]
async fn a_region_whose_agents_are_all_at_fault_is_one_incident() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let second = scene.enroll(1, 77).await;
        let mut all = Vec::new();
        for number in 0..8 {
            let any = json!({ "policy": { "quorum": "any" } });
            let host = format!("www.site-{number}.example");
            all.push(scene.monitor(&format!("m{number}"), &host, any).await);
        }

        let mut tx = scene.begin().await;
        for monitor in &all[4..] {
            let sql =
                "UPDATE assignments SET agent_id = $1 WHERE monitor_id = $2 AND region_id = $3";
            let values = params![&second, *monitor, scene.seat(1).0];
            assert_eq!(tx.execute(sql, values).await.unwrap(), 1);
        }
        tx.commit().await.unwrap();
        scene.see(&all, &[1]).await;

        // Store a recent success from another region for comparison.
        let mut tx = scene.begin().await;
        let now = tx.now().await.unwrap();
        let up = StateRow {
            state: RegionState::Up,
            failures: 0,
            successes: 1,
            reason: None,
            ..failed(now, "")
        };
        for monitor in &all {
            let region = scene.seat(0).0;
            states::upsert_region_state(&mut tx, scene.organisation(), *monitor, region, &up).await.unwrap();
        }
        tx.commit().await.unwrap();

        scene.round().await;
        let about_us: Vec<Incident> = scene.incidents().await;
        let about_us: Vec<_> =
            about_us.iter().filter(|one| one.subject_kind != SubjectKind::Monitor).collect();
        assert_eq!(about_us.len(), 1, "{about_us:?}");
        assert_eq!(about_us[0].subject_kind, SubjectKind::Region);
        let summary = &about_us[0].summary;
        let distrusted = "region-1 is distrusted: its agents see 8 monitors fail";
        assert!(summary.starts_with(distrusted), "{summary}");
        let mut tx = scene.begin().await;
        let standings = agents::list_trust_states(&mut tx, scene.organisation()).await.unwrap();
        assert_eq!(standings.iter().filter(|one| one.distrusted_at.is_some()).count(), 2);
    })
    .await;
}
