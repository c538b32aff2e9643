//! Tests for result deduplication and pagination.

use crate::at;
use crate::fleet::{TestFleet, create_test_fleet};
use crate::monitor::insert_assigned_monitor;
use hyperverge_control_base::clock::new_id;
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::{HeartbeatReportId, MonitorId};
use hyperverge_control_core::time::{Micros, TimeDelta, TimestampMicros};
use hyperverge_control_store::results::{self, NewMissedRange, NewResult, Origin};
use hyperverge_control_store::{
    certificates, clock_repair, heartbeats, params, presence, retention, series,
    target_observations as observations,
};
use hyperverge_test_servers::back_ends::on_both_databases;
use std::time::Duration;

fn origin(fleet: &TestFleet, region: usize) -> Origin {
    Origin {
        organisation_id: fleet.organisation_id,
        region_id: fleet.regions[region],
        agent_id: fleet.agents[region].clone(),
        undated: false,
        received_at: at(5),
        complete_through: None,
    }
}

fn result(monitor_id: MonitorId, slot: i64) -> NewResult {
    NewResult {
        monitor_id,
        revision: 1,
        slot,
        due: TimestampMicros::from_micros(slot * 1_000_000),
        started: TimestampMicros::from_micros(slot * 1_000_000 + 10),
        ended: TimestampMicros::from_micros(slot * 1_000_000 + 900),
        outcome: 1,
        ..NewResult::default()
    }
}

#[tokio::test]
async fn duplicate_check_results_are_ignored() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 2).await;
        let monitor = new_id();
        let mut tx = store.begin().await.unwrap();
        let rows: Vec<_> = (0..171).map(|slot| result(monitor, slot)).collect();
        let first_origin = origin(&fleet, 0);
        assert_eq!(results::insert(&mut tx, &first_origin, &rows).await.unwrap(), 171);
        let overlapping_results: Vec<_> = (160..180).map(|slot| result(monitor, slot)).collect();
        assert_eq!(
            results::insert(&mut tx, &origin(&fleet, 0), &overlapping_results).await.unwrap(),
            9
        );
        assert_eq!(
            results::insert(&mut tx, &origin(&fleet, 1), &overlapping_results).await.unwrap(),
            20
        );

        let duplicates = [result(monitor, 500), result(monitor, 500)];
        assert_eq!(results::insert(&mut tx, &first_origin, &duplicates).await.unwrap(), 1);
        let confirmation =
            NewResult { confirmation_id: new_id(), confirmation_index: 1, ..result(monitor, 500) };
        assert_eq!(results::insert(&mut tx, &first_origin, &[confirmation]).await.unwrap(), 1);
        assert_eq!(results::insert(&mut tx, &first_origin, &[]).await.unwrap(), 0);
        let batches = [(&first_origin, &rows[..5]), (&origin(&fleet, 1), &rows[..3])];
        assert_eq!(results::insert_all(&mut tx, &batches).await.unwrap(), [0, 3]);

        let missed_range = NewMissedRange {
            monitor_id: monitor,
            revision: 1,
            first_slot: 3,
            last_slot: 9,
            reason: 1,
        };
        for _ in 0..2 {
            let ranges = std::slice::from_ref(&missed_range);
            results::insert_missed(&mut tx, &first_origin, ranges).await.unwrap();
        }
        let count_sql = "SELECT COUNT(*) AS n FROM missed_slots";
        let row = tx.fetch_optional(count_sql, params![]).await.unwrap().unwrap();
        assert_eq!(row.get::<i64>("n").unwrap(), 1);
    })
    .await;
}

#[tokio::test]
async fn results_round_trip_and_paginate_in_order() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 2).await;
        let monitor = new_id();
        let mut tx = store.begin().await.unwrap();
        let detailed_result = NewResult {
            outcome: 3,
            reason: Some("status".into()),
            message: Some("500 was not expected".into()),
            resolve: Some(Micros::from_micros(1)),
            connect: Some(Micros::from_micros(2)),
            tls: Some(Micros::from_micros(3)),
            processing: Some(Micros::from_micros(4)),
            transfer: None,
            address: Some("192.0.2.7:443".into()),
            status: Some(500),
            certificate_expires_s: Some(1_800_000_000),
            sample: Some(b"oh \xff no".to_vec()),
            redirects: 2,
            body_bytes: 77,
            details: Some(vec![0, 255, 7]),
            ..result(monitor, 9)
        };

        let organisation = fleet.organisation_id;
        for region in [0, 1] {
            let rows = [result(monitor, 7), result(monitor, 8), detailed_result.clone()];
            results::insert(&mut tx, &origin(&fleet, region), &rows).await.unwrap();
        }

        let mut all_results = Vec::new();
        let mut cursor = None;
        loop {
            let page =
                results::list_page(&mut tx, organisation, monitor, None, cursor, 4).await.unwrap();
            let Some(last) = page.last() else { break };
            cursor = Some(last.position);
            all_results.extend(page);
        }
        assert_eq!(all_results.iter().map(|row| row.slot).collect::<Vec<_>>(), [9, 9, 8, 8, 7, 7]);

        let region_results =
            results::list_page(&mut tx, organisation, monitor, Some("region-1"), None, 9).await;
        let region_results = region_results.unwrap();
        assert_eq!(region_results.iter().map(|row| row.slot).collect::<Vec<_>>(), [9, 8, 7]);
        let stored_result = &region_results[0];
        assert_eq!(
            (stored_result.region.as_str(), &stored_result.agent_id),
            ("region-1", &fleet.agents[1])
        );
        assert_eq!((stored_result.outcome, stored_result.reason.as_deref()), (3, Some("status")));
        assert_eq!(stored_result.phases.processing, Some(Duration::from_micros(4)));
        assert_eq!(stored_result.phases.transfer, None);
        assert_eq!(stored_result.sample.as_deref(), Some(&b"oh \xff no"[..]));
        assert_eq!(stored_result.details, Some(vec![0, 255, 7]));
        assert_eq!(
            (stored_result.status, stored_result.redirects, stored_result.body_bytes),
            (Some(500), 2, 77)
        );
        assert_eq!(
            (stored_result.due_at, stored_result.ended_at),
            (TimestampMicros::from_micros(9_000_000), TimestampMicros::from_micros(9_000_900))
        );
    })
    .await;
}

#[tokio::test]
async fn latest_check_lookup_ignores_other_revisions_and_regions() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 2).await;
        let mut tx = store.begin().await.unwrap();
        let monitor = insert_assigned_monitor(&mut tx, &fleet, 1).await;
        let old_revision = NewResult { revision: 0, ..result(monitor, 99) };
        let rows = [old_revision, result(monitor, 4), result(monitor, 5)];
        results::insert(&mut tx, &origin(&fleet, 0), &rows).await.unwrap();
        let organisation = fleet.organisation_id;
        let ids = vec![monitor];
        let latest_checks =
            results::load_latest_slots(&mut tx, organisation, fleet.regions[0], ids.clone()).await;
        let latest_checks = latest_checks.unwrap();
        let actual: Vec<_> =
            latest_checks.iter().map(|(key, check)| (*key, check.slot, check.started_at)).collect();
        assert_eq!(actual, [((monitor, 1), 5, at(5_000))]);
        let other_region_checks =
            results::load_latest_slots(&mut tx, organisation, fleet.regions[1], ids).await.unwrap();
        assert!(other_region_checks.is_empty());
    })
    .await;
}

#[tokio::test]
async fn current_result_is_last_confirmation_of_assigned_revision() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 2).await;
        let organisation = fleet.organisation_id;
        let mut tx = store.begin().await.unwrap();
        let monitor = insert_assigned_monitor(&mut tx, &fleet, 0).await;
        let confirmation = NewResult {
            confirmation_id: new_id(),
            confirmation_index: 2,
            started: TimestampMicros::from_micros(3_500_000),
            ended: TimestampMicros::from_micros(3_600_000),
            reason: Some("\"quoted\" ü".into()),
            connect: Some(Micros::from_micros(7)),
            certificate_expires_s: Some(-5),
            details: Some(vec![0, 255, 16]),
            ..result(monitor, 3)
        };
        let other_revision = NewResult { revision: 2, ..result(monitor, 4) };
        let rows = [confirmation.clone(), result(monitor, 2), result(monitor, 3), other_revision];
        results::insert(&mut tx, &origin(&fleet, 0), &rows).await.unwrap();
        results::insert(&mut tx, &origin(&fleet, 1), &[result(monitor, 1)]).await.unwrap();

        let current = results::load_current(&mut tx, organisation, vec![monitor]).await.unwrap();
        let first = &current[&(monitor, fleet.regions[0])];
        assert_eq!((first.started_us, first.ended_us), (confirmation.started, confirmation.ended));
        assert_eq!(first.reason, confirmation.reason);
        assert_eq!(first.details, confirmation.details);
        assert_eq!(first.certificate_expires_s, Some(-5));
        assert_eq!(
            (first.phases.resolve, first.phases.connect),
            (None, Some(Duration::from_micros(7)))
        );
        assert_eq!(current[&(monitor, fleet.regions[1])].details, None);

        for check in current.values() {
            let outcomes =
                results::load_current_outcomes(&mut tx, organisation, &check.region, vec![monitor])
                    .await;
            assert_eq!(outcomes.unwrap(), [(monitor, check.latest_outcome())].into());
        }
    })
    .await;
}

#[tokio::test]
async fn results_from_the_future_do_not_displace_the_latest() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 1).await;
        let organisation = fleet.organisation_id;
        let mut tx = store.begin().await.unwrap();
        let monitor = insert_assigned_monitor(&mut tx, &fleet, 1).await;
        let future = tx.now().await.unwrap().as_secs() + 86_400;
        let rows = [5, future, future + 1, future + 2].map(|slot| NewResult {
            address: Some(slot.to_string()),
            details: Some(vec![u8::from(slot == 5)]),
            certificate_expires_s: Some(slot),
            ..result(monitor, slot)
        });
        results::insert(&mut tx, &origin(&fleet, 0), &rows).await.unwrap();
        let ids = || vec![monitor];
        let since = TimestampMicros::UNIX_EPOCH;

        let page = results::list_page(&mut tx, organisation, monitor, None, None, 1).await;
        assert_eq!(page.unwrap()[0].slot, 5);
        let series = series::list_for_monitor(&mut tx, organisation, monitor, None).await.unwrap();
        assert_eq!(results::load_latest(&mut tx, &series[0], 1).await.unwrap()[0].row.slot, 5);
        let slots = results::load_latest_slots(&mut tx, organisation, fleet.regions[0], ids());
        assert_eq!(slots.await.unwrap()[&(monitor, 1)].slot, 5);

        let passed = observations::latest_passed_checks(&mut tx, organisation, ids(), since);
        assert_eq!(passed.await.unwrap()[&monitor][0].started_at, at(5_000));
        let addresses = observations::latest_addresses(&mut tx, organisation, ids(), since);
        assert!(addresses.await.unwrap()[&monitor].contains("5"));
        let details = observations::latest_details(&mut tx, organisation, ids(), since);
        assert_eq!(details.await.unwrap(), [(monitor, vec![1])]);
        let is_real = |_, _: &_, due_at| due_at == at(5_000);
        let seen = certificates::load_observed_certificates(&mut tx, organisation, ids(), is_real);
        assert!(seen.await.unwrap().contains_key(&monitor));
    })
    .await;
}

#[tokio::test]
async fn clock_repair_moves_pings_and_baselines_to_the_present() {
    on_both_databases(async |store| {
        let fleet = create_test_fleet(&store, 1).await;
        let organisation = fleet.organisation_id;
        let mut tx = store.begin().await.unwrap();
        let monitor = insert_assigned_monitor(&mut tx, &fleet, 1).await;
        results::insert(&mut tx, &origin(&fleet, 0), &[result(monitor, 5)]).await.unwrap();
        let now = tx.now().await.unwrap();
        let future = now + TimeDelta::from_days(730);
        presence::record_alive(&mut tx, Role::Gateway, new_id(), future).await.unwrap();
        retention::write_clock(&mut tx, now).await.unwrap();
        let update = "UPDATE bands SET visit_at = $1, read_until_us = $2";
        assert_eq!(tx.execute(update, params![future, future.to_micros()]).await.unwrap(), 1);
        let insert =
            "INSERT INTO heartbeat_reports (organisation_id, monitor_id, id, at, kind, log)
            VALUES ($1, $2, $3, $4, 'success', '')";
        let values = params![organisation, monitor, HeartbeatReportId::max(), future];
        tx.execute(insert, values).await.unwrap();

        clock_repair::run(&mut tx, now).await.unwrap();
        let pings = heartbeats::list_reports(&mut tx, organisation, monitor).await.unwrap();
        assert_eq!(pings[0].at, now);
        assert!(pings[0].id < new_id(), "the next ping must become the latest");
        let select = "SELECT series FROM bands WHERE visit_at = $1 AND read_until_us = $2";
        assert_eq!(tx.fetch_all(select, params![now, now.to_micros()]).await.unwrap().len(), 1);
    })
    .await;
}
