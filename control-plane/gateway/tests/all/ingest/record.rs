//! Tests that late results correct the verdict history and incidents.

use crate::ingest::fleet::{Fleet, row};
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{BootId, MonitorId, ProcessId};
use hyperverge_control_core::incident::ClosureReason;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::results::HostBoot;
use hyperverge_control_core::time::{TimeDelta, Timestamp, TimestampMicros};
use hyperverge_control_core::uptime::{TimeSpent, Timeline};
use hyperverge_control_scheduler as tasks;
use hyperverge_control_services::evaluation;
use hyperverge_control_store::{compaction, intents, monitors, record, uptime};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::wire::{MissedReason, MissedSlots, Outcome};
use hyperverge_test_servers::back_ends::on_both;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use std::ops::Range;
use uuid::Uuid;

/// Reports one agent's checks for `seconds`, relative to the fleet's slot. Checks within `outage`
/// fail.
pub(super) async fn report(
    fleet: &mut Fleet,
    (probe, monitor): (usize, MonitorId),
    seconds: Range<i64>,
    outage: &Range<i64>,
) {
    let outcome = |second| if outage.contains(&second) { Outcome::Fail } else { Outcome::Ok };
    let rows = seconds.map(|second| row(monitor, fleet.slot + second, outcome(second))).collect();
    fleet.report(probe, rows).await;
}

async fn all_report(
    fleet: &mut Fleet,
    monitor: MonitorId,
    seconds: Range<i64>,
    outage: &Range<i64>,
) {
    for probe in 0..fleet.probes.len() {
        report(fleet, (probe, monitor), seconds.clone(), outage).await;
    }
}

/// Recalculates all invalidated history without the usual delay.
pub(super) async fn compute(fleet: &Fleet) {
    fleet.execute("UPDATE outdated_records SET due_at = 0, marked_at = marked_at - 20000").await;
    assert!(tasks::record::round(&fleet.shared, ProcessId::max()).await.unwrap());
}

/// Returns how long the monitor spent in each verdict during the first 90 seconds.
pub(super) async fn spent(fleet: &Fleet, monitor: MonitorId) -> TimeSpent {
    let mut tx = fleet.shared.store.read().await.unwrap();
    let start = Timestamp::from_secs(fleet.slot) + TimeDelta::MILLISECOND;
    let range = start..start + TimeDelta::from_secs(90);
    let changes = uptime::load_changes(&mut tx, fleet.organisation, vec![monitor], &range).await;
    Timeline::from_verdicts(&changes.unwrap().remove(&monitor).unwrap_or_default()).time_spent(range)
}

async fn waiting(fleet: &Fleet) -> Vec<(NoticeKind, bool)> {
    let mut tx = fleet.shared.store.read().await.unwrap();
    let waiting = intents::list_pending(&mut tx, fleet.organisation, 10).await.unwrap();
    let loud = waiting.into_iter().filter(|one| !one.intent.quiet);
    let mut found: Vec<_> =
        loud.map(|one| (one.intent.kind, one.suppression_reason.is_some())).collect();
    found.sort();
    found
}

#[tokio::test]
async fn outage_in_a_backlog_gets_its_time_and_one_incident() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let (monitor, outage) = (fleet.monitor("shop").await, 20..50);
        all_report(&mut fleet, monitor, 0..10, &outage).await;
        all_report(&mut fleet, monitor, 90..99, &outage).await;
        all_report(&mut fleet, monitor, 10..90, &outage).await;
        assert!(fleet.incidents().await.is_empty(), "new results have overtaken the outage");

        for _ in 0..2 {
            compute(&fleet).await;
            assert_eq!(spent(&fleet, monitor).await.down, TimeDelta::from_secs(30));
            let [incident] = &fleet.incidents().await[..] else { panic!("one incident") };
            assert_eq!(incident.recovered_at, Some(incident.started_at + TimeDelta::from_secs(30)));
            let late = "shop is up again after 30s; it was: connection refused. This comes late, \
                because the agents could not deliver their results earlier";
            assert_eq!(incident.summary, late);
            assert_eq!(
                waiting(&fleet).await,
                [(NoticeKind::Opened, false), (NoticeKind::Resolved, false)]
            );
            fleet
                .execute("UPDATE outdated_records SET from_at = from_at - 120000, cause = 'late'")
                .await;
        }

        let mut tx = fleet.shared.store.read().await.unwrap();
        let at = Timestamp::from_secs(fleet.slot + 30);
        let found = record::correction_at(&mut tx, fleet.organisation, monitor, at).await.unwrap();
        assert_eq!(found.unwrap().0.after, Some(Verdict::Down));
    })
    .await;
}

#[tokio::test]
async fn end_of_an_outage_waits_for_the_backlog_and_has_the_true_time() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let (monitor, outage) = (fleet.monitor("shop").await, 5..40);
        all_report(&mut fleet, monitor, 0..10, &outage).await;
        fleet.execute("UPDATE page_intents SET settled_at = 1").await;
        fleet.execute("UPDATE incidents SET paged = TRUE").await;
        all_report(&mut fleet, monitor, 90..99, &outage).await;
        assert_eq!(waiting(&fleet).await, [(NoticeKind::Resolved, true)]);

        all_report(&mut fleet, monitor, 10..90, &outage).await;
        compute(&fleet).await;
        assert_eq!(spent(&fleet, monitor).await.down, TimeDelta::from_secs(35));
        let [incident] = &fleet.incidents().await[..] else { panic!("one incident") };
        assert_eq!(incident.recovered_at, Some(incident.started_at + TimeDelta::from_secs(35)));
        assert!(incident.summary.starts_with("shop is up again after 35s;"), "{incident:?}");
        assert_eq!(waiting(&fleet).await, [(NoticeKind::Resolved, false)]);
    })
    .await;
}

#[tokio::test]
async fn record_that_stops_before_the_recovery_does_not_release_the_end() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let (monitor, outage) = (fleet.monitor("shop").await, 5..85);
        all_report(&mut fleet, monitor, 0..10, &outage).await;
        fleet.execute("UPDATE page_intents SET settled_at = 1").await;
        fleet.execute("UPDATE incidents SET paged = TRUE").await;
        all_report(&mut fleet, monitor, 90..99, &outage).await;
        all_report(&mut fleet, monitor, 10..80, &outage).await;
        fleet.execute("UPDATE agents SET complete_through = complete_through - 25000").await;
        compute(&fleet).await;
        assert_eq!(waiting(&fleet).await, [(NoticeKind::Resolved, true)]);

        all_report(&mut fleet, monitor, 80..90, &outage).await;
        compute(&fleet).await;
        assert_eq!(waiting(&fleet).await, [(NoticeKind::Resolved, false)]);
        let [incident] = &fleet.incidents().await[..] else { panic!("one incident") };
        assert_eq!(incident.recovered_at, Some(incident.started_at + TimeDelta::from_secs(80)));
    })
    .await;
}

#[tokio::test]
async fn end_of_a_paused_outage_waits_for_late_results() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let monitor = fleet.monitor("shop").await;
        all_report(&mut fleet, monitor, 0..10, &(5..40)).await;
        fleet.execute("UPDATE page_intents SET settled_at = 1").await;
        fleet.execute("UPDATE incidents SET paged = TRUE").await;

        let mut tx = fleet.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        let spec = MonitorSpec::from_json(br#"{"name": "shop", "target": "https://example.com/"}"#);
        let spec = spec.unwrap();
        evaluation::reset_monitor(&mut tx, fleet.organisation, monitor, &spec, ClosureReason::Disabled, now)
            .await
            .unwrap();
        tx.commit().await.unwrap();
        assert_eq!(waiting(&fleet).await, [(NoticeKind::Resolved, true)]);
    })
    .await;
}

#[tokio::test]
async fn late_results_correct_the_incident_of_a_deleted_monitor() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let (monitor, outage) = (fleet.monitor("shop").await, 5..40);
        all_report(&mut fleet, monitor, 0..10, &outage).await;
        let (organisation, mut tx) =
            (fleet.organisation, fleet.shared.store.begin().await.unwrap());
        let now = tx.now().await.unwrap();
        let stored = monitors::get(&mut tx, organisation, monitor).await.unwrap().unwrap();
        evaluation::reset_monitor(&mut tx, organisation, monitor, &stored.spec, ClosureReason::Deleted, now)
            .await
            .unwrap();
        monitors::delete(&mut tx, organisation, &stored, now).await.unwrap();
        tx.commit().await.unwrap();

        all_report(&mut fleet, monitor, 10..99, &outage).await;
        compute(&fleet).await;
        assert_eq!(spent(&fleet, monitor).await.down, TimeDelta::from_secs(35));
        let [incident] = &fleet.incidents().await[..] else { panic!("one incident") };
        assert_eq!(incident.recovered_at, Some(incident.started_at + TimeDelta::from_secs(35)));
    })
    .await;
}

#[tokio::test]
async fn recovery_in_a_backlog_splits_the_open_incident() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let (monitor, first, second) = (fleet.monitor("shop").await, 5..40, 70..200);
        all_report(&mut fleet, monitor, 0..10, &first).await;
        fleet.execute("UPDATE page_intents SET settled_at = 1").await;
        fleet.execute("UPDATE incidents SET paged = TRUE").await;
        all_report(&mut fleet, monitor, 90..99, &second).await;
        all_report(&mut fleet, monitor, 10..60, &first).await;
        all_report(&mut fleet, monitor, 60..90, &second).await;
        compute(&fleet).await;

        let [open, over] = &fleet.incidents().await[..] else { panic!("two incidents") };
        assert_eq!(over.recovered_at, Some(over.started_at + TimeDelta::from_secs(35)));
        assert!(over.summary.contains(". It failed again at "), "{over:?}");
        assert_eq!(
            (open.started_at, open.resolved_at),
            (over.started_at + TimeDelta::from_secs(65), None)
        );
        let both = [(NoticeKind::Opened, false), (NoticeKind::Resolved, false)];
        assert_eq!(waiting(&fleet).await, both);
    })
    .await;
}

#[tokio::test]
async fn wait_for_the_backlog_keeps_the_group_wait() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let (monitor, outage) = (fleet.monitor("shop").await, 5..40);
        all_report(&mut fleet, monitor, 0..10, &outage).await;
        fleet.execute("UPDATE page_intents SET due_at = created_at + 300000").await;
        all_report(&mut fleet, monitor, 90..99, &outage).await;
        all_report(&mut fleet, monitor, 10..90, &outage).await;
        compute(&fleet).await;
        const WAITING: &str = "SELECT COUNT(*) AS n FROM page_intents WHERE kind = 'opened'
            AND NOT quiet AND hold_reason IS NULL AND due_at = created_at + 300000";
        assert_eq!(fleet.count(WAITING).await, 1);
    })
    .await;
}

#[tokio::test]
async fn regions_that_catch_up_in_turn_do_not_flap() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let (monitor, outage) = (fleet.monitor("shop").await, 20..50);
        all_report(&mut fleet, monitor, 0..10, &outage).await;
        for probe in 0..3 {
            report(&mut fleet, (probe, monitor), 10..30, &outage).await;
            report(&mut fleet, (probe, monitor), 30..99, &outage).await;
        }

        compute(&fleet).await;
        let incidents = fleet.incidents().await;
        for incident in &incidents {
            assert_eq!(
                incident.recovered_at,
                Some(incident.started_at + TimeDelta::from_secs(30)),
                "{incident:?}"
            );
        }
        assert_eq!(incidents.iter().filter(|it| it.verdict == Verdict::Down).count(), 1);
    })
    .await;
}

#[tokio::test]
async fn backlog_corrects_the_end_of_a_failure_in_one_region() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let (monitor, failure) = (fleet.monitor("shop").await, 15..55);
        for probe in 1..3 {
            report(&mut fleet, (probe, monitor), 0..99, &(0..0)).await;
        }
        for seconds in [0..30, 90..99, 30..90] {
            report(&mut fleet, (0, monitor), seconds, &failure).await;
        }

        // Backdate the recovery, because the live verdict resolves at the current time, which is
        // after the fleet's last check.
        fleet.execute("UPDATE incidents SET recovered_at = started_at + 75000").await;
        compute(&fleet).await;
        let [incident] = &fleet.incidents().await[..] else { panic!("one incident") };
        assert!(incident.summary.starts_with("shop is up again after 40s;"), "{incident:?}");
    })
    .await;
}

#[tokio::test]
async fn new_failures_do_not_wait_for_the_backlog() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.monitor("shop").await;
        let rows = (97..99).map(|second| row(monitor, fleet.slot + second, Outcome::Fail));
        let mut batch = fleet.batch(0, rows.collect());
        batch.complete_through_ms = Some((fleet.slot - 7_200) * 1_000);
        fleet.send(0, &fleet.seal(0, &batch)).await.unwrap();
        assert_eq!(fleet.state(monitor).await.verdict, Verdict::Down);
    })
    .await;
}

#[tokio::test]
async fn counted_successes_are_up_time() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.monitor("shop").await;
        all_report(&mut fleet, monitor, 0..20, &(10..20)).await;
        all_report(&mut fleet, monitor, 90..99, &(0..0)).await;

        let mut batch = fleet.batch(0, Vec::new());
        batch.missed.push(MissedSlots {
            monitor_id: monitor.as_bytes().to_vec().into(),
            revision: 1,
            first_slot: fleet.slot + 20,
            last_slot: fleet.slot + 89,
            reason: MissedReason::SpoolFull.into(),
        });
        fleet.send(0, &fleet.seal(0, &batch)).await.unwrap();

        compute(&fleet).await;
        assert_eq!(spent(&fleet, monitor).await.down, TimeDelta::from_millis(9_999));
    })
    .await;
}

#[tokio::test]
async fn upgrade_corrects_what_the_results_cover_and_notifies_nobody() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let (monitor, outage) = (fleet.monitor("shop").await, 20..50);
        for seconds in [0..10, 90..99, 10..90] {
            all_report(&mut fleet, monitor, seconds, &outage).await;
        }
        assert_eq!(spent(&fleet, monitor).await.down, TimeDelta::ZERO);

        const MIGRATED: &str =
            "UPDATE outdated_records SET is_upgrade = TRUE, cause = 'upgrade', from_at = 0";
        fleet.execute(MIGRATED).await;
        const CREATED: &str = "UPDATE monitor_revisions
            SET created_at = (SELECT MIN(first_slot) * 1000 FROM assignments)";
        fleet.execute(CREATED).await;

        compute(&fleet).await;
        while tasks::record::round(&fleet.shared, ProcessId::max()).await.unwrap() {}
        assert_eq!(spent(&fleet, monitor).await.down, TimeDelta::from_secs(30));
        assert_eq!(waiting(&fleet).await, []);
    })
    .await;
}

/// Compacts all eligible checks into segments.
async fn pack(fleet: &Fleet) {
    let mut tx = fleet.shared.store.begin().await.unwrap();
    for series in compaction::list_due(&mut tx, Timestamp::MAX, 100).await.unwrap() {
        let packed = compaction::pack(&mut tx, &series, TimestampMicros::MAX, 1_000).await.unwrap();
        compaction::write(&mut tx, packed, clock::wall()).await.unwrap();
    }
    tx.commit().await.unwrap();
}

#[tokio::test]
async fn history_is_the_same_in_any_order_and_after_packing() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        for seed in 0..4 {
            // Clear earlier invalidations, because a recalculation round is time-limited and may
            // not reach a second monitor.
            fleet.execute("DELETE FROM outdated_records").await;
            let mut rng = StdRng::seed_from_u64(seed);
            let monitor = fleet.monitor(&format!("shop-{seed}")).await;
            let outages = [(); 3].map(|()| rng.random_range(10..30)..rng.random_range(40..80));
            let middle = |pick: fn(&Range<i64>) -> i64| {
                let mut all = outages.each_ref().map(pick);
                all.sort_unstable();
                all[1]
            };
            let down = (middle(|it| it.end) - middle(|it| it.start)) * 1_000;

            let mut batches: Vec<(usize, i64)> =
                (0..15).map(|n| (n % 3, n as i64 / 3 * 19)).collect();
            batches.shuffle(&mut rng);
            for (probe, from) in batches {
                report(&mut fleet, (probe, monitor), from..from + 19, &outages[probe]).await;
                if rng.random_bool(0.2) {
                    pack(&fleet).await;
                }
            }

            compute(&fleet).await;
            let before = spent(&fleet, monitor).await;
            assert_eq!(
                (before.down.as_millis(), before.up.as_millis()),
                (down, 90_000 - down),
                "seed {seed}"
            );

            pack(&fleet).await;
            fleet.execute("UPDATE verdicts SET verdict = 'degraded'").await;
            fleet.execute("UPDATE outdated_records SET from_at = from_at - 120000").await;
            compute(&fleet).await;
            assert_eq!(spent(&fleet, monitor).await, before, "seed {seed}");
        }
    })
    .await;
}

#[tokio::test]
async fn outage_after_a_reboot_is_dated_by_the_next_session() {
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let (monitor, outage) = (fleet.monitor("shop").await, 20..50);
        all_report(&mut fleet, monitor, 0..10, &outage).await;

        let boot = HostBoot {
            id: BootId::from_uuid(Uuid::from_bytes([1; 16])),
            booted_at: Timestamp::from_millis(fleet.slot * 1_000 + 300),
        };
        fleet.probes[0].source.boot = Some(boot);
        let outcome = |second| if outage.contains(&second) { Outcome::Fail } else { Outcome::Ok };
        let mut batch = fleet.batch(0, (10..90).map(|it| row(monitor, it, outcome(it))).collect());
        (batch.undated, batch.complete_through_ms) = (true, None);
        assert_eq!(fleet.send(0, &fleet.seal(0, &batch)).await.unwrap().stored, 80);
        all_report(&mut fleet, monitor, 90..99, &outage).await;

        compute(&fleet).await;
        assert_eq!(spent(&fleet, monitor).await.down, TimeDelta::from_secs(30));
        let [incident] = &fleet.incidents().await[..] else { panic!("one incident") };
        assert_eq!(incident.started_at, boot.booted_at + TimeDelta::from_millis(20_001));
    })
    .await;
}
