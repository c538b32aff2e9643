//! Tests for replaying stored decisions, and for the text that explains votes and notifications.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::units::ms;
use hyperverge_control_core::correlation::{
    Evaluation, RegionState, RegionView, Scope, Verdict, evaluate,
};
use hyperverge_control_core::explain::{
    At, HeadlineInput, NoticeStands, NotificationState, Replayed, Stored, decided_again,
    incident_headline, votes, why_at,
};
use hyperverge_control_core::ids::RegionId;
use hyperverge_control_core::incident::{
    Change, Ending, Input, Open, OutagePhase, end, flap, fleet::region_offline, follow, plan,
};
use hyperverge_control_core::liveness::{self, SilentRegion};
use hyperverge_control_core::notification::DeliveryState;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};
use proptest::prelude::*;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const NOW: Timestamp = Timestamp::from_millis(1_769_860_800_000);

fn view(index: usize, state: RegionState) -> RegionView {
    let reason = match state {
        RegionState::Up => None,
        RegionState::Unknown => Some("silent"),
        RegionState::Degraded | RegionState::Down => Some("connect_refused"),
    };
    RegionView {
        region: format!("region-{index}"),
        region_id: Some(RegionId::from_u128(index as u128)),
        state,
        since: Some(NOW - ms(60_000) - ms(index as i64)),
        reason: reason.map(str::to_owned),
        message: None,
        failure: None,
    }
}

fn vote(states: &[RegionState]) -> Evaluation {
    let views = states.iter().enumerate().map(|(index, state)| view(index, *state)).collect();
    evaluate(views, Quorum::Majority)
}

fn input(states: &[RegionState], open: Option<Open>) -> Input {
    Input {
        name: "shop".into(),
        open,
        evaluation: vote(states),
        group_wait_ms: ms(5_000),
        labels: BTreeMap::new(),
        flap: flap::Rule::default(),
        turns: Vec::new(),
        settle_until: None,
        wait_ended_by: None,
        unknown_since: None,
        recovered_at: None,
        recheck_ms: None,
        notify_after_ms: None,
        is_rate_off: false,
        rule: None,
        revoked: Default::default(),
    }
}

/// Combines a change and its evidence into the event that would be stored.
fn stored<'a>(change: &'a Change, evidence: &'a Value) -> Stored<'a> {
    Stored {
        kind: change.kind().as_str(),
        at: NOW,
        verdict: change.verdict,
        scope: change.scope,
        summary: &change.summary,
        evidence,
        subject: "shop",
        started_at: change.started_at,
    }
}

fn evidence(input: impl serde::Serialize, change: &Change) -> Value {
    let text = json!({ "input": input, "reasons": change.reasons }).to_string();
    serde_json::from_str(&text).unwrap()
}

fn open(verdict: Verdict, scope: Scope, paged: bool) -> Open {
    Open {
        verdict,
        scope,
        cause: Some("connect_refused".into()),
        regions: vec![view(0, RegionState::Down)],
        started_at: NOW - ms(90_000),
        opened_at: NOW - ms(60_000),
        changed_at: NOW - ms(60_000),
        phase: OutagePhase::new(paged, None),
        flaps: false,
        widest_down: paged.then_some(scope),
        is_above_warning: false,
        stays_warning: false,
        details: Default::default(),
    }
}

fn state() -> impl Strategy<Value = RegionState> {
    prop_oneof![
        Just(RegionState::Up),
        Just(RegionState::Degraded),
        Just(RegionState::Down),
        Just(RegionState::Unknown),
    ]
}

proptest! {
    /// Replaying a decision from its stored evidence gives the same result.
    #[test]
    fn a_stored_decision_is_made_again(
        states in proptest::collection::vec(state(), 1..6),
        paged: bool, is_open: bool,
        scope in prop_oneof![Just(Scope::Local), Just(Scope::Regional), Just(Scope::Global)],
        turns in proptest::collection::vec((-1_000_000..0i64).prop_map(|offset| NOW + ms(offset)), 0..6),
        settle_until in proptest::option::of((-10..10i64).prop_map(|offset| NOW + ms(offset))),
    ) {
        let verdict = if paged { Verdict::Down } else { Verdict::Up };
        let mut asked = input(&states, is_open.then(|| open(verdict, scope, paged)));
        asked.flap = flap::Rule { changes: 4, within_ms: ms(1_800_000), settle_ms: ms(600_000) };
        asked.turns = turns.into_iter().map(|at| flap::Turn { at, is_outage: true }).collect();
        asked.settle_until = settle_until;
        if let Some(change) = plan(&asked, NOW).change {
            let kept = evidence(&asked, &change);
            let again = decided_again(&stored(&change, &kept));
            prop_assert_eq!(again.result, Replayed::Same, "{:?}", again.with);
            let other = Stored { summary: "something else", ..stored(&change, &kept) };
            let reworded = decided_again(&other);
            prop_assert_eq!((reworded.result, reworded.with.len()), (Replayed::Same, 1));
            let verdict = if change.verdict == Verdict::Up { Verdict::Down } else { Verdict::Up };
            let other = Stored { verdict, ..stored(&change, &kept) };
            prop_assert_eq!(decided_again(&other).result, Replayed::Different);
        }
    }
}

#[test]
fn endings_and_silences_are_decided_again_too() {
    let before = open(Verdict::Down, Scope::Global, true);
    let labels = BTreeMap::from([("severity".to_owned(), "info".to_owned())]);
    let over = end("shop", &labels, &before, Ending::Disabled, NOW).unwrap();
    let asked =
        json!({ "name": "shop", "labels": labels, "ending": Ending::Disabled, "open": before });
    let kept = evidence(asked, &over);
    assert_eq!(decided_again(&stored(&over, &kept)).result, Replayed::Same);

    let agent = |id: &str, heard: i64| liveness::Agent {
        id: id.to_owned(),
        region_id: RegionId::nil(),
        last_heartbeat_at: Some(NOW - ms(heard)),
        lost_at: Some(NOW - ms(30_000)),
        barred: false,
        is_draining: false,
        is_ephemeral: false,
    };
    let fleet = liveness::Input {
        agents: vec![agent("a", 65_000), agent("b", 70_000)],
        ..liveness::Input::default()
    };
    let settings = liveness::Settings::default();
    let region = liveness::plan(&fleet, settings, NOW).silent.remove(0);
    let change = follow(None, region_offline("shop", &region, ms(5_000), NOW), NOW).unwrap();

    // If a region has too many agents to store, the agents with the latest heartbeats are enough to
    // replay the decision.
    for limit in [1, 2] {
        let (part, left_out) = fleet.about(RegionId::nil(), limit);
        let asked = |silent: &SilentRegion| {
            json!({ "liveness": part, "settings": settings,
            "left_out": left_out, "silent": silent })
        };
        let kept = evidence(asked(&region), &change);
        let again = decided_again(&stored(&change, &kept));
        assert_eq!((again.result, left_out), (Replayed::Same, 2 - limit), "{:?}", again.with);
        let other = SilentRegion { region_id: RegionId::max(), ..region.clone() };
        let kept = evidence(asked(&other), &change);
        let again = decided_again(&stored(&change, &kept)).result;
        assert_eq!(again, if limit == 1 { Replayed::Unknown } else { Replayed::Different });
    }
}

#[test]
fn what_another_version_wrote_is_unknown_and_no_failure() {
    let asked = input(&[RegionState::Down; 3], None);
    let change = plan(&asked, NOW).change.unwrap();
    for evidence in [json!({}), json!({ "input": { "version": 9 } }), json!(null), json!([1])] {
        let again = decided_again(&stored(&change, &evidence));
        assert_eq!((again.result, again.with[0].as_str()), (Replayed::Unknown, "unknown evidence"));
    }

    let kept = evidence(&asked, &change);
    let kinds = [
        ("foretold", Replayed::Unknown),
        ("acknowledged", Replayed::Nobody),
        ("comment", Replayed::Nobody),
        ("paged", Replayed::Nobody),
    ];
    for (kind, result) in kinds {
        let again = decided_again(&Stored { kind, ..stored(&change, &kept) });
        assert_eq!(again.result, result, "{kind}");
    }

    let odd = json!({ "input": { "candidates": "none" }, "plan": {} });
    let again = decided_again(&Stored { kind: "paged", ..stored(&change, &odd) });
    assert_eq!(again.result, Replayed::Unknown);
}

#[test]
fn who_casts_no_vote_says_why() {
    let said = |reason: &str| {
        let region = RegionView { reason: Some(reason.into()), ..view(0, RegionState::Unknown) };
        let vote = votes(&[region]).remove(0);
        assert!(!vote.cast);
        vote.why
    };
    let mut seen = std::collections::BTreeSet::new();
    for reason in [
        "unassigned",
        "pending",
        "silent",
        "missed",
        "missed_overload",
        "missed_suspend",
        "missed_stopped",
        "agent_fault",
        "discredited",
        "policy_address",
        "unsupported_kind",
        "connect_refused",
    ] {
        assert!(seen.insert(said(reason)), "{reason} says what another says");
    }
}

fn shop() -> MonitorSpec {
    let json = json!({ "name": "shop", "target": "https://shop.example/" });
    MonitorSpec::from_json(json.to_string().as_bytes()).unwrap()
}

/// Returns the explanation for a monitor whose regions are in the given states.
fn why(states: &[RegionState], notified: NotificationState<'_>) -> String {
    let (spec, evaluation) = (shop(), vote(states));
    let (spec, evaluation) = (Some(&spec), Some(&evaluation));
    why_at(&At { name: "shop", spec, evaluation, seats: &[], notified })
}

#[test]
fn a_moment_says_why_nobody_was_notified() {
    use RegionState::{Down, Unknown, Up};
    let up = "No notification: shop was up in 3 of 3 regions.";
    assert_eq!(why(&[Up; 3], NotificationState::NoIncident), up);
    let unconfirmed = "No notification yet: shop was down in 1 of 3 regions, and its quorum is 2; \
                       region region-2 had no data (no agent online).";
    assert_eq!(why(&[Down, Up, Unknown], NotificationState::NoIncident), unconfirmed);
    let waits = "No notification yet: shop was down in 3 of 3 regions; the notification waited: x.";
    assert_eq!(why(&[Down; 3], NotificationState::Waits { why: "x" }), waits);
    let nobody = "Nobody was notified: shop was down in 3 of 3 regions; x.";
    assert_eq!(why(&[Down; 3], NotificationState::Nobody { why: "x" }), nobody);
    let notified = "People had been notified at 12:00; shop was down in 3 of 3 regions.";
    assert_eq!(why(&[Down; 3], NotificationState::Paged { at: "12:00" }), notified);
    let local = "Only a low-priority notification had been sent, at 12:00: shop was down in 1 of 3 \
                 regions, and its quorum is 2.";
    assert_eq!(why(&[Down, Up, Up], NotificationState::Quietly { at: "12:00" }), local);

    let spec = shop();
    let gone = At {
        name: "shop",
        spec: None,
        evaluation: None,
        seats: &[],
        notified: NotificationState::NoIncident,
    };
    assert_eq!(why_at(&gone), "No notification: shop was disabled or did not exist.");
    for (notified, begins) in [
        (NotificationState::NoIncident, "No notification: no incident of shop was open."),
        (NotificationState::Paged { at: "12:00" }, "People had been notified of shop at 12:00."),
        (NotificationState::Nobody { why: "x" }, "Nobody was notified of shop: x."),
    ] {
        let said = why_at(&At { spec: Some(&spec), notified, ..gone });
        assert_eq!(said, format!("{begins} The results of that time are deleted."));
    }
}

/// These notifications are low-priority, but are still sent to the monitor's channels.
#[test]
fn people_are_notified_of_a_monitor_that_is_degraded_or_has_too_little_data() {
    use RegionState::{Degraded, Down, Unknown, Up};
    for (states, seen) in [
        ([Degraded, Degraded, Up], "shop was degraded in 2 of 3 regions"),
        ([Down, Unknown, Up], "shop was down in 1 of 3 regions, and its quorum is 2"),
        ([Unknown, Unknown, Up], "shop had no data in 2 of 3 regions"),
    ] {
        let said = why(&states, NotificationState::Quietly { at: "12:00" });
        assert!(said.starts_with(&format!("People had been notified at 12:00; {seen}")), "{said}");
        let said = why(&states, NotificationState::Nobody { why: "there is no channel to notify" });
        assert!(said.starts_with(&format!("Nobody was notified: {seen}")), "{said}");
        assert!(said.ends_with("; there is no channel to notify."), "{said}");
    }
}

#[test]
fn headline_describes_incident_in_one_sentence() {
    let notice = NoticeStands {
        channel: "on-call",
        state: DeliveryState::Delivered,
        made_at: NOW + ms(5_000),
        settled_at: Some(NOW + ms(6_000)),
        last_error: None,
        through: None,
        quiet: false,
    };
    let dead = NoticeStands {
        channel: "mail",
        state: DeliveryState::Dead,
        last_error: Some("mailbox full"),
        ..notice
    };
    let mut input = HeadlineInput {
        summary: "shop is down in 3 of 3 regions: connection refused",
        started_at: NOW - ms(20_000),
        opened_at: NOW,
        resolved_at: None,
        arithmetic: Some(vote(&[RegionState::Down; 3]).arithmetic()),
        notices: &[notice, dead],
        nobody: None,
    };

    let said = incident_headline(&input);
    for words in [
        "was detected 20s later",
        "on-call was notified 26s after",
        "mail could not be notified (mailbox full)",
    ] {
        assert!(said.contains(words), "{words}: {said}");
    }

    let with = |settled_at| NoticeStands { through: Some("gateway"), settled_at, ..notice };
    let notices = [with(Some(NOW + ms(6_000))), with(Some(NOW - ms(90_000)))];
    input.notices = &notices;
    let said = incident_headline(&input);
    assert!(said.contains("on-call was notified with gateway 26s after it began"), "{said}");
    assert!(said.contains("on-call was notified of gateway before it began"), "{said}");

    let quiet = [NoticeStands { quiet: true, ..notice }];
    (input.notices, input.nobody) = (&quiet, Some("suppressed by the silence deploy"));
    let said = incident_headline(&input);
    let words = "on-call was notified 26s after it began; nobody was notified that it was down \
                 (suppressed by the silence deploy)";
    assert!(said.contains(words), "{said}");

    (input.notices, input.nobody) = (&[], Some("no route names it"));
    assert!(incident_headline(&input).contains("nobody was notified (no route names it)"));
}
