//! Runs a few hundred generated scenarios. `make campaign NAME=seeds` runs ten thousand.

use hyperverge_sim::{campaign, command};
use std::ops::Range;

/// Asserts that all invariants hold for `seeds`. The range must be large enough to produce every
/// common kind of event.
fn assert_invariants_hold(seeds: Range<u64>) -> campaign::Summary {
    let count = seeds.end - seeds.start;
    let summary = campaign::run(campaign::Mode::Single, seeds.start, count);
    assert!(summary.failed_seeds.is_empty(), "{summary}");
    assert_eq!(summary.seeds, count);

    for (label, count) in [
        ("notices", summary.notifications_sent),
        ("checks of bursts", summary.confirmation_checks),
        ("conflicts", summary.conflicts),
        ("votes lost", summary.agents_distrusted),
        ("incidents about agents", summary.agent_incidents),
        ("incidents about regions", summary.region_incidents),
        ("groups", summary.groups),
        ("agents known to be at fault", summary.coverage.agents),
        ("silent regions noticed", summary.coverage.regions),
        ("faults seen to be over", summary.coverage.recovered),
        ("outages in history", summary.coverage.outages),
        ("changes of monitors", summary.monitor_changes),
        ("acknowledgements", summary.acknowledgements),
        ("postponed evaluations", summary.overload.evaluations_postponed),
        ("waits for other regions", summary.overload.regions_awaited),
        ("repeated failures", summary.overload.repeated_failures),
    ] {
        assert!(count > 0, "no {label}: {summary}");
    }
    assert!(summary.coverage.fast_detections >= 10, "{summary}");
    assert!(summary.coverage.notified >= 5, "{summary}");
    summary
}

#[test]
fn invariants_hold_for_seeds_1_to_60() {
    let summary = assert_invariants_hold(1..61);
    // These decisions are too rare to occur in every range of seeds.
    assert!(summary.overload.rechecks_withheld > 0, "{summary}");
    assert!(summary.overload.batches_deferred > 0, "{summary}");
}

#[test]
fn invariants_hold_for_seeds_61_to_120() {
    assert_invariants_hold(61..121);
}

#[test]
fn invariants_hold_for_seeds_121_to_185() {
    assert_invariants_hold(121..186);
}

#[test]
fn invariants_hold_for_seeds_186_to_240() {
    assert_invariants_hold(186..241);
}

#[test]
fn partial_outages_are_notified_once() {
    for row in hyperverge_sim::partial::run(1..=2).unwrap() {
        assert!(
            row.delays_ms.len() == 2 && row.noisy_seeds.is_empty() && row.failed_seeds.is_empty(),
            "{row}"
        );
    }
}

#[test]
fn hourly_monitor_recovers_within_minutes() {
    let file = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/recheck.toml");
    let report = command::simulate(&command::load(&file).unwrap(), 1);
    let [opened, resolved] = &report.notifications[..] else {
        panic!("{:?}", report.notifications)
    };
    assert!(resolved.at_ms - opened.at_ms < 360_000, "{:?}", report.notifications);
    assert!(report.confirmations_requested <= 8, "{}", report.confirmations_requested);
}

#[test]
fn interruptions_do_not_change_the_outcome() {
    let summary = campaign::run(campaign::Mode::Paired, 1, 30);
    assert!(summary.failed_seeds.is_empty(), "{summary}");
    assert!(summary.notifications_sent > 0 && summary.notifications_suppressed > 0, "{summary}");
}

#[test]
fn rare_interruptions_do_not_change_the_outcome() {
    for (seed, situation) in [
        (1309, "agents return after an outage that ended during maintenance"),
        (1435, "a dropped alert is queued again while a region is still recovering"),
        (1481, "a silence ends just after a restart"),
        (1533, "a region returns while the other is still recovering"),
        (1784, "a returning region ends an unconfirmed outage"),
        (1940, "an agent becomes unreliable during an outage"),
    ] {
        let summary = campaign::run(campaign::Mode::Paired, seed, 1);
        assert!(summary.failed_seeds.is_empty(), "{situation}: {summary}");
    }
}
