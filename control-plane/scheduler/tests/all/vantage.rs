//! Tests that a faulty agent produces a single agent incident rather than alerts for its monitors.

use crate::causes::store_results;
use hyperverge_control_core::correlation::{RegionState, StateRow};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::incident::{IncidentCloseReason, correct_span};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::notification::route::RouteMatcher;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_scheduler::correlator::{self, Correlator};
use hyperverge_control_store::agents::{self, AgentState};
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::{intents, params, states};
use hyperverge_test_fixtures::multi_region::{MultiRegionFixture, down_state_row};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn failures_from_single_agent_open_agent_incident() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let matches = RouteMatcher { subject: vec![SubjectKind::Agent], ..RouteMatcher::default() };
        env.create_route("fleet", matches).await;
        let mut ids = Vec::new();
        for number in 0..5 {
            let quorum_any = json!({ "policy": { "quorum": "any" } });
            let host = format!("www.site-{number}.example");
            ids.push(env.create_monitor(&format!("m{number}"), &host, quorum_any).await);
        }
        env.set_failing_regions(&ids, &[1]).await;
        env.run_correlator().await;

        let agent_incidents = |incidents: Vec<_>| {
            let all_incidents: Vec<Incident> = incidents;
            let matching_incidents = all_incidents
                .iter()
                .filter(|incident| incident.subject_kind == SubjectKind::Agent)
                .cloned();
            matching_incidents.collect::<Vec<_>>()
        };
        let opened_incidents = agent_incidents(env.incidents().await);
        assert_eq!(opened_incidents.len(), 1);
        assert!(
            opened_incidents[0].summary.contains("5 monitors"),
            "{}",
            opened_incidents[0].summary
        );
        let all_incidents = env.incidents().await;
        assert!(
            all_incidents
                .iter()
                .filter(|incident| incident.subject_kind == SubjectKind::Monitor)
                .all(|incident| { incident.resolved_at.is_some() && !incident.paged })
        );

        let mut tx = env.begin().await;
        let trust_states = agents::list_trust_states(&mut tx, env.organisation()).await.unwrap();
        assert_eq!(trust_states.iter().filter(|agent| agent.distrusted_at.is_some()).count(), 1);
        drop(tx);

        env.make_notifications_due().await;
        env.run_correlator().await;
        let outbox = env.outbox().await;
        assert_eq!(outbox.len(), 1, "{outbox:?}");
        assert_eq!((outbox[0].0.as_str(), outbox[0].1.subject.kind.as_str()), ("fleet", "agent"));

        // Once the agent agrees with the others, its results count again and its incident resolves.
        env.set_failing_regions(&ids, &[]).await;
        let mut tx = env.begin().await;
        let backdate_sql = "UPDATE agents SET discredited_at = 1 WHERE discredited_at IS NOT NULL";
        tx.execute(backdate_sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
        for _ in 0..2 {
            env.make_notifications_due().await;
            env.run_correlator().await;
        }
        assert!(agent_incidents(env.incidents().await)[0].resolved_at.is_some());
        let outbox = env.outbox().await;
        assert_eq!(outbox.last().unwrap().1.kind, NoticeKind::Resolved);
        assert_eq!(outbox.len(), 2);
    })
    .await;
}

/// Causes the second region's agent to be marked as unreliable, and returns the IDs of the monitors
/// used.
///
/// Only that agent reports failures for five unrelated monitors. Each monitor needs just one
/// failing region to count as down.
async fn make_second_agent_unreliable(env: &mut MultiRegionFixture) -> Vec<MonitorId> {
    let mut ids = Vec::new();
    for number in 0..5 {
        let quorum_any = json!({ "policy": { "quorum": "any" } });
        let host = format!("www.site-{number}.example");
        ids.push(env.create_monitor(&format!("m{number}"), &host, quorum_any).await);
    }
    env.set_failing_regions(&ids, &[1]).await;
    env.run_correlator().await;

    let mut tx = env.begin().await;
    let trust_states = agents::list_trust_states(&mut tx, env.organisation()).await.unwrap();
    assert_eq!(trust_states.iter().filter(|agent| agent.distrusted_at.is_some()).count(), 1);
    ids
}

async fn backdate_unreliable_flags(env: &MultiRegionFixture) {
    let mut tx = env.begin().await;
    let sql = "UPDATE agents SET discredited_at = 1 WHERE discredited_at IS NOT NULL";
    tx.execute(sql, params![]).await.unwrap();
    tx.commit().await.unwrap();
}

#[tokio::test]
async fn revoking_faulty_agent_resolves_its_incident() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        make_second_agent_unreliable(&mut env).await;
        let agent = env.region_agent(1).1.to_owned();
        let mut tx = env.begin().await;
        let organisation = env.organisation();
        let state = AgentState::Revoked;
        assert!(agents::set_state(&mut tx, organisation, &agent, state, "gone").await.unwrap());
        tx.commit().await.unwrap();
        for _ in 0..3 {
            env.make_notifications_due().await;
            env.run_correlator().await;
        }

        let is_agent_incident = |incident: &Incident| incident.subject_kind == SubjectKind::Agent;
        let all_incidents = env.incidents().await;
        let incident = all_incidents.iter().find(|incident| is_agent_incident(incident)).unwrap();
        assert!(incident.resolved_at.is_some());
        assert!(
            incident
                .summary
                .starts_with("probe-1 was removed or quarantined after being marked unreliable"),
            "{}",
            incident.summary
        );

        env.set_failing_regions(&[], &[]).await;
        let mut tx = env.begin().await;
        tx.execute("DELETE FROM region_states", params![]).await.unwrap();
        let now = tx.now().await.unwrap();
        let busy_organisations =
            intents::organisations_with_work(&mut tx, now, 3, 9).await.unwrap();
        assert!(busy_organisations.is_empty(), "nothing is left to do");
    })
    .await;
}

#[tokio::test]
async fn reinstating_agent_preserves_concurrently_ingested_results() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let ids = make_second_agent_unreliable(&mut env).await;
        env.set_failing_regions(&ids[1..], &[]).await;
        env.set_failing_regions(&ids[..1], &[1]).await;
        backdate_unreliable_flags(&env).await;
        let organisation = env.organisation();
        let (region, _) = env.region_agent(1);

        // Keep an ingest transaction open while the correlator runs.
        let mut ingest_tx = env.begin().await;
        states::lock(&mut ingest_tx, organisation, vec![ids[0]]).await.unwrap();
        let now = ingest_tx.now().await.unwrap();
        let newer_state =
            StateRow { latest_slot: now.as_millis() / 60_000 + 7, ..down_state_row(now, "status") };
        states::upsert_region_state(&mut ingest_tx, organisation, ids[0], region, &newer_state)
            .await
            .unwrap();

        let shared = env.base.shared.clone();
        let mut correlator =
            std::mem::replace(&mut env.correlator, Correlator::new(shared.instance_id));
        let correlator_task =
            tokio::spawn(async move { correlator::run_once(&shared, &mut correlator).await });
        let store = env.base.shared.store.clone();
        env.wait_for_blocked_session().await;
        ingest_tx.commit().await.unwrap();
        correlator_task.await.unwrap().unwrap();

        let mut tx = store.read().await.unwrap();
        let trust_states = agents::list_trust_states(&mut tx, organisation).await.unwrap();
        assert!(trust_states.iter().all(|agent| agent.distrusted_at.is_none()), "believed again");
        let rows = states::load_region_states(&mut tx, organisation, vec![ids[0]]).await.unwrap();
        assert_eq!(rows[0].2.latest_slot, newer_state.latest_slot, "the newest is not forgotten");
        assert_eq!(rows[0].2.state, RegionState::Unknown, "and counts no more than the others");
    })
    .await;
}

#[tokio::test]
async fn region_with_only_faulty_agents_gets_one_incident() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let second_agent = env.enroll_agent(1, 77).await;
        let mut ids = Vec::new();
        for number in 0..8 {
            let quorum_any = json!({ "policy": { "quorum": "any" } });
            let host = format!("www.site-{number}.example");
            ids.push(env.create_monitor(&format!("m{number}"), &host, quorum_any).await);
        }

        let mut tx = env.begin().await;
        for monitor in &ids[4..] {
            let sql =
                "UPDATE assignments SET agent_id = $1 WHERE monitor_id = $2 AND region_id = $3";
            let values = params![&second_agent, *monitor, env.region_agent(1).0];
            assert_eq!(tx.execute(sql, values).await.unwrap(), 1);
        }
        tx.commit().await.unwrap();
        env.set_failing_regions(&ids, &[1]).await;

        // Store a recent success from another region for comparison.
        let mut tx = env.begin().await;
        let now = tx.now().await.unwrap();
        let up_state = StateRow {
            state: RegionState::Up,
            failures: 0,
            successes: 1,
            reason: None,
            ..down_state_row(now, "")
        };
        for monitor in &ids {
            let region = env.region_agent(0).0;
            states::upsert_region_state(&mut tx, env.organisation(), *monitor, region, &up_state)
                .await
                .unwrap();
        }
        tx.commit().await.unwrap();

        env.run_correlator().await;
        let all_incidents: Vec<Incident> = env.incidents().await;
        let fleet_incidents: Vec<_> = all_incidents
            .iter()
            .filter(|incident| incident.subject_kind != SubjectKind::Monitor)
            .collect();
        assert_eq!(fleet_incidents.len(), 1, "{fleet_incidents:?}");
        assert_eq!(fleet_incidents[0].subject_kind, SubjectKind::Region);
        let summary = &fleet_incidents[0].summary;
        let expected = "region-1 is unreliable: its agents report failures for 8 monitors";
        assert!(summary.starts_with(expected), "{summary}");
        let mut tx = env.begin().await;
        let trust_states = agents::list_trust_states(&mut tx, env.organisation()).await.unwrap();
        assert_eq!(trust_states.iter().filter(|agent| agent.distrusted_at.is_some()).count(), 2);
    })
    .await;
}

#[tokio::test]
async fn incident_closed_without_recovery_is_not_extended() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        make_second_agent_unreliable(&mut env).await;
        let mut incident = env.incident_for("m0").await;

        let trusted_at = incident.resolved_at.unwrap() + TimeDelta::from_mins(4);
        assert_eq!(correct_span(&incident, None, Some(trusted_at), true, None), None);

        incident.details.end.as_mut().unwrap().reason = Some(IncidentCloseReason::RegionsRemoved);
        assert_eq!(correct_span(&incident, None, Some(trusted_at), true, None), None);
    })
    .await;
}

#[tokio::test]
async fn evidence_includes_network_of_undisputed_failure() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let monitor = env.create_monitor("shop", "www.shop.example", json!({})).await;
        store_results(&env, monitor, "198.51.100.7", None).await;
        env.set_failing_regions(&[monitor], &[1]).await;

        // The failure starts after the other agents' latest checks, so they don't dispute it.
        let mut tx = env.begin().await;
        let now = tx.now().await.unwrap();
        tx.execute("UPDATE region_states SET streak_began = $1", params![now]).await.unwrap();
        tx.commit().await.unwrap();
        make_second_agent_unreliable(&mut env).await;

        let sql =
            "SELECT e.evidence FROM incident_events e JOIN incidents i ON i.id = e.incident_id
            WHERE i.subject_kind = 'agent' AND e.number = 1";
        let rows = env.begin().await.fetch_all(sql, params![]).await.unwrap();
        let evidence: String = rows[0].get("evidence").unwrap();
        assert!(evidence.contains("198.51.100.0/24"), "{evidence}");
    })
    .await;
}
