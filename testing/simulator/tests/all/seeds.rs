//! Runs a few hundred generated scenarios. `make campaign NAME=seeds` runs ten thousand.

use hyperverge_sim::{campaign, command};
use std::ops::Range;

/// Asserts that all invariants hold for `seeds`. The range must be large enough to produce every
/// kind of event.
fn hold(seeds: Range<u64>) {
    let count = seeds.end - seeds.start;
    let summary = campaign::run(seeds.start, count);
    assert!(summary.broken.is_empty(), "{summary}");
    assert_eq!(summary.seeds, count);

    for (what, count) in [
        ("notices", summary.pages),
        ("checks of bursts", summary.confirmation_checks),
        ("conflicts", summary.conflicts),
        ("votes lost", summary.votes_lost),
        ("incidents about agents", summary.agent_incidents),
        ("incidents about regions", summary.region_incidents),
        ("groups", summary.groups),
        ("agents known to be at fault", summary.judged.agents),
        ("silent regions noticed", summary.judged.regions),
        ("faults seen to be over", summary.judged.recovered),
        ("outages in history", summary.judged.outages),
        ("changes of monitors", summary.changes),
    ] {
        assert!(count > 0, "no {what}: {summary}");
    }
    assert!(summary.judged.tightly >= 10, "{summary}");
    assert!(summary.judged.notified >= 5, "{summary}");
}

#[test]
fn the_first_seeds_hold() {
    hold(1..61);
}

#[test]
fn the_second_seeds_hold() {
    hold(61..121);
}

#[test]
fn the_third_seeds_hold() {
    hold(121..186);
}

#[test]
fn the_fourth_seeds_hold() {
    hold(186..241);
}

#[test]
fn partial_outages_are_notified_once() {
    for row in hyperverge_sim::partial::run(2).unwrap() {
        assert!(row.delays_ms.len() == 2 && row.noisy.is_empty() && row.broken.is_empty(), "{row}");
    }
}

#[test]
fn hourly_monitor_is_up_again_within_minutes() {
    let file = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/recheck.toml");
    let report = command::simulate(&command::load(&file).unwrap(), 1);
    let [opened, resolved] = &report.pages[..] else { panic!("{:?}", report.pages) };
    assert!(resolved.at_ms - opened.at_ms < 360_000, "{:?}", report.pages);
    assert!(report.confirmations_asked <= 8, "{}", report.confirmations_asked);
}
