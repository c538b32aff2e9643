//! Tests an incident's lifecycle across sequences of evaluations.

use crate::units::{ms, ts};
use RegionState::{Degraded as G, Down as D, Unknown as U, Up as O};
use hyperverge_control_core::correlation::{
    Evaluation, RegionState, RegionView, Scope, Verdict, evaluate,
};
use hyperverge_control_core::incident::flap::{Rule, Turn};
use hyperverge_control_core::incident::{
    Change, Ending, EventKind, FailureRule, Finding, Input, Intent, Open, OutagePhase, end, plan,
};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::Level;
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Quorum;
use proptest::prelude::*;
use std::collections::BTreeMap;

fn vote(states: &[RegionState]) -> Evaluation {
    let regions = states
        .iter()
        .enumerate()
        .map(|(index, state)| RegionView {
            region: format!("region-{index}"),
            region_id: None,
            state: *state,
            since: (*state != O).then_some(ts(1_000 + index as i64)),
            reason: (*state == D).then(|| "connect_refused".to_owned()),
            message: None,
            failure: None,
        })
        .collect();
    evaluate(regions, Quorum::Majority)
}

fn ask(open: Option<Open>, states: &[RegionState], now: i64) -> Option<Change> {
    plan(&input(open, vote(states)), ts(now)).change
}

fn input(open: Option<Open>, evaluation: Evaluation) -> Input {
    Input {
        name: "shop".into(),
        open,
        evaluation,
        group_wait_ms: ms(5_000),
        labels: BTreeMap::new(),
        flap: Rule::default(),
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

/// Applies `change` as the store would, returning the incident if it is still open.
fn apply(open: Option<&Open>, change: &Change, now: i64) -> Option<Open> {
    if change.kind() == EventKind::Resolved {
        return None;
    }

    let widest = open.and_then(|open| open.widest_down);
    let down = (change.verdict == Verdict::Down).then_some(change.scope);
    let opens = change.intent.is_some_and(|it| it.kind == NoticeKind::Opened && !it.quiet);
    let phase = if opens { OutagePhase::Due } else { open.map(|it| it.phase).unwrap_or_default() };
    Some(Open {
        verdict: change.verdict,
        scope: change.scope,
        cause: change.cause.clone(),
        regions: change.regions.clone(),
        started_at: change.started_at,
        opened_at: open.map_or(ts(now), |open| open.opened_at),
        changed_at: ts(now),
        phase,
        flaps: change.flaps(open.is_some_and(|open| open.flaps)),
        widest_down: widest.max(down),
        is_above_warning: false,
        stays_warning: false,
        details: change.details().clone(),
    })
}

/// Simulates the correlator by marking a pending outage as announced.
fn notified(open: &mut Open) {
    let is_due = open.verdict == Verdict::Down && open.phase != OutagePhase::None;
    open.phase = OutagePhase::new(open.is_announced() || is_due, None);
}

/// Tracks a monitor's incident across evaluations, sending notifications immediately.
#[derive(Default)]
struct Life {
    open: Option<Open>,
    turns: Vec<Turn>,
    settle_until: Option<i64>,
    /// Whether notifications are currently suppressed.
    silenced: bool,
    /// The level of the last alert sent to the channel.
    known: Option<Level>,
}

impl Life {
    fn see(&mut self, states: &[RegionState], now: i64) -> Option<Change> {
        let input = Input {
            flap: FLAP,
            turns: self.turns.clone(),
            settle_until: self.settle_until.map(ts),
            ..input(self.open.clone(), vote(states))
        };
        let planned = plan(&input, ts(now));
        (self.turns, self.settle_until) =
            (planned.turns, planned.settle_until.map(Timestamp::as_millis));
        if let Some(change) = &planned.change {
            self.open = apply(self.open.as_ref(), change, now);
        }

        if let Some(open) = &mut self.open {
            match self.silenced {
                true if open.phase == OutagePhase::Due => open.phase = OutagePhase::Suppressed,
                true => {}
                false => notified(open),
            }
        }
        planned.change
    }

    fn notified_of(&mut self, states: &[RegionState], now: i64) -> Option<NoticeKind> {
        let intent = self.see(states, now)?.intent?;
        let level = self.open.as_ref().map(level);
        let is_known = level.zip(self.known).is_some_and(|(now, known)| !now.exceeds(known));
        if intent.quiet || (intent.kind == NoticeKind::Widened && is_known) {
            return None;
        }
        self.known = level;
        Some(intent.kind)
    }
}

fn level(open: &Open) -> Level {
    Level {
        finding: Finding::Down,
        severity: Severity::Critical,
        stage: open.details.stage,
        relapses: open.details.relapses,
        regions: open.regions.iter().filter(|region| region.state == D).count(),
        is_global: open.scope == Scope::Global,
    }
}

const MINUTE: i64 = 60_000;
const DAY: i64 = 1_440 * MINUTE;

#[test]
fn second_outage_of_open_incident_notifies() {
    use NoticeKind::{Opened, Resolved, Widened};
    for (first, between, again) in [
        ([D, D, D], [D, O, O], [D, D, D]),
        ([D, D, D], [D, G, O], [D, D, D]),
        ([D, D, O], [D, O, O], [O, D, D]),
    ] {
        let mut life = Life::default();
        assert_eq!(life.notified_of(&first, 0), Some(Opened));
        assert_eq!(life.notified_of(&between, MINUTE), None, "{between:?}");
        let back = life.notified_of(&again, DAY);
        assert_eq!(back, Some(Widened), "{first:?} {between:?} {again:?}");
        assert_eq!(life.notified_of(&[O, O, O], DAY + MINUTE), Some(Resolved));
    }
}

#[test]
fn repeated_quorum_notifies_as_often_as_flapping_allows() {
    let mut life = Life::default();
    let mut notices = 0;
    for minute in 0..30 {
        let states = if minute % 2 == 0 { [D, D, D] } else { [D, O, O] };
        notices += i64::from(life.notified_of(&states, minute * MINUTE).is_some());
    }
    assert_eq!(notices, 3, "the fourth turn within half an hour is one too many");
    life.see(&[D, O, O], 30 * MINUTE);
    assert_eq!(life.notified_of(&[D, D, D], DAY), Some(NoticeKind::Widened), "another day");
}

#[test]
fn rest_of_an_unconfirmed_outage_does_not_flap() {
    let mut life = Life::default();
    life.see(&[D, O], 2_000);
    let mut step = |states: &[RegionState], now| {
        let input = Input {
            flap: FLAP,
            turns: life.turns.clone(),
            unknown_since: Some(ts(MINUTE)),
            recheck_ms: Some(ms(17_000)),
            ..input(life.open.clone(), vote(states))
        };
        let planned = plan(&input, now);
        let change = planned.change.unwrap();
        (life.open, life.turns) =
            (apply(life.open.as_ref(), &change, now.as_millis()), planned.turns);
        change.kind()
    };

    assert_eq!(step(&[D, U], ts(3 * MINUTE)), EventKind::Widened);
    assert_eq!(step(&[D, O], ts(4 * MINUTE)), EventKind::Resolved);
    assert_eq!(step(&[D, O], ts(4 * MINUTE)), EventKind::Opened);
    assert_eq!(step(&[O, O], ts(5 * MINUTE)), EventKind::Resolved);
}

#[test]
fn failure_of_one_region_ends_with_its_first_good_check() {
    let mut life = Life::default();
    life.see(&[D, O, O], 2_000);
    let mut regions = vote(&[O, O, O]).regions;
    regions[0].since = Some(ts(41_000));
    let ended = plan(&input(life.open, evaluate(regions, Quorum::Majority)), ts(71_000));
    let summary = ended.change.unwrap().summary;
    assert!(summary.starts_with("shop is up again after 40s"), "{summary}");
}

#[test]
fn it_began_with_the_quorum_and_not_with_the_first_region() {
    let at = |times: [Option<i64>; 3]| {
        let mut regions = vote(&times.map(|time| if time.is_some() { D } else { O })).regions;
        regions.iter_mut().zip(times).for_each(|(region, time)| region.since = time.map(ts));
        evaluate(regions, Quorum::Majority)
    };

    let local = plan(&input(None, at([Some(1_000), None, None])), ts(2_000)).change.unwrap();
    let open = apply(None, &local, 2_000);
    assert_eq!(local.started_at, ts(1_000));

    let later = DAY + 2_000;
    let wide = at([Some(1_000), Some(DAY), Some(DAY + 1_000)]);
    let wide = plan(&input(open.clone(), wide), ts(later)).change.unwrap();
    assert_eq!(wide.started_at, ts(DAY), "when the second region of two that are needed failed");
    assert!(wide.reasons.iter().any(|reason| reason.contains("23h 59m")), "{:?}", wide.reasons);

    let mut open = apply(open.as_ref(), &wide, later).unwrap();
    notified(&mut open);
    let narrow = plan(&input(Some(open.clone()), at([Some(1_000), None, None])), ts(later + 1));
    let open = apply(Some(&open), &narrow.change.unwrap(), later + 1).unwrap();
    let again = at([Some(1_000), None, Some(2 * DAY)]);
    let again = plan(&input(Some(open), again), ts(2 * DAY + 5)).change.unwrap();
    assert_eq!(again.started_at, ts(DAY), "people know it since then");
}

#[test]
fn global_scope_notifies_unless_it_was_notified_before() {
    let mut life = Life::default();
    life.see(&[D, D, O], 0);
    // Simulate an outage that was briefly global, but had narrowed again when its notification was
    // sent.
    let mut open = life.open.clone().unwrap();
    open.widest_down = Some(Scope::Global);
    life.open = Some(open);
    assert_eq!(life.notified_of(&[D, D, D], 2), Some(NoticeKind::Widened));
    assert_eq!(life.notified_of(&[D, D, O], 3), None);
    assert_eq!(life.notified_of(&[D, D, D], 4), None, "people know");
}

#[test]
fn a_cause_stands_while_no_region_that_is_down_gives_one() {
    let open = apply(None, &ask(None, &[D, D, O], 0).unwrap(), 0).unwrap();
    let mut quiet = vote(&[D, D, D]);
    quiet.regions.iter_mut().for_each(|region| region.reason = None);
    let quiet = evaluate(quiet.regions, Quorum::Majority);
    let wider = plan(&input(Some(open), quiet), ts(5 * MINUTE)).change.unwrap();
    assert_eq!(wider.cause.as_deref(), Some("connect_refused"));
}

#[test]
fn one_region_then_all_then_none() {
    let quiet = ask(None, &[D, O, O], 10_000).unwrap();
    assert_eq!((quiet.kind(), quiet.scope), (EventKind::Opened, Scope::Local));
    let notified = Intent { kind: NoticeKind::Opened, due_at: ts(15_000), quiet: true };
    assert_eq!(quiet.intent, Some(notified), "for routes that name local incidents");
    assert_eq!(quiet.summary, "shop fails in 1 of 3 regions (region-0): connection refused");
    assert_eq!(quiet.started_at, ts(1_000));
    let open = apply(None, &quiet, 10_000);

    let wide = ask(open.clone(), &[D, D, D], 20_000).unwrap();
    assert_eq!(
        (wide.kind(), wide.verdict, wide.scope),
        (EventKind::Widened, Verdict::Down, Scope::Global)
    );
    assert_eq!(wide.summary, "shop is down in 3 of 3 regions: connection refused");
    let intent = wide.intent.unwrap();
    assert_eq!((intent.kind, intent.due_at), (NoticeKind::Opened, ts(25_000)));
    assert_eq!(wide.started_at, ts(1_001), "when the quorum was reached");

    let mut open = apply(open.as_ref(), &wide, 20_000).unwrap();
    open.phase = OutagePhase::Announced;
    assert_eq!(ask(Some(open.clone()), &[U, U, D], 21_000), None, "unknown resolves nothing");
    let over = ask(Some(open), &[O, O, O], 61_001).unwrap();
    assert_eq!(
        (over.kind(), over.verdict, over.scope),
        (EventKind::Resolved, Verdict::Down, Scope::Global)
    );
    assert_eq!(over.intent.unwrap().kind, NoticeKind::Resolved);
    assert_eq!(over.summary, "shop is up again after 1m; it was: connection refused");
}

#[test]
fn only_a_region_that_failed_can_end_its_incident() {
    let local = apply(None, &ask(None, &[D, O, O], 0).unwrap(), 0).unwrap();
    assert_eq!(ask(Some(local.clone()), &[U, O, O], 300_000), None);
    // Missing data from a region that never failed doesn't block the recovery.
    let over = ask(Some(local), &[O, U, O], 300_000).unwrap();
    assert!(over.summary.starts_with("shop is up again"), "{}", over.summary);

    let outage = apply(None, &ask(None, &[D, D, O], 0).unwrap(), 0).unwrap();
    let mut lost = vote(&[U, O, O]);
    lost.regions[0].reason = Some("silent".into());
    let over = plan(&input(Some(outage), lost), ts(300_000)).change.unwrap();
    let said = "shop is no longer seen failing after 4m 58s: region-0 has no data \
                (no agent online); it was: connection refused";
    assert_eq!((over.kind(), &*over.summary), (EventKind::Resolved, said));
}

#[test]
fn outage_ends_without_a_recovery_only_by_a_decision_of_people() {
    let rule = |quorum| Some(FailureRule { quorum, rate_percent: None });
    let opened =
        plan(&Input { rule: rule(Quorum::Majority), ..input(None, vote(&[D, D, O])) }, ts(0));
    let mut open = apply(None, &opened.change.unwrap(), 0).unwrap();
    notified(&mut open);
    for (states, removed, quorum, reason) in [
        (&[D, D, O, O, O][..], 0, Quorum::Majority, None),
        (&[D, D, O], 1, Quorum::Majority, None),
        (&[U, U, O, O, O], 0, Quorum::Majority, None),
        (&[D, D, O], 2, Quorum::Majority, Some(Ending::Rescoped)),
        (&[D, D, O], 0, Quorum::All, Some(Ending::Quorum)),
    ] {
        let evaluation = evaluate(vote(states).regions.split_off(removed), quorum);
        let asked = Input { rule: rule(quorum), ..input(Some(open.clone()), evaluation) };
        let end = plan(&asked, ts(DAY)).change.and_then(|change| change.details().end);
        assert_eq!(end.map(|end| end.reason), reason.map(Some), "{states:?} without {removed}");
    }
}

#[test]
fn a_paged_incident_that_becomes_global_says_so_once() {
    let first = ask(None, &[D, D, O], 0).unwrap();
    let mut open = apply(None, &first, 0).unwrap();
    let while_waiting = ask(Some(open.clone()), &[D, D, D], 1).unwrap();
    assert_eq!(while_waiting.intent, None, "the opening will tell it");

    notified(&mut open);
    let wider = ask(Some(open.clone()), &[D, D, D], 1).unwrap();
    assert_eq!(wider.intent.unwrap().kind, NoticeKind::Widened);
    let mut open = apply(Some(&open), &wider, 1).unwrap();
    notified(&mut open);

    let narrower = ask(Some(open.clone()), &[D, D, O], 2).unwrap();
    assert_eq!((narrower.kind(), narrower.intent), (EventKind::Narrowed, None));
    let open = apply(Some(&open), &narrower, 2).unwrap();
    let again = ask(Some(open.clone()), &[D, D, D], 3).unwrap();
    assert_eq!(again.kind(), EventKind::Widened);
    let known = level(&apply(Some(&open), &wider, 1).unwrap());
    assert!(!level(&apply(Some(&open), &again, 3).unwrap()).exceeds(known));
}

#[test]
fn unknown_opens_nothing_and_a_slow_region_alone_neither() {
    assert_eq!(ask(None, &[U, U, D], 0), None);
    assert_eq!(ask(None, &[G, O, O], 0), None);
    let slow = ask(None, &[G, G, O], 0).unwrap();
    assert_eq!(slow.verdict, Verdict::Degraded);
    assert!(slow.intent.is_some_and(|intent| intent.quiet));
}

#[test]
fn end_of_a_monitor_is_an_outage_only_after_its_quorum() {
    let local = apply(None, &ask(None, &[D, O, O], 0).unwrap(), 0).unwrap();
    let ended = |open: &Open, ending| end("shop", &BTreeMap::new(), open, ending, ts(9)).unwrap();
    assert!(ended(&local, Ending::Disabled).intent.is_some_and(|intent| intent.quiet));
    let waiting = apply(None, &ask(None, &[D, D, O], 0).unwrap(), 0).unwrap();
    let notified = ended(&waiting, Ending::Deleted);
    assert_eq!(notified.intent.unwrap().kind, NoticeKind::Resolved);
    assert_eq!(notified.summary, "shop was deleted while its incident was open");
}

fn any_state() -> impl Strategy<Value = RegionState> {
    prop_oneof![4 => Just(O), 4 => Just(D), 1 => Just(G), 1 => Just(U)]
}

const FLAP: Rule =
    Rule { changes: 4, within_ms: TimeDelta::from_mins(30), settle_ms: TimeDelta::from_mins(10) };

#[test]
fn a_flapping_monitor_resolves_when_it_has_settled() {
    use EventKind::{Delayed, Opened, Resolved};
    let mut life = Life::default();
    let kinds: Vec<EventKind> = [[D, D, D], [O, O, O], [D, D, D], [O, O, O], [D, D, D], [O, O, O]]
        .iter()
        .zip(1..)
        .filter_map(|(states, minute)| life.see(states, minute * MINUTE))
        .map(|change| change.kind())
        .collect();
    assert_eq!(
        kinds,
        [Opened, Resolved, Opened, Delayed, EventKind::Changed, Delayed],
        "down again within the incident"
    );
    assert_eq!(life.settle_until, Some(16 * MINUTE), "from when it was well again");
    assert_eq!(life.see(&[O, O, O], 16 * MINUTE - 1), None);
    assert_eq!(life.settle_until, Some(16 * MINUTE));
    assert_eq!(life.see(&[O, O, O], 16 * MINUTE).unwrap().kind(), Resolved);
}

#[test]
fn day_of_flapping_notifies_a_few_times() {
    let mut life = Life::default();
    let mut notices = Vec::new();
    for minute in (0..1_440).step_by(2) {
        let states = if minute % 4 == 0 { [D, D, D] } else { [O, O, O] };
        notices.extend(life.notified_of(&states, minute * MINUTE));
    }
    assert_eq!(notices.len(), 3, "{notices:?}");

    // Time without data doesn't count towards the settle period.
    life.see(&[D, D, D], DAY);
    let well = DAY + MINUTE;
    life.see(&[O, O, O], well);
    life.see(&[U, U, D], well + MINUTE);
    assert_eq!(life.see(&[O, O, O], well + 9 * MINUTE).unwrap().kind(), EventKind::Delayed);
    assert_eq!(life.see(&[O, O, O], well + 10 * MINUTE), None);
    let over = life.notified_of(&[O, O, O], well + 19 * MINUTE);
    assert_eq!(over, Some(NoticeKind::Resolved));
}

#[test]
fn delayed_resolution_counts_turns_within_the_window() {
    let turns = vec![Turn { at: ts(0), is_outage: true }; 9];
    let mut life = Life { turns, ..Life::default() };
    let now = 10 * DAY;
    for (minute, states) in (0..).zip([[D, D, D], [O, O, O], [D, D, D]]) {
        life.see(&states, now + minute * MINUTE);
    }
    let held = life.see(&[O, O, O], now + 3 * MINUTE).unwrap();
    assert!(held.reasons[1].contains("3 times within 30m"), "{:?}", held.reasons);
}

#[test]
fn what_a_silence_kept_from_people_makes_nothing_flap() {
    let mut life = Life { silenced: true, ..Life::default() };
    life.see(&[D, D, D], 0);
    assert_eq!(life.see(&[O, O, O], MINUTE).unwrap().kind(), EventKind::Resolved);
    life.silenced = false;
    assert_eq!(life.notified_of(&[D, D, D], 2 * MINUTE), Some(NoticeKind::Opened));
    assert_eq!(life.notified_of(&[O, O, O], 3 * MINUTE), Some(NoticeKind::Resolved));
}

#[test]
fn outage_that_falls_below_its_quorum_does_not_become_the_warning() {
    let opens = ask(None, &[D, D, O], 1_000).unwrap();
    let open = apply(None, &opens, 1_000).unwrap();
    let below = ask(Some(open.clone()), &[D, O, O], 2_000).unwrap();
    assert_eq!((below.kind(), below.intent), (EventKind::Narrowed, None));
    let paged = Open { phase: OutagePhase::Announced, ..open };
    assert_eq!(ask(Some(paged), &[D, O, O], 3_000).unwrap().intent, None);
}

#[test]
fn what_only_a_faulty_agent_saw_is_withdrawn_unless_people_were_paged() {
    let mut any = vote(&[D, O, O]);
    any = evaluate(any.regions, Quorum::Any);
    let first = plan(&input(None, any.clone()), ts(0)).change.unwrap();
    assert_eq!(first.verdict, Verdict::Down);
    let open = apply(None, &first, 0).unwrap();

    any.regions[0].state = U;
    any.regions[0].reason = Some("discredited".into());
    let after = evaluate(any.regions, Quorum::Any);
    assert_eq!(after.verdict, Verdict::Unknown);
    let withdrawn = plan(&input(Some(open.clone()), after.clone()), ts(1_000)).change.unwrap();
    assert_eq!((withdrawn.kind(), withdrawn.intent.unwrap().quiet), (EventKind::Resolved, true));

    let paged = Open { phase: OutagePhase::Announced, ..open };
    assert_eq!(plan(&input(Some(paged), after), ts(1_000)).change, None);
}

proptest! {
    /// For any region states and correlator timing, no outage is announced without a quorum, every
    /// announced outage gets a recovery notification, and each incident opens and resolves at most
    /// once.
    #[test]
    fn recipients_of_opening_get_the_resolution(
        rounds in proptest::collection::vec((proptest::collection::vec(any_state(), 3), prop::bool::ANY), 1..40),
    ) {
        let mut open: Option<Open> = None;
        let mut now = 10_000;
        for (states, correlator_runs) in rounds {
            now += 1_000;
            if let Some(change) = ask(open.clone(), &states, now) {
                let evaluation = vote(&states);
                prop_assert_eq!(change.kind() == EventKind::Opened, open.is_none());
                prop_assert!(evaluation.verdict != Verdict::Unknown);
                let loud = change.intent.filter(|intent| !intent.quiet);
                match loud.map(|intent| intent.kind) {
                    Some(NoticeKind::Opened) => {
                        prop_assert_eq!(change.verdict, Verdict::Down);
                        prop_assert!(open.as_ref().is_none_or(|open| open.phase == OutagePhase::None));
                    }
                    Some(NoticeKind::Widened) => prop_assert!(open.as_ref().is_some_and(Open::is_announced)),
                    Some(NoticeKind::Resolved) => prop_assert_eq!(change.kind(), EventKind::Resolved),
                    Some(NoticeKind::Reminder) | None => {}
                }
                if change.kind() == EventKind::Resolved {
                    let notified = open.as_ref().is_some_and(|open| open.phase != OutagePhase::None);
                    prop_assert_eq!(loud.is_some(), notified);
                    prop_assert!(change.intent.is_some(), "routes were told of it quietly at least");
                    prop_assert!(states.iter().all(|state| *state != D));
                }
                open = apply(open.as_ref(), &change, now);
            } else if let Some(open) = &open {
                let evaluation = vote(&states);
                let is_unproven = open.proof(&evaluation).is_none();
                prop_assert!(evaluation.verdict == Verdict::Unknown || evaluation.scope.is_some() || is_unproven);
                prop_assert!(open.verdict != Verdict::Unknown);
            }
            let down = vote(&states).verdict == Verdict::Down;
            prop_assert!(!down || open.as_ref().is_some_and(|open| open.phase != OutagePhase::None));
            if let Some(open) = open.as_mut().filter(|_| correlator_runs) {
                // Announce any pending outage regardless of its current state, because it is at
                // least reported together with its resolution.
                open.phase = OutagePhase::new(open.phase != OutagePhase::None, None);
            }
        }
    }
}

#[test]
fn warning_names_the_cause_of_each_state() {
    let mut regions = vote(&[D, G, G]).regions;
    for (region, reason) in regions.iter_mut().zip(["connect_refused", "latency", "latency"]) {
        (region.reason, region.message) = (Some(reason.to_owned()), None);
    }
    let ending = format!("too slow; it fails in {}: connection refused", regions[0].region);
    let evaluation = evaluate(regions, Quorum::Majority);
    let opened = plan(&input(None, evaluation), ts(1_000)).change.expect("an incident");
    assert_eq!(opened.cause.as_deref(), Some("latency"));
    assert!(opened.summary.ends_with(&ending), "{}", opened.summary);
}
