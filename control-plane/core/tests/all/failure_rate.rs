//! Tests which patterns of failed checks are detected as a high failure rate.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::units::ts;
use hyperverge_control_core::correlation::{CheckReport, ConfirmationMark, RegionState};
use hyperverge_control_core::failure_rate::{RateRule, RecentChecks};
use hyperverge_control_core::ids::{ConfirmationId, RegionId};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Outcome, with_node};
use std::ops::Range;

const INTERVAL: i64 = 30_000;
const MINUTE: i64 = 60_000;
const MONTH: i64 = 30 * 24 * 60 * MINUTE;

/// Simulates three regions that check every 30 s, plus the confirmation checks that the control
/// plane requests.
struct Fleet {
    rule: RateRule,
    recent: RecentChecks,
    confirmed_at: i64,
    /// The times at which a high failure rate started or ended.
    changes: Vec<i64>,
}

type Fails<'a> = &'a mut dyn FnMut(u128, i64) -> bool;

impl Fleet {
    fn new(policy: &str) -> Option<Self> {
        let spec = format!(
            r#"{{"name": "shop", "target": "https://example.com/", "interval": "30s",
                "policy": {policy}}}"#
        );
        let spec = MonitorSpec::from_json(spec.as_bytes()).unwrap();
        let rule = RateRule::new(&spec, &[0, 1, 2].map(|id| Some(RegionId::from_u128(id))))?;
        Some(Self { rule, recent: RecentChecks::default(), confirmed_at: 0, changes: Vec::new() })
    }

    fn after(span: Range<i64>, fails: Fails<'_>) -> Self {
        let mut fleet = Self::new("{}").unwrap();
        fleet.run(span, fails);
        fleet
    }

    fn run(&mut self, span: Range<i64>, fails: Fails<'_>) {
        for (turn, at) in (0..).zip(span.step_by(10_000)) {
            let has_failed = self.check(turn % 3, at + 1, false, fails);
            let confirms = has_failed && at - self.confirmed_at >= INTERVAL;
            if confirms || (turn % 2 == 0 && self.recent.wants_checks(&self.rule)) {
                self.confirmed_at = if confirms { at } else { self.confirmed_at };
                for region in 0..3 {
                    if self.check(region, at + 100, true, fails) && confirms {
                        self.check(region, at + 1_100, true, fails);
                    }
                }
            }
        }
    }

    fn check(&mut self, region: u128, started_at: i64, is_extra: bool, fails: Fails<'_>) -> bool {
        let (has_failed, had_rate) = (fails(region, started_at), self.recent.present().is_some());
        let check = CheckReport {
            slot: started_at / INTERVAL,
            confirmation: is_extra
                .then_some(ConfirmationMark { id: ConfirmationId::nil(), index: 1 }),
            started_at: ts(started_at),
            outcome: if has_failed { Outcome::Fail } else { Outcome::Ok },
            reason: has_failed.then(|| "status".to_owned()),
            message: has_failed.then(|| with_node("answered 502, expected 2xx", "web-3")),
            failure: None,
        };
        self.recent.count(RegionId::from_u128(region), &check, &self.rule);
        self.changes.extend((had_rate != self.recent.present().is_some()).then_some(started_at));
        has_failed
    }

    fn state(&self) -> Option<RegionState> {
        self.recent.present().map(|(_, state, _)| state)
    }
}

/// Returns a closure that reports `per_mille` failures per thousand calls, using a linear
/// congruential generator.
fn by_chance(thousandths: u64, mut state: u64) -> impl FnMut() -> bool {
    move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) % 1_000 < thousandths
    }
}

#[test]
fn share_decides_between_degraded_and_down() {
    use RegionState::{Degraded, Down};
    for (thousandths, state) in [(100, Degraded), (330, Degraded), (550, Down), (850, Down)] {
        let mut fails = by_chance(thousandths, 1);
        let mut fleet = Fleet::after(0..120 * MINUTE, &mut |_, _| fails());
        assert_eq!((fleet.state(), fleet.changes.len()), (Some(state), 1), "{thousandths}");
        fleet.run(120 * MINUTE..135 * MINUTE, &mut |_, _| false);
        let ended_at = fleet.recent.ended_at().unwrap();
        assert!(
            (110 * MINUTE..121 * MINUTE).contains(&ended_at.as_millis()),
            "{thousandths}: {ended_at}"
        );
    }
}

#[test]
fn message_has_share_start_and_server() {
    let mut count = 0..;
    let fleet = Fleet::after(0..60 * MINUTE, &mut |_, _| count.next().unwrap() % 5 == 0);
    let message =
        "20 % of checks fail since 1970-01-01 00:00:00 UTC (answers 502, always from web-3)";
    assert_eq!(fleet.recent.message().as_deref(), Some(message));
}

#[test]
fn outages_deployments_and_single_regions_are_no_rate() {
    for seed in 0..50 {
        let (mut third, mut rarely) = (by_chance(333, seed), by_chance(5, seed + 100));
        let mut half = by_chance(500, seed);
        let patterns: [(&str, Fails<'_>); 6] = [
            ("an outage", &mut |_, at| (MINUTE..20 * MINUTE).contains(&at)),
            ("an outage every five minutes", &mut |_, at| at % (5 * MINUTE) > 3 * MINUTE),
            ("flapping", &mut |_, at| at % (2 * MINUTE) > MINUTE),
            ("a rolling deployment", &mut |_, at| at < 2 * MINUTE && half()),
            ("a region that fails", &mut |region, at| region == 1 && at < 30 * MINUTE),
            ("a bad network", &mut |region, _| if region == 1 { third() } else { rarely() }),
        ];
        for (name, fails) in patterns {
            assert_eq!(Fleet::after(0..180 * MINUTE, fails).changes, [0; 0], "{name}, seed {seed}");
        }
    }
}

#[test]
fn whole_outage_during_a_rate_is_not_explained() {
    let mut fails = by_chance(330, 2);
    let mut fleet = Fleet::after(0..60 * MINUTE, &mut |_, _| fails());
    assert_eq!(fleet.recent.outage_since(RegionId::nil()), None);
    fleet.run(60 * MINUTE..65 * MINUTE, &mut |_, _| true);
    assert!(fleet.recent.outage_since(RegionId::nil()).unwrap() > ts(58 * MINUTE));
    fleet.run(65 * MINUTE..70 * MINUTE, &mut |_, _| fails());
    assert_eq!((fleet.state(), fleet.changes.len()), (Some(RegionState::Degraded), 1));
}

#[test]
fn policy_sets_the_shares_or_turns_the_rule_off() {
    assert!(Fleet::new(r#"{"failure_rate": false}"#).is_none());
    let state = |thousandths| {
        let mut fleet =
            Fleet::new(r#"{"failure_rate": {"degraded": "25%", "down": "30%"}}"#).unwrap();
        let mut fails = by_chance(thousandths, 3);
        fleet.run(0..60 * MINUTE, &mut |_, _| fails());
        fleet.state()
    };
    assert_eq!([80, 400].map(state), [None, Some(RegionState::Down)]);
}

#[test]
fn one_failure_in_two_hundred_warns_at_most_once_in_fifty_months() {
    let mut fails = by_chance(5, 4);
    let fleet = Fleet::after(0..50 * MONTH, &mut |_, _| fails());
    assert!(fleet.changes.len() <= 2, "{:?}", fleet.changes);
}

#[test]
fn failures_that_move_from_region_to_region_are_a_rate() {
    let mut in_turn = |region, at: i64| region == u128::try_from(at / (5 * MINUTE) % 3).unwrap();
    let fleet = Fleet::after(0..180 * MINUTE, &mut in_turn);
    assert_eq!((fleet.state(), fleet.changes.len()), (Some(RegionState::Degraded), 1));
    assert_eq!(Fleet::after(0..15 * MINUTE, &mut in_turn).state(), None, "once is a deployment");
}
