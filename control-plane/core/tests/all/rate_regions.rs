//! Tests failure rate detection when regions are added, removed or fail in rotation.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::units::ts;
use hyperverge_control_core::correlation::{CheckReport, RegionState};
use hyperverge_control_core::failure_rate::{RateRule, RecentChecks};
use hyperverge_control_core::ids::RegionId;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use std::ops::Range;

const SPEC: &[u8] = br#"{"name": "shop", "target": "https://example.com/", "interval": "30s"}"#;

#[derive(Default)]
struct Monitor {
    recent: RecentChecks,
    round: i64,
}

impl Monitor {
    /// Runs one check in each of `regions`. `should_fail` is called with the region and round
    /// numbers.
    fn check(&mut self, regions: Range<i64>, fails: impl Fn(i64, i64) -> bool) {
        let id = |region: i64| RegionId::from_u128(region.unsigned_abs().into());
        let voters = Vec::from_iter(regions.clone().map(|it| Some(id(it))));
        let rule = RateRule::new(&MonitorSpec::from_json(SPEC).unwrap(), &voters).unwrap();
        self.round += 1;
        for region in regions {
            let (slot, started_at) = (self.round, self.round * 30_000 + region * 5_000);
            let outcome = if fails(region, slot) { Outcome::Fail } else { Outcome::Ok };
            let check = CheckReport {
                slot,
                confirmation: None,
                started_at: ts(started_at),
                outcome,
                reason: None,
                message: None,
                failure: None,
            };
            self.recent.expire(Some(&rule), ts(started_at));
            self.recent.count(id(region), &check, &rule);
        }
    }

    fn percent(&self) -> Option<u32> {
        self.recent.message()?.split(' ').next()?.parse().ok()
    }
}

#[test]
fn new_or_removed_region_does_not_end_a_rate() {
    for (before, after, failing) in
        [(0..1, 0..2, 2), (0..1, 0..3, 1), (0..3, 1..3, 2), (0..2, 0..5, 5)]
    {
        let fails = |region, round| region < failing && (region + round) % 3 == 0;
        let mut monitor = Monitor::default();
        (0..80).for_each(|_| monitor.check(before.clone(), fails));
        for round in 0..200 {
            monitor.check(after.clone(), fails);
            let share = monitor
                .percent()
                .unwrap_or_else(|| panic!("{before:?} {after:?}: it ends in round {round}"));
            assert!((25..45).contains(&share), "{before:?} {after:?}: {share}");
            let new = usize::try_from(after.end - before.end).unwrap();
            assert!(round > 0 || monitor.recent.undecided().len() == new);
        }
        assert!(monitor.recent.undecided().is_empty());
    }
}

#[test]
fn rate_outlasts_the_moment_without_votes_after_a_new_target() {
    let mut monitor = Monitor::default();
    (0..80).for_each(|_| monitor.check(0..2, |region, round| (region + round) % 3 == 0));
    let rule = RateRule::new(&MonitorSpec::from_json(SPEC).unwrap(), &[]);
    monitor.recent.expire(rule.as_ref(), ts(81 * 30_000));
    assert!(monitor.percent().is_some());
}

#[test]
fn regions_that_fail_in_turn_have_the_share_of_all_checks() {
    for checks in [4, 8, 16, 24] {
        let mut monitor = Monitor::default();
        for _ in 0..600 {
            monitor.check(0..5, |region, round| (region + 2 * (round / checks)) % 5 < 2);
            let state = monitor.recent.present().map(|(_, state, _)| state);
            assert_ne!(
                state,
                Some(RegionState::Down),
                "{checks} in a row, round {}",
                monitor.round
            );
            assert!(
                monitor.percent().is_none_or(|it| (35..=45).contains(&it)),
                "{checks} in a row, round {}: {:?}",
                monitor.round,
                monitor.percent()
            );
        }
        assert!(monitor.percent().is_some(), "{checks} in a row");
    }
}

#[test]
fn one_lossy_region_puts_no_all_clear_in_doubt() {
    let mut monitor = Monitor::default();
    for _ in 0..100 {
        monitor.check(0..3, |region, round| {
            (region == 0 && round % 3 == 0) || (40..50).contains(&round)
        });
        assert!(monitor.round < 52 || !monitor.recent.is_in_doubt(), "round {}", monitor.round);
    }
}
