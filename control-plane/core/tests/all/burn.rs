//! Tests for latency SLOs and burn rate alerts.

use crate::units::{ms, ts, us};
use hyperverge_control_core::latency::Timing;
use hyperverge_control_core::objective::slow::{SlowPolicy, SlowRule};
use hyperverge_control_core::objective::{MemberPast, ObjectivePast, ObjectiveSpec};
use hyperverge_control_core::severity::Severity::{self, Critical, Warning};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::{OutageIncident, State, Timeline};
use serde_json::json;
use std::ops::Range;

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const NOW: Timestamp = Timestamp::from_millis(100_000 * MINUTE.as_millis());

/// Returns the minutes spent in slow streaks, in isolated slow checks and in fast checks.
///
/// Each region's pattern has one character per minute: `.` for fast, `s` for slow, `x` for failed
/// and a space for no check.
fn slow_minutes(regions: &[&str]) -> (i64, i64, i64) {
    let spec = json!({ "name": "m", "target": "https://example.com/", "interval": "1m" });
    let rule = SlowRule::new(
        ms(300),
        vec![SlowPolicy::of(&serde_json::from_value(spec).expect("a monitor"), ts(0))],
    )
    .expect("a rule");
    let region = |checks: &&str| {
        let made = checks.chars().zip(0..).filter(|(check, _)| *check != ' ');
        let timings = made.map(|(check, minute)| {
            let duration_us = (check != 'x').then_some(300_000 + i64::from(check == 's'));
            Timing { due_at: ts(0) + minute * MINUTE, duration_us: duration_us.map(us) }
        });
        rule.region(&Vec::from_iter(timings), NOW)
    };

    let time = rule.monitor(regions.iter().map(region).collect(), &(ts(0)..NOW)).spent(ts(0)..NOW);
    (time.down / MINUTE, time.degraded / MINUTE, time.up / MINUTE)
}

#[test]
fn slow_time_needs_a_quorum_and_counts_scattered_checks() {
    for (regions, minutes) in [
        (&["..s..s."][..], (0, 2, 5)),
        (&["..sss.."], (3, 0, 4)),
        (&[".xsxs.."], (3, 0, 4)),
        (&["ss          .."], (2, 0, 2)),
        (&["s          s"], (0, 0, 2)),
        (&["sssss", ".....", "....."], (0, 0, 5)),
        (&[".s.s.", ".....", "....."], (0, 0, 5)),
        (&["ssss.", "..sss", "....."], (2, 1, 2)),
        (&[".s...s....", "..s...s...", "...s...s.."], (0, 2, 8)),
        (&["ssssssss........", "........ssssssss", "................"], (0, 0, 16)),
    ] {
        assert_eq!(slow_minutes(regions), minutes, "{regions:?}");
    }
}

#[test]
fn few_scattered_slow_checks_use_budget_and_wake_nobody() {
    let spec = json!({ "name": "o", "target": 99.9, "latency": "1s" });
    let spec: ObjectiveSpec = serde_json::from_value(spec).expect("an objective");
    for (checks, alert) in [(1, None), (9, None), (10, Some(Critical))] {
        let times = Vec::from_iter(
            (1..=checks).map(|it| NOW - 2 * it * MINUTE..NOW - (2 * it - 1) * MINUTE),
        );
        let record = Timeline::from_iter([(ts(0), State::Up)]);
        let mut member = MemberPast {
            slow: Some(record.covered(&times, State::Degraded)),
            ..MemberPast::default()
        };
        member.selected.push(ts(0)..NOW);
        member.past.record = record;

        let past = ObjectivePast::of(&spec, member, NOW);
        assert_eq!(past.corrected.spent(ts(0)..NOW).down, checks * MINUTE);
        assert_eq!(past.recent.burn(spec.target, NOW).map(|burn| burn.rule.severity), alert);
    }
}

/// Returns the severity of the burn rate alert for `outages`, each given as
/// `(minutes since it ended, duration in seconds)`.
fn alert(outages: &[(i64, i64)], is_notified: bool, is_silenced: bool) -> Option<Severity> {
    let spec: ObjectiveSpec =
        serde_json::from_value(json!({ "name": "o", "target": 99.9 })).expect("an objective");
    let times = Vec::from_iter(
        outages
            .iter()
            .map(|&(ago, s)| NOW - ago * MINUTE - TimeDelta::from_secs(s)..NOW - ago * MINUTE),
    );
    let incident = |time: &Range<Timestamp>| OutageIncident {
        id: Default::default(),
        time: time.clone(),
        acknowledged_at: None,
        cause: None,
        is_notified,
        is_open: false,
        is_unrecovered: false,
    };

    let mut member =
        MemberPast { incidents: times.iter().map(incident).collect(), ..MemberPast::default() };
    member.selected.push(ts(0)..NOW);
    member.past.record = Timeline::from_iter([(ts(0), State::Up)]).covered(&times, State::Down);
    member.suppressed.extend(times.into_iter().filter(|_| is_silenced));

    ObjectivePast::of(&spec, member, NOW)
        .recent
        .burn(spec.target, NOW)
        .map(|burn| burn.rule.severity)
}

#[test]
fn burn_alert_needs_both_windows() {
    assert_eq!(alert(&[(1, 51)], false, false), None);
    assert_eq!(alert(&[(1, 52)], false, false), Some(Critical));
    assert_eq!(alert(&[(5, 52)], false, false), None);
    assert_eq!(alert(&[(200, 100), (20, 30)], false, false), Some(Critical));
    assert_eq!(alert(&[(4_000, 230), (300, 30)], false, false), Some(Warning));
}

#[test]
fn known_outages_warn_only_if_they_repeat() {
    assert_eq!(alert(&[(1, 3_600)], true, false), None);
    assert_eq!(alert(&[(30, 600), (1, 600)], true, false), Some(Warning));
    assert_eq!(alert(&[(30, 600), (1, 600)], false, true), None);
}
