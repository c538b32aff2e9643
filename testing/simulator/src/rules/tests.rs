//! Tests each rule against its documented behaviour.

use super::*;
use crate::random::Random;
use crate::rule::{Fleet, Rule, RuleAlert};
use crate::scenario::read;
use crate::world::topology::{RegionIndex, Topology};
use NoticeKind::{Opened, Resolved};

/// Returns five regions with one agent each, and a monitor with a 30-second interval.
fn test_topology() -> Topology {
    let text = r#"
        regions = ["a", "b", "c", "d", "e"]
        monitors = [{ name = "shop", target = "https://shop.example/", interval = "30s" }]
        duration = "1m"
    "#;
    Topology::new(&read(text, "rules").unwrap(), 1)
}

/// A rule under test and the fleet that it observes.
struct Fixture<R> {
    rule: R,
    topology: Topology,
    connected: Vec<bool>,
    now: i64,
}

impl<R: Rule> Fixture<R> {
    fn new(rule: R) -> Self {
        let mut fixture =
            Self { rule, topology: test_topology(), connected: vec![true; 5], now: 1_000_000 };
        assert_eq!(fixture.advance_secs(1), []);
        fixture
    }

    /// Feeds the rule a result from `region` and returns the alerts it sends.
    fn record_check(&mut self, region: RegionIndex, is_failure: bool) -> Vec<NoticeKind> {
        self.now += 1_000;
        let result = StoredResult {
            monitor: 0,
            region,
            agent: region,
            revision: 1,
            slot: 0,
            confirmation: None,
            started_at: self.now - 200,
            ended_at: self.now - 100,
            outcome: if is_failure { Outcome::Fail } else { Outcome::Ok },
            reason: String::new(),
            has_timestamp: true,
            is_late: false,
        };

        let mut alerts = Vec::new();
        let fleet = Fleet { topology: &self.topology, connected: &self.connected };
        self.rule.observe(&result, &fleet, self.now, &mut alerts);
        alert_kinds(&alerts)
    }

    fn record_in_all_regions(&mut self, is_failure: bool) -> Vec<NoticeKind> {
        (0..5).flat_map(|region| self.record_check(region, is_failure)).collect()
    }

    /// Advances time and returns the alerts sent in the meantime.
    fn advance_secs(&mut self, seconds: i64) -> Vec<NoticeKind> {
        let mut alerts = Vec::new();
        for _ in 0..seconds {
            self.now += 1_000;
            let fleet = Fleet { topology: &self.topology, connected: &self.connected };
            self.rule.tick(&fleet, self.now, &mut alerts);
        }
        alert_kinds(&alerts)
    }
}

fn alert_kinds(alerts: &[RuleAlert]) -> Vec<NoticeKind> {
    alerts.iter().map(|alert| alert.kind).collect()
}

#[test]
fn uptime_kuma_alerts_on_first_failure_in_first_region() {
    let mut fixture = Fixture::new(ConsecutiveFailures::uptime_kuma());
    assert_eq!(fixture.record_check(1, true), []);
    assert_eq!(fixture.record_check(0, true), [Opened]);
    assert_eq!(fixture.record_check(0, true), []);
    assert_eq!(fixture.record_check(0, false), [Resolved]);
}

#[test]
fn gatus_alerts_after_three_failures_and_resolves_after_two_successes() {
    let mut fixture = Fixture::new(ConsecutiveFailures::gatus());
    let outcomes = [true, true, false, true, true, true, false, false];
    let alerts: Vec<_> =
        outcomes.into_iter().map(|is_failure| fixture.record_check(0, is_failure)).collect();
    assert_eq!(alerts[..5], vec![Vec::new(); 5]);
    assert_eq!(alerts[5..], [vec![Opened], vec![], vec![Resolved]]);
}

#[test]
fn openstatus_requires_half_of_regions_and_never_expires_results() {
    let mut fixture = Fixture::new(HalfOfRegions::default());
    assert_eq!(fixture.record_in_all_regions(false), []);
    assert_eq!([fixture.record_check(0, true), fixture.record_check(1, true)].concat(), []);
    assert_eq!(fixture.advance_secs(3_600), []);
    assert_eq!(fixture.record_check(2, true), [Opened]);
    assert_eq!(fixture.record_check(2, false), [Resolved]);
}

#[test]
fn oneuptime_lowers_threshold_when_probes_disconnect() {
    let mut fixture = Fixture::new(ProbeAgreement::majority());
    fixture.record_in_all_regions(false);
    assert_eq!([fixture.record_check(0, true), fixture.record_check(1, true)].concat(), []);
    assert_eq!(fixture.record_check(2, true), [Opened]);
    assert_eq!(fixture.record_in_all_regions(false), [Resolved]);

    fixture.advance_secs(1);
    fixture.connected = vec![true, false, false, false, false];
    assert_eq!(fixture.advance_secs(178), []);
    assert_eq!(fixture.record_check(0, true), [], "three minutes are not over");
    fixture.advance_secs(1);
    assert_eq!(fixture.record_check(0, true), [Opened], "one connected, one agrees");
}

#[test]
fn oneuptime_requires_all_probes_by_default() {
    let mut fixture = Fixture::new(ProbeAgreement::unanimous());
    fixture.record_in_all_regions(false);
    let alerts: Vec<_> = (0..4).flat_map(|region| fixture.record_check(region, true)).collect();
    assert_eq!(alerts, []);
    assert_eq!(fixture.record_check(4, true), [Opened]);
    assert_eq!(fixture.record_check(4, false), [], "four say down, one says up: nothing is agreed");
}

#[test]
fn uptimepage_excludes_non_reporting_regions_from_majority() {
    let mut fixture = Fixture::new(ReportingMajority::default());
    fixture.record_in_all_regions(false);
    fixture.record_in_all_regions(false);
    assert_eq!(
        [fixture.record_check(0, true), fixture.record_check(0, true)].concat(),
        [],
        "one of five"
    );
    fixture.now += 299_000;
    fixture.record_check(1, false);
    assert_eq!(fixture.record_check(0, true), [], "one of two");
    fixture.now += 200_000;
    fixture.record_check(0, true);
    fixture.now += 101_000;
    assert_eq!(fixture.advance_secs(1), [Opened], "one of one: the others are silent");
    fixture.record_check(0, false);
    assert_eq!(fixture.record_check(0, false), [Resolved]);
}

#[test]
fn prometheus_alerts_after_pending_period_and_group_wait() {
    let mut fixture = Fixture::new(Prometheus::default());
    fixture.record_check(0, true);
    assert_eq!(fixture.advance_secs(89), []);
    let alerts = fixture.advance_secs(30);
    assert_eq!(alerts, [Opened], "a minute pending and half a minute of group wait");
    fixture.record_check(1, true);
    assert_eq!(fixture.advance_secs(120), [], "what joins waits for the group's interval");
    assert_eq!(fixture.advance_secs(300), [Opened]);
}

#[test]
fn prometheus_resolves_alert_when_series_goes_stale() {
    let mut fixture = Fixture::new(Prometheus::default());
    fixture.record_check(0, true);
    assert_eq!(fixture.advance_secs(120), [Opened]);
    assert_eq!(fixture.advance_secs(600), [Resolved]);
}

#[test]
fn alerting_rule_ignores_results_older_than_max_age() {
    let mut fixture = Fixture::new(ConsecutiveFailures::uptime_kuma());
    let mut random = Random::new(1, crate::random::Stream::World);
    let age = MAX_RESULT_AGE_MS + random.between(1, 100);
    let fleet = Fleet { topology: &fixture.topology, connected: &fixture.connected };
    let result = StoredResult {
        monitor: 0,
        region: 0,
        agent: 0,
        revision: 1,
        slot: 0,
        confirmation: None,
        started_at: fixture.now - age - 10,
        ended_at: fixture.now - age,
        outcome: Outcome::Fail,
        reason: String::new(),
        has_timestamp: true,
        is_late: true,
    };

    let mut alerts = Vec::new();
    fixture.rule.observe(&result, &fleet, fixture.now, &mut alerts);
    assert_eq!(alerts, []);
}
