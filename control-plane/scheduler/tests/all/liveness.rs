//! Tests what happens when an agent misses its heartbeats. The agent is marked offline, its region
//! gets one incident, and its monitors become unknown. None of this happens during the grace period
//! after a gateway starts.

use hyperverge_control_base::clock;
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_scheduler::liveness::{Cursor, check_organisations, run_once};
use hyperverge_control_scheduler::planner;
use hyperverge_control_store::{heartbeats, leases, params, presence};
use hyperverge_test_fixtures::fixture::Fixture;
use hyperverge_test_servers::back_ends::on_both_databases;

const SELECT_VERDICT: &str = "SELECT verdict AS answer FROM monitor_states";
const SELECT_REGION_INCIDENT: &str = "SELECT summary AS answer FROM incidents
    WHERE subject_kind = 'region' AND resolved_at IS NULL";
const SELECT_OFFLINE_AGENT: &str = "SELECT id AS answer FROM agents WHERE lost_at IS NOT NULL";
const SELECT_NOTIFICATION: &str = "SELECT kind AS answer FROM page_intents WHERE NOT quiet";

#[tokio::test]
async fn agent_goes_offline_only_after_gateway_grace_period() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let process_id = clock::new_id();
        fixture.create_monitor("checkout").await;
        planner::run_once(&fixture.shared, process_id).await.unwrap();
        let backdate_assignments = "UPDATE assignments SET first_slot = first_slot - 10";
        fixture.execute_sql(backdate_assignments, params![]).await;
        let mut tx = fixture.shared.store.read().await.unwrap();
        let now = tx.now().await.unwrap();
        drop(tx);
        fixture.execute_sql("UPDATE agents SET complete_through = $1", params![now]).await;
        fixture.backdate_heartbeat(TimeDelta::from_secs(65)).await;

        let mut cursor = Cursor::default();
        fixture.record_gateway_uptime(TimeDelta::ZERO, TimeDelta::ZERO).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(
            fixture.query_string(SELECT_OFFLINE_AGENT).await,
            None,
            "we began to listen just now"
        );

        // End the grace period by simulating a gateway that has been running for over a minute.
        fixture.record_gateway_uptime(TimeDelta::from_secs(61), TimeDelta::ZERO).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(
            fixture.query_string(SELECT_OFFLINE_AGENT).await.as_deref(),
            Some(fixture.agent.as_str())
        );
        let summary = fixture.query_string(SELECT_REGION_INCIDENT).await.unwrap();
        assert!(summary.starts_with("region eu-west is offline"), "{summary}");
        assert_eq!(
            fixture.query_string(SELECT_VERDICT).await.as_deref(),
            Some("up"),
            "its last report is fresh"
        );

        let age_results = "UPDATE agents SET complete_through = complete_through - 600000";
        fixture.execute_sql(age_results, params![]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(fixture.query_string(SELECT_VERDICT).await.as_deref(), Some("unknown"));
        assert_eq!(
            fixture.query_string(SELECT_NOTIFICATION).await,
            None,
            "nobody is paged about the monitor"
        );

        fixture.execute_sql("UPDATE agents SET last_heartbeat_at = lost_at + 1", params![]).await;
        fixture.execute_sql("UPDATE agents SET complete_through = $1", params![now]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(fixture.query_string(SELECT_OFFLINE_AGENT).await, None);
        assert_eq!(fixture.query_string(SELECT_REGION_INCIDENT).await, None);
        assert_eq!(fixture.query_string(SELECT_VERDICT).await.as_deref(), Some("up"));
    })
    .await;
}

#[tokio::test]
async fn delayed_heartbeats_keep_agent_online_but_mark_monitor_unknown() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let process_id = clock::new_id();
        let mut cursor = Cursor::default();
        fixture.create_monitor("checkout").await;
        planner::run_once(&fixture.shared, process_id).await.unwrap();
        fixture.execute_sql("UPDATE monitor_states SET verdict = 'up'", params![]).await;
        fixture
            .execute_sql("UPDATE assignments SET first_slot = first_slot - 100", params![])
            .await;
        fixture
            .execute_sql(
                "UPDATE agents SET complete_through = last_heartbeat_at - 600000",
                params![],
            )
            .await;
        fixture.backdate_heartbeat(TimeDelta::from_secs(65)).await;
        fixture.record_gateway_uptime(TimeDelta::from_secs(700), TimeDelta::ZERO).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        presence::record_heartbeat_delay(&mut tx).await.unwrap();
        tx.commit().await.unwrap();

        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(fixture.query_string(SELECT_VERDICT).await.as_deref(), Some("unknown"));
        assert_eq!(fixture.query_string(SELECT_OFFLINE_AGENT).await, None);

        fixture.execute_sql("UPDATE leases SET held_until = held_until - 61000", params![]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(
            fixture.query_string(SELECT_OFFLINE_AGENT).await.as_deref(),
            Some(fixture.agent.as_str())
        );
    })
    .await;
}

/// When roles run in separate processes, the scheduler can keep running while all gateways are
/// down.
#[tokio::test]
async fn agents_are_not_marked_offline_while_gateways_are_down() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let process_id = clock::new_id();
        let mut cursor = Cursor::default();
        let mut is_marked_offline = async |case: &str| {
            run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
            let region_incident = fixture.query_string(SELECT_REGION_INCIDENT).await;
            assert_eq!(
                region_incident.is_some(),
                fixture.query_string(SELECT_OFFLINE_AGENT).await.is_some(),
                "{case}"
            );
            region_incident.is_some()
        };

        fixture.backdate_heartbeat(TimeDelta::from_secs(90)).await;
        assert!(!is_marked_offline("no gateway was ever there").await);
        fixture.record_gateway_uptime(TimeDelta::from_secs(500), TimeDelta::from_secs(89)).await;
        assert!(!is_marked_offline("the only one went before the agent").await);
        fixture.record_gateway_uptime(TimeDelta::from_secs(3), TimeDelta::ZERO).await;
        assert!(!is_marked_offline("another came after a gap").await);
        fixture.record_gateway_uptime(TimeDelta::from_secs(95), TimeDelta::from_secs(2)).await;
        assert!(is_marked_offline("one was there all along").await);
    })
    .await;
}

#[tokio::test]
async fn liveness_task_renews_expired_lease_unless_taken_over() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        fixture.record_gateway_uptime(TimeDelta::from_secs(61), TimeDelta::ZERO).await;
        fixture.backdate_heartbeat(TimeDelta::from_secs(65)).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        let process_id = clock::new_id();
        let global_scope = OrganisationId::nil();
        let expired_lease =
            leases::acquire(&mut tx, global_scope, "liveness", process_id, TimeDelta::ZERO)
                .await
                .unwrap()
                .unwrap();
        tx.commit().await.unwrap();
        let organisation_ids = vec![fixture.organisation];
        let mut cursor = Cursor::default();
        check_organisations(
            &fixture.shared,
            expired_lease.clone(),
            organisation_ids.clone(),
            &mut cursor,
        )
        .await
        .unwrap();
        assert_eq!(
            fixture.query_string(SELECT_OFFLINE_AGENT).await.as_deref(),
            Some(fixture.agent.as_str())
        );

        // The run must stop if another process has taken the lease in the meantime.
        fixture.backdate_heartbeat(TimeDelta::from_secs(-65)).await;
        fixture.execute_sql("UPDATE leases SET held_until = 1", params![]).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        let other_lease = leases::acquire(
            &mut tx,
            global_scope,
            "liveness",
            clock::new_id(),
            TimeDelta::from_mins(1),
        )
        .await;
        assert!(other_lease.unwrap().is_some());
        tx.commit().await.unwrap();
        check_organisations(&fixture.shared, expired_lease, organisation_ids, &mut cursor)
            .await
            .unwrap();
        assert!(
            fixture.query_string(SELECT_OFFLINE_AGENT).await.is_some(),
            "it is the other's to find it"
        );
    })
    .await;
}

#[tokio::test]
async fn offline_region_with_open_incident_gets_no_duplicate() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        fixture.record_gateway_uptime(TimeDelta::from_secs(61), TimeDelta::ZERO).await;
        fixture.backdate_heartbeat(TimeDelta::from_secs(65)).await;
        let process_id = clock::new_id();
        let mut cursor = Cursor::default();
        let opened_count = || {
            let created_counter = &fixture.shared.metrics.incidents_created_total;
            created_counter.with_label_values(&["regional"]).get()
        };

        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(opened_count(), 1);

        // Simulate a region that was flagged as unreliable before it went offline.
        fixture.execute_sql("UPDATE incidents SET cause = 'discredited'", params![]).await;
        let count_events = "SELECT CAST(COUNT(*) AS TEXT) AS answer FROM incident_events";
        let initial_event_count = fixture.query_string(count_events).await;
        for _ in 0..3 {
            run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        }
        assert_eq!(
            (opened_count(), fixture.query_string(count_events).await),
            (1, initial_event_count)
        );

        // Once the incident for unreliable results is resolved, an offline incident is opened.
        fixture.execute_sql("UPDATE incidents SET resolved_at = 1", params![]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(opened_count(), 2);
    })
    .await;
}

#[tokio::test]
async fn region_is_offline_when_only_agent_is_quarantined() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let process_id = clock::new_id();
        let mut cursor = Cursor::default();
        fixture.record_gateway_uptime(TimeDelta::from_secs(95), TimeDelta::ZERO).await;
        fixture.backdate_heartbeat(TimeDelta::from_secs(65)).await;
        fixture.execute_sql("UPDATE agents SET state = 'quarantined'", params![]).await;

        for _ in 0..2 {
            run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
            let summary =
                fixture.query_string(SELECT_REGION_INCIDENT).await.expect("it stays open");
            assert!(summary.starts_with("region eu-west is offline"), "{summary}");
            assert_eq!(
                fixture.query_string(SELECT_OFFLINE_AGENT).await,
                None,
                "an agent that is barred is not lost too"
            );
        }

        fixture.execute_sql("UPDATE agents SET state = 'revoked'", params![]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(
            fixture.query_string(SELECT_REGION_INCIDENT).await,
            None,
            "nobody is left to wait for"
        );
    })
    .await;
}

/// Creates the monitor `backup`, which expects a ping every hour.
async fn create_heartbeat_monitor(fixture: &Fixture) {
    let spec = r#"{"name": "backup", "kind": "heartbeat", "target": "a job", "interval": "1h"}"#;
    let id = fixture.create_monitor_from_json(spec).await;

    let mut tx = fixture.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    let job = (fixture.organisation, id);
    heartbeats::register(&mut tx, &fixture.shared.keys, job, "key", now).await.unwrap();
    tx.commit().await.unwrap();
}

#[tokio::test]
async fn missed_ping_marks_heartbeat_monitor_down_after_grace() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let process_id = clock::new_id();
        let mut cursor = Cursor::default();
        create_heartbeat_monitor(&fixture).await;

        fixture.record_gateway_uptime(TimeDelta::from_secs(61), TimeDelta::ZERO).await;
        planner::run_once(&fixture.shared, process_id).await.unwrap();
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(fixture.query_string(SELECT_VERDICT).await.as_deref(), Some("unknown"));

        let backdate_sql =
            "UPDATE heartbeats SET watched_since = watched_since - $1, look_at = look_at - $1";
        fixture.execute_sql(backdate_sql, params![64 * 60_000]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(
            fixture.query_string(SELECT_VERDICT).await.as_deref(),
            Some("unknown"),
            "it has a grace"
        );

        fixture.execute_sql(backdate_sql, params![2 * 60_000]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(fixture.query_string(SELECT_VERDICT).await.as_deref(), Some("down"));
        let summary = "SELECT summary AS answer FROM incidents";
        let summary = fixture.query_string(summary).await;
        assert_eq!(summary.as_deref(), Some("backup is down: no ping received yet"));
        assert_eq!(fixture.query_string(SELECT_NOTIFICATION).await.as_deref(), Some("opened"));
    })
    .await;
}

#[tokio::test]
async fn ping_missed_during_api_downtime_gives_unknown_verdict() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let process_id = clock::new_id();
        let mut cursor = Cursor::default();
        create_heartbeat_monitor(&fixture).await;

        let mut tx = fixture.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        for seen_at in [now - TimeDelta::from_mins(30), now] {
            presence::record_alive(&mut tx, Role::Api, clock::new_id(), seen_at).await.unwrap();
        }
        tx.commit().await.unwrap();

        let set_last_ping = "UPDATE heartbeats SET watched_since = $1, ended_at = $1, look_at = $1";
        fixture.execute_sql(set_last_ping, params![now - TimeDelta::from_mins(1)]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(fixture.query_string(SELECT_VERDICT).await.as_deref(), Some("up"));

        fixture.execute_sql(set_last_ping, params![now - TimeDelta::from_mins(70)]).await;
        run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
        assert_eq!(fixture.query_string(SELECT_VERDICT).await.as_deref(), Some("unknown"));
    })
    .await;
}

#[tokio::test]
async fn offline_alerts_say_that_the_agent_needs_an_upgrade() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let process_id = clock::new_id();
        let mut cursor = Cursor::default();
        fixture.execute_sql("UPDATE agents SET version = '0.5.0'", params![]).await;
        fixture.record_gateway_uptime(TimeDelta::from_secs(700), TimeDelta::ZERO).await;

        for (offline_seconds, expected) in [(65, "is offline"), (400, "has had no agent online")] {
            fixture.backdate_heartbeat(TimeDelta::from_secs(offline_seconds)).await;
            run_once(&fixture.shared, process_id, &mut cursor).await.unwrap();
            let summary = fixture.query_string(SELECT_REGION_INCIDENT).await.unwrap();
            assert!(summary.contains(expected), "{summary}");
            assert!(summary.contains("agent 0.5.0 is too old; upgrade it to 0.6.0"), "{summary}");
        }
    })
    .await;
}
