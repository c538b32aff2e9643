//! Tests that retention deletes expired rows from each table and keeps recent rows.

use hyperverge_control_base::clock;
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::ids::{Audience, OrganisationId};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_scheduler::retention;
use hyperverge_control_store::confirmations::{self, NewConfirmation, SkippedConfirmation};
use hyperverge_control_store::retention::write_clock;
use hyperverge_control_store::suppressions::{
    self, MAINTENANCE_WINDOWS, SILENCES, StoredSuppression,
};
use hyperverge_control_store::{Table, agents, leases, params, presence};
use hyperverge_test_fixtures::fixture::Fixture;
use hyperverge_test_servers::back_ends::on_both_databases;

const DAY: TimeDelta = TimeDelta::from_days(1);
/// The suppression tables and their retention in days. Silences are kept as long as results, and
/// maintenance windows as long as uptime data.
const SUPPRESSION_TABLES: [(&Table<StoredSuppression>, SuppressionKind, i64); 2] = [
    (&SILENCES, SuppressionKind::Silence, 90),
    (&MAINTENANCE_WINDOWS, SuppressionKind::Maintenance, 400),
];

#[tokio::test]
async fn only_expired_batch_records_are_deleted() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        const SQL: &str = "INSERT INTO agent_batches (organisation_id, agent_id, lane, number,
                payload_hash, stored, duplicates, refused, received_at)
            VALUES ($1, $2, 1, $3, $4, 0, 0, 0, $5)";
        for (number, age) in [(1i64, 3), (2, 1)] {
            let hash = vec![0u8; 32];
            let values =
                params![fixture.organisation, &fixture.agent, number, hash, now - age * DAY];
            tx.execute(SQL, values).await.unwrap();
        }
        tx.commit().await.unwrap();

        retention::run_once(&fixture.shared, clock::new_id(), TimeDelta::ZERO).await.unwrap();
        let mut tx = fixture.shared.store.read().await.unwrap();
        let remaining_rows =
            tx.fetch_all("SELECT number FROM agent_batches", params![]).await.unwrap();
        let numbers: Vec<i64> =
            remaining_rows.iter().map(|row| row.get("number").unwrap()).collect();
        assert_eq!(numbers, [2]);
    })
    .await;
}

#[tokio::test]
async fn old_data_survives_a_clock_jump_but_is_deleted_after_a_real_shutdown() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let store = &fixture.shared.store;
        let mut tx = store.begin().await.unwrap();
        // The control plane last ran, and stored a batch, three days ago. Batches are kept for two.
        let stopped_at = tx.now().await.unwrap() - 3 * DAY;
        write_clock(&mut tx, stopped_at).await.unwrap();
        const SQL: &str = "INSERT INTO agent_batches (organisation_id, agent_id, lane, number,
                payload_hash, stored, duplicates, refused, received_at)
            VALUES ($1, $2, 1, 1, $3, 0, 0, 0, $4)";
        let values = params![fixture.organisation, &fixture.agent, vec![0u8; 32], stopped_at];
        tx.execute(SQL, values).await.unwrap();
        tx.commit().await.unwrap();

        let process = clock::new_id();
        for (hours, expected_rows) in [(0, 1), (6, 1), (12, 0)] {
            let elapsed = TimeDelta::from_hours(hours);
            retention::run_once(&fixture.shared, process, elapsed).await.unwrap();
            let mut tx = store.read().await.unwrap();
            let rows = tx.fetch_all("SELECT number FROM agent_batches", params![]).await.unwrap();
            assert_eq!(rows.len(), expected_rows, "after another {hours} hours");
        }
    })
    .await;
}

#[tokio::test]
async fn lease_taken_with_a_wrong_clock_is_taken_over() {
    on_both_databases(async |store| {
        let mut tx = store.begin().await.unwrap();
        for duration in [730 * DAY, TimeDelta::from_mins(1)] {
            let lease =
                leases::acquire(&mut tx, OrganisationId::nil(), "task", clock::new_id(), duration);
            assert!(lease.await.unwrap().is_some());
        }
    })
    .await;
}

#[tokio::test]
async fn suppressions_are_retained_as_long_as_related_data() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        let organisation = fixture.organisation;
        let matchers: Matchers = serde_json::from_str(r#"{"monitors": ["*"]}"#).unwrap();
        for (table, kind, retention_days) in SUPPRESSION_TABLES {
            for days in [retention_days + 1, retention_days - 1, -1] {
                let starts_at = now - (retention_days + 10) * DAY;
                let ends_at = now - days * DAY;
                let id = clock::new_id();
                let text = format!("{days}");
                let matchers = matchers.clone();
                let suppression =
                    Suppression { id, kind, text, matchers, incident_id: None, starts_at, ends_at };
                let revision = 1;
                let created_by = clock::new_id();
                let created_at = starts_at;
                let row = StoredSuppression {
                    suppression,
                    recurrence: None,
                    name_changes: Default::default(),
                    updated_at: None,
                    revision,
                    created_by,
                    created_at,
                };
                table.insert(&mut tx, organisation, &row).await.unwrap();
            }
        }
        tx.commit().await.unwrap();

        retention::run_once(&fixture.shared, clock::new_id(), TimeDelta::ZERO).await.unwrap();
        let mut tx = fixture.shared.store.read().await.unwrap();
        for (table, kind, retention_days) in SUPPRESSION_TABLES {
            let empty_filter = params![None::<bool>, now];
            let remaining = table.list(&mut tx, organisation, None, 9, empty_filter).await.unwrap();
            let remaining: Vec<_> = remaining.into_iter().map(|row| row.suppression).collect();
            let texts: Vec<_> =
                remaining.iter().map(|suppression| suppression.text.as_str()).collect();
            assert_eq!(texts, ["-1", &(retention_days - 1).to_string()]);
            assert!(remaining.iter().all(|suppression| suppression.kind == kind));
        }

        let past_time = now - 95 * DAY;
        let active_suppressions =
            suppressions::list_active(&mut tx, organisation, past_time).await.unwrap();
        assert_eq!(active_suppressions.len(), 3, "the past is still answered for");
    })
    .await;
}

#[tokio::test]
async fn confirmation_requests_are_deleted_after_result_retention_period() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        let regions = [(clock::new_id(), fixture.agent.clone())];
        for age in [91, 89] {
            let requested_at = now - age * DAY;
            let confirmation = NewConfirmation {
                id: clock::new_id(),
                monitor_id: clock::new_id(),
                revision: 1,
                region_id: regions[0].0,
                agent_id: fixture.agent.clone(),
                host: "example.com".into(),
                target_host: "example.com".into(),
                endpoint: String::new(),
                cost: 1,
                reserved_for: Audience::default(),
                max_failures: 2,
                requested_at,
                expires_at: requested_at + TimeDelta::from_mins(1),
            };
            confirmations::start_rounds(
                &mut tx,
                fixture.organisation,
                &[(confirmation, regions.to_vec())],
            )
            .await
            .unwrap();
        }
        tx.commit().await.unwrap();

        retention::run_once(&fixture.shared, clock::new_id(), TimeDelta::ZERO).await.unwrap();
        let mut tx = fixture.shared.store.read().await.unwrap();
        for sql in ["SELECT 1 AS n FROM bursts", "SELECT 1 AS n FROM burst_orders"] {
            assert_eq!(tx.fetch_all(sql, params![]).await.unwrap().len(), 1, "{sql}");
        }
    })
    .await;
}

#[tokio::test]
async fn retention_deletes_old_agent_trust_and_confirmation_records() {
    on_both_databases(async |store| {
        let fixture = Fixture::new(store).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        let organisation = fixture.organisation;
        for age in [91, 89] {
            let event_time = now - age * DAY;
            let agents = vec![format!("agent {age}")];
            let insert_distrust =
                "INSERT INTO discredits (organisation_id, agent_id, lost_at) VALUES ($1, $2, $3)";
            tx.execute(
                insert_distrust,
                params![organisation, &agents[0], event_time - TimeDelta::from_millis(1)],
            )
            .await
            .unwrap();
            agents::mark_trusted(&mut tx, organisation, agents, event_time).await.unwrap();
            let monitor_id = clock::new_id();
            let region_id = clock::new_id();
            let agent_id = "it".to_owned();
            let reason = SkipReason::Cooldown;
            let skipped_confirmations =
                [SkippedConfirmation { monitor_id, region_id, agent_id, reason }];
            confirmations::record_skipped(
                &mut tx,
                organisation,
                &skipped_confirmations,
                event_time,
            )
            .await
            .unwrap();
            presence::record_alive(&mut tx, Role::Gateway, clock::new_id(), event_time)
                .await
                .unwrap();
        }
        let insert_distrust =
            "INSERT INTO discredits (organisation_id, agent_id, lost_at) VALUES ($1, 'it', 1)";
        tx.execute(insert_distrust, params![organisation]).await.unwrap();
        presence::record_alive(&mut tx, Role::Gateway, clock::new_id(), now).await.unwrap();
        tx.commit().await.unwrap();

        retention::run_once(&fixture.shared, clock::new_id(), TimeDelta::ZERO).await.unwrap();
        let mut tx = fixture.shared.store.read().await.unwrap();
        for (sql, expected_rows) in [
            ("SELECT 1 AS n FROM discredits", 2),
            ("SELECT 1 AS n FROM bursts_kept_back", 1),
            ("SELECT 1 AS n FROM presence", 3),
        ] {
            assert_eq!(tx.fetch_all(sql, params![]).await.unwrap().len(), expected_rows, "{sql}");
        }
    })
    .await;
}
