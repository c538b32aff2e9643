//! Tests how the paging planner groups, suppresses and sends pending notifications.

use crate::units::{ms, ts};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::{GroupId, IncidentId, SuppressionId};
use hyperverge_control_core::notification::NoticeKind::{self, Opened, Resolved, Widened};
use hyperverge_control_core::notification::suppression::{ActiveSuppression, SuppressionKind};
use hyperverge_control_core::paging::{
    Candidate, Cause, CauseKind, EvidenceSelector, Group, GroupRef, Input, Parent, ParentState,
    Plan, Reach, Traits, Waiting, plan, shared,
};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use proptest::prelude::*;
use std::collections::BTreeSet;

pub(crate) const NOW: Timestamp = Timestamp::from_millis(1_000_000);

pub(crate) fn id(number: u128) -> IncidentId {
    IncidentId::from_u128(number)
}

fn waits(event_number: i64, kind: NoticeKind, due_at: Timestamp) -> Waiting {
    Waiting { event_number, kind, due_at, quiet: false }
}

/// Returns a candidate for a monitor that is down, with its first notification due now.
pub(crate) fn down(number: u128, host: &str) -> Candidate {
    Candidate {
        incident_id: id(number),
        subject: SubjectKind::Monitor,
        name: format!("monitor-{number}"),
        verdict: Verdict::Down,
        scope: Scope::Global,
        started_at: NOW - ms(6_000),
        resolved: false,
        paged: false,
        is_unheard: false,
        failed_at: None,
        others_healthy_at: None,
        notified_by_region: false,
        before_upgrade: false,
        found_late: false,
        recovers: false,
        is_collected: false,
        was_covered: false,
        group: None,
        waiting: vec![waits(1, Opened, NOW)],
        traits: Traits { host: Some(host.to_owned()), ..Traits::default() },
        parents: Vec::new(),
        interval_ms: ms(60_000),
        recheck_ms: ms(70_000),
        suppression: None,
        ended_at: None,
        notify_at: None,
        severity: None,
    }
}

fn decide(candidates: Vec<Candidate>) -> Plan {
    plan(&Input { candidates, ..Input::default() }, NOW)
}

fn child(number: u128, parent: u128, state: ParentState) -> Candidate {
    let parents = vec![Parent { name: format!("monitor-{parent}"), state }];
    Candidate { parents, ..down(number, &format!("child-{number}.example")) }
}

#[test]
fn unrelated_incidents_notify_one_by_one() {
    let plan = decide(vec![down(1, "a.example"), down(2, "b.example")]);
    assert_eq!(plan.sends.len(), 2);
    assert!(plan.forms.is_empty() && plan.sends.iter().all(|send| send.group.is_none()));
}

#[test]
fn a_shared_host_is_one_notice_and_the_not_yet_due_come_along() {
    let early = Candidate {
        waiting: vec![waits(1, Opened, NOW + ms(4_000))],
        started_at: NOW - ms(1_000),
        ..down(3, "edge.example")
    };
    let plan = decide(vec![down(1, "edge.example"), down(2, "edge.example"), early]);
    assert_eq!(plan.sends.len(), 1);
    assert_eq!(plan.sends[0].group, Some(GroupRef::LedBy(id(1))));
    let form = &plan.forms[0];
    assert_eq!(form.cause, Cause { kind: CauseKind::Host, value: "edge.example".into() });
    assert_eq!(form.summary, "3 monitors on the host edge.example are down");
    assert_eq!((form.lead, &form.members), (id(1), &vec![id(2), id(3)]));
    assert_eq!(plan.joins.len(), 2);
}

#[test]
fn beginnings_far_apart_share_nothing() {
    let old = Candidate { started_at: NOW - ms(900_000), ..down(1, "edge.example") };
    assert_eq!(decide(vec![old, down(2, "edge.example")]).sends.len(), 2);
}

#[test]
fn an_old_incident_keeps_nobody_from_being_grouped() {
    let old = Candidate {
        paged: true,
        waiting: Vec::new(),
        started_at: NOW - ms(90_000_000),
        ..down(1, "edge.example")
    };
    let plan = decide(vec![old, down(2, "edge.example"), down(3, "edge.example")]);
    assert_eq!((plan.sends.len(), plan.forms.len()), (1, 1));
    assert_eq!((plan.forms[0].lead, &plan.forms[0].members), (id(2), &vec![id(3)]));
}

#[test]
fn incident_notified_alone_resolves_alone() {
    let notified =
        |number| Candidate { paged: true, waiting: Vec::new(), ..down(number, "edge.example") };
    let plan = decide(vec![notified(1), notified(2), down(3, "edge.example")]);
    assert_eq!((plan.forms[0].lead, &plan.forms[0].members), (id(1), &vec![id(3)]));
}

#[test]
fn who_comes_late_joins_quietly() {
    let notified = Candidate { paged: true, waiting: Vec::new(), ..down(1, "edge.example") };
    let first = decide(vec![notified, down(2, "edge.example")]);
    assert!(first.sends.is_empty(), "the first was told already");
    assert_eq!((first.forms[0].lead, first.joins[0].incident_id), (id(1), id(2)));

    let group = Group {
        id: GroupId::from_u128(77),
        cause: first.forms[0].cause.clone(),
        lead: id(1),
        newest_started_at: NOW - ms(60_000),
        interval_ms: ms(60_000),
        quiet: false,
        unresolved: 2,
        severity: None,
    };
    let input = Input {
        candidates: vec![down(3, "edge.example")],
        groups: vec![group.clone()],
        ..Input::default()
    };
    let late = plan(&input, NOW);
    assert!(late.sends.is_empty());
    assert_eq!(
        (late.joins[0].group, &late.joins[0].events),
        (GroupRef::Known(GroupId::from_u128(77)), &vec![1])
    );

    // The group closes when its last member is resolved.
    let over = |number: u128| Candidate {
        resolved: true,
        paged: true,
        group: Some(GroupId::from_u128(77)),
        verdict: Verdict::Up,
        waiting: vec![waits(5, Resolved, NOW)],
        ..down(number, "edge.example")
    };
    let one_left = Input {
        candidates: vec![over(1), over(2)],
        groups: vec![Group { unresolved: 1, ..group.clone() }],
        ..Input::default()
    };
    assert!(plan(&one_left, NOW).closes.is_empty());
    let mut none_left = Input { groups: vec![Group { unresolved: 0, ..group }], ..one_left };
    assert_eq!(plan(&none_left, NOW).closes, [GroupId::from_u128(77)]);
    none_left.candidates[1].waiting[0].due_at = NOW + ms(1_000);
    assert!(plan(&none_left, NOW).closes.is_empty(), "an end waits for its record");
}

#[test]
fn neighbour_in_a_network_notifies_alone() {
    let seen = |number: u128, paged| {
        let networks = BTreeSet::from(["192.0.2.0/24".to_owned()]);
        let traits = Traits { networks, ..Traits::default() };
        let waiting = if paged { Vec::new() } else { vec![waits(1, Opened, NOW)] };
        Candidate { traits, paged, waiting, ..down(number, "") }
    };

    let two = decide(vec![seen(1, true), seen(2, false)]);
    assert_eq!((two.forms.len(), two.joins.len(), two.sends[0].incident_id), (0, 0, id(2)));
    let three = decide(vec![seen(1, true), seen(2, false), seen(3, false)]);
    assert_eq!((three.forms[0].members.len(), three.sends.len()), (2, 0));
    let together = decide(vec![seen(1, false), seen(2, false)]);
    assert_eq!((together.forms.len(), together.sends.len()), (1, 1), "of one moment");
}

#[test]
fn a_region_of_which_most_is_well_is_no_cause() {
    let seen = |number: u128| Candidate {
        scope: Scope::Regional,
        traits: Traits { regions: BTreeSet::from(["eu".into(), "us".into()]), ..Traits::default() },
        ..down(number, "")
    };
    let candidates: Vec<_> = (1..4).map(seen).collect();
    let grouped = decide(candidates.clone());
    assert_eq!(grouped.forms[0].summary, "3 monitors seen from eu, us are down");
    assert_eq!(decide(candidates[..2].to_vec()).sends.len(), 2, "two may be chance");

    let region = grouped.forms[0].cause.clone();
    let input = Input { candidates, population: [(region, 7)].into(), ..Input::default() };
    assert_eq!(plan(&input, NOW).sends.len(), 3);
}

#[test]
fn children_wait_for_their_parent_and_are_listed_with_it() {
    let parent = down(1, "gateway.example");
    let suppressed = decide(vec![parent.clone(), child(2, 1, ParentState::Down)]);
    assert_eq!((suppressed.sends.len(), suppressed.sends[0].incident_id), (1, id(1)));
    assert_eq!(suppressed.suppressions[0].why, "it depends on monitor-1, which is down");
    assert_eq!(suppressed.forms[0].suppressed, [id(2)]);
    assert_eq!(
        suppressed.forms[0].summary,
        "monitor-1 is down, and with it 1 monitor that depends on it"
    );

    let confirming = decide(vec![child(2, 1, ParentState::Confirming { until: NOW + ms(9_000) })]);
    assert!(confirming.sends.is_empty() && confirming.suppressions[0].until <= NOW + ms(1_000));

    let back = child(2, 1, ParentState::Well { since: NOW - ms(1_000), seen_at: None });
    assert!(decide(vec![back]).sends.is_empty(), "it has not looked again yet");
    let still = child(2, 1, ParentState::Well { since: NOW - ms(70_000), seen_at: None });
    let still = Candidate { started_at: NOW - ms(100_000), group: None, ..still };
    assert_eq!(decide(vec![still]).sends.len(), 1, "released");

    let flaps = Candidate {
        started_at: NOW - ms(211_000),
        ..child(2, 1, ParentState::Well { since: NOW - ms(1_000), seen_at: None })
    };
    assert_eq!(decide(vec![flaps]).sends.len(), 1, "the parent comes and goes");

    assert_eq!(
        decide(vec![child(2, 1, ParentState::Well { since: ts(0), seen_at: None })]).sends.len(),
        1
    );
    assert_eq!(decide(vec![child(2, 1, ParentState::Unknown)]).sends.len(), 1);
}

#[test]
fn parent_that_nobody_hears_of_suppresses_nothing() {
    let child_is_sent = |parent: Candidate| {
        let sends = decide(vec![parent, child(2, 1, ParentState::Down)]).sends;
        sends.iter().any(|send| send.incident_id == id(2))
    };

    let held = Candidate { paged: true, waiting: Vec::new(), ..down(1, "db.example") };
    assert!(!child_is_sent(held.clone()));
    let unheard = Candidate { is_unheard: true, ..held };
    assert!(child_is_sent(unheard.clone()));

    let (kind, name) = (SuppressionKind::Silence, String::new());
    let suppression =
        Some(ActiveSuppression { until: NOW + ms(1), kind, id: SuppressionId::from_u128(9), name });
    assert!(!child_is_sent(Candidate { suppression, ..unheard }));

    let after = |ms| Candidate { notify_at: Some(NOW + ms), ..down(1, "db.example") };
    assert_eq!(
        [30_000, 3_600_000].map(|ms| child_is_sent(after(TimeDelta::from_millis(ms)))),
        [false, true]
    );
}

#[test]
fn child_needs_a_failed_check_after_the_recovery_of_its_parent() {
    let sent = |failed_at| {
        let child = child(2, 1, ParentState::Well { since: NOW - ms(5_000), seen_at: None });
        decide(vec![Candidate { started_at: NOW - ms(600_000), failed_at, ..child }]).sends.len()
    };
    assert_eq!([Some(NOW - ms(6_000)), Some(NOW - ms(4_000))].map(sent), [0, 1]);
}

#[test]
fn parent_without_data_suppresses_earlier_failures_for_a_while() {
    let of = |since| decide(vec![child(2, 1, ParentState::Lost { since })]);
    // The child started failing 6 s ago.
    let suppressed = of(NOW - ms(5_999));
    assert_eq!(suppressed.sends.len(), 0);
    assert_eq!(
        suppressed.suppressions[0].why,
        "it depends on monitor-1, which was down when it was last seen"
    );
    assert!(suppressed.suppressions[0].until <= NOW - ms(5_999) + ms(120_000));
    assert_eq!(of(NOW - ms(6_000)).sends.len(), 1, "it began when nobody saw the parent any more");

    let old = |since| {
        let child = child(2, 1, ParentState::Lost { since });
        decide(vec![Candidate { started_at: NOW - ms(300_000), ..child }])
    };
    assert_eq!(old(NOW - ms(119_999)).sends.len(), 0);
    assert_eq!(old(NOW - ms(120_000)).sends.len(), 1, "trouble of ours hides nothing for long");
    assert_eq!(old(NOW + ms(3_600_000)).sends.len(), 1, "the clock was set back");
}

#[test]
fn dependency_circle_suppresses_only_the_later_failure() {
    let first = Candidate { started_at: NOW - ms(9_000), ..child(1, 2, ParentState::Down) };
    let plan = decide(vec![first, child(2, 1, ParentState::Down)]);
    assert_eq!((plan.sends.len(), plan.sends[0].incident_id), (1, id(1)));
}

#[test]
fn a_quorum_that_is_not_there_any_more_pages_nobody() {
    let with = |verdict| decide(vec![Candidate { verdict, ..down(1, "a.example") }]);
    assert_eq!(with(Verdict::Unknown).suppressions.len(), 1);
    for verdict in [Verdict::Up, Verdict::Degraded] {
        let plan = with(verdict);
        assert_eq!((plan.sends.len(), plan.folds.len()), (0, 1));
    }
}

#[test]
fn notification_of_an_outage_waits_while_its_last_regions_recover() {
    let plan =
        decide(vec![Candidate { verdict: Verdict::Up, recovers: true, ..down(1, "a.example") }]);
    assert_eq!((plan.sends.len(), plan.folds.len()), (0, 0));
    assert_eq!(plan.suppressions[0].why, "its regions are recovering");
}

#[test]
fn two_outages_of_one_monitor_are_no_group() {
    let first = down(1, "a.example");
    let second = Candidate { name: first.name.clone(), ..down(2, "a.example") };
    let plan = decide(vec![first, second]);
    assert_eq!((plan.forms.len(), plan.sends.len()), (0, 2));
}

#[test]
fn outage_within_a_past_silence_notifies_nobody() {
    let over = |was_covered| Candidate {
        resolved: true,
        was_covered,
        waiting: vec![waits(1, Opened, NOW), waits(2, Resolved, NOW)],
        ..down(1, "a.example")
    };
    assert_eq!(decide(vec![over(false)]).sends.len(), 1);
    assert_eq!(decide(vec![over(true)]).sends, []);
}

#[test]
fn silence_decides_nothing_while_the_end_waits_for_the_record() {
    let held = Candidate {
        resolved: true,
        was_covered: true,
        waiting: vec![waits(1, Opened, NOW + ms(75_000)), waits(2, Resolved, NOW + ms(75_000))],
        ..down(1, "a.example")
    };
    assert_eq!(decide(vec![held]), Plan::default());
}

#[test]
fn unnotified_incident_below_quorum_notifies_low_priority_routes() {
    let fell = Candidate {
        verdict: Verdict::Up,
        waiting: vec![
            waits(1, Opened, NOW),
            Waiting { quiet: true, ..waits(2, Opened, NOW + ms(1_000)) },
        ],
        ..down(1, "a.example")
    };
    let first = decide(vec![fell.clone()]);
    assert_eq!((first.sends.len(), &first.folds[0].events), (0, &vec![1]));

    let later = plan(
        &Input {
            candidates: vec![Candidate { waiting: fell.waiting[1..].to_vec(), ..fell }],
            ..Input::default()
        },
        NOW + ms(1_000),
    );
    assert_eq!((later.sends[0].event_number, later.sends[0].quiet), (2, true));
}

#[test]
fn a_parent_that_was_well_all_along_is_no_cause() {
    let of = |state| decide(vec![child(2, 1, state), child(3, 1, state)]);
    let well = of(ParentState::Well { since: NOW - ms(90_000), seen_at: None });
    assert_eq!((well.forms.len(), well.sends.len()), (0, 2));
    let unknown = of(ParentState::Unknown);
    assert_eq!((unknown.forms[0].cause.kind, unknown.sends.len()), (CauseKind::Parent, 1));

    // A late child joins a group led by a sibling, but not a group led by the parent.
    let late = |lead: Candidate| {
        let group = Group {
            cause: Cause { kind: CauseKind::Parent, value: "monitor-1".to_owned() },
            lead: lead.incident_id,
            quiet: false,
            ..quiet_group(1)
        };
        let lead = Candidate { paged: true, group: Some(group.id), waiting: Vec::new(), ..lead };
        beside(vec![lead, child(9, 1, ParentState::Unknown)], group)
    };
    let sibling = late(child(2, 1, ParentState::Unknown));
    assert_eq!((sibling.joins.len(), sibling.sends.len()), (1, 0));
    let parent = late(down(1, "parent.example"));
    assert_eq!((parent.joins.len(), parent.sends.len()), (0, 1));
}

#[test]
fn old_failure_does_not_count_among_those_that_began_together() {
    let network = |number, started_at| Candidate {
        started_at,
        traits: Traits { networks: ["192.0.2.0/24".to_owned()].into(), ..Traits::default() },
        ..down(number, "unused.example")
    };
    let cause = Cause { kind: CauseKind::Network, value: "192.0.2.0/24".to_owned() };
    let old = network(1, NOW - ms(90_000_000));
    let now = [network(2, NOW - ms(6_000)), network(3, NOW - ms(3_000))];
    let all = [&[old.clone()][..], &now[..]].concat();
    assert_eq!(shared(&all).get(&cause), Some(&(2, NOW - ms(6_000))));
    assert!(shared(&[old, now[0].clone()]).is_empty(), "one beside an old one is alone");
}

#[test]
fn suppressed_incident_notifies_afterwards_unless_resolved() {
    let suppression = ActiveSuppression {
        until: NOW + ms(60_000),
        kind: SuppressionKind::Silence,
        id: SuppressionId::from_u128(9),
        name: "work".into(),
    };
    let silenced = Candidate { suppression: Some(suppression), ..down(1, "a.example") };
    let plan = decide(vec![silenced.clone()]);
    assert_eq!(plan.suppressions[0].why, "suppressed by the silence work");

    let over = Candidate {
        resolved: true,
        waiting: vec![waits(1, Opened, NOW), waits(2, Resolved, NOW)],
        ..silenced
    };
    let plan = decide(vec![over.clone()]);
    assert_eq!((plan.sends.len(), plan.folds[0].events.len()), (0, 2));

    // The resolved incident stays suppressed even if its opening notification is about to become
    // due.
    let almost = Candidate {
        waiting: vec![waits(1, Opened, NOW + ms(2_000)), waits(2, Resolved, NOW)],
        ..over.clone()
    };
    assert_eq!(decide(vec![almost]).sends.len(), 0);
    let notified = decide(vec![Candidate { suppression: None, ..over.clone() }]);
    assert!(notified.sends[0].opening_included && notified.sends[0].kind == Resolved);

    // An announced outage always gets a recovery notification, even during a silence.
    let paged = Candidate { paged: true, waiting: vec![waits(2, Resolved, NOW)], ..over };
    assert_eq!(decide(vec![paged]).sends.len(), 1);
}

#[test]
fn quiet_incidents_never_lead_loud_ones() {
    let quiet = |number| Candidate {
        verdict: Verdict::Up,
        scope: Scope::Local,
        waiting: vec![Waiting { quiet: true, ..waits(1, Opened, NOW) }],
        ..down(number, "edge.example")
    };
    let plan = decide(vec![quiet(1), quiet(2), down(3, "edge.example")]);
    let loud: Vec<_> = plan.sends.iter().filter(|send| !send.quiet).collect();
    assert_eq!((loud.len(), loud[0].incident_id, loud[0].group), (1, id(3), None));
    assert!(plan.forms.iter().all(|form| form.quiet));
}

/// Returns a monitor that is now down, after being announced as part of a low-priority group.
fn notified_quietly(number: u128) -> Candidate {
    Candidate { group: Some(GroupId::from_u128(77)), ..down(number, "edge.example") }
}

/// Returns a low-priority group led by incident 1, with `unresolved` open members.
pub(crate) fn quiet_group(unresolved: u32) -> Group {
    Group {
        id: GroupId::from_u128(77),
        cause: Cause { kind: CauseKind::Host, value: "edge.example".to_owned() },
        lead: id(1),
        newest_started_at: NOW - ms(6_000),
        interval_ms: ms(60_000),
        quiet: true,
        unresolved,
        severity: None,
    }
}

fn beside(candidates: Vec<Candidate>, group: Group) -> Plan {
    plan(&Input { candidates, groups: vec![group], ..Input::default() }, NOW)
}

#[test]
fn low_priority_member_leaves_its_group_when_notified_with_quorum() {
    let together = beside(vec![notified_quietly(1), notified_quietly(2)], quiet_group(2));
    assert_eq!(together.leaves, [id(1), id(2)]);
    assert_eq!((together.sends.len(), together.sends[0].quiet), (1, false));
    let form = &together.forms[0];
    assert_eq!((form.lead, &form.members, form.quiet), (id(1), &vec![id(2)], false));
    assert!(together.closes.is_empty(), "it has members until this was carried out");

    let alone = beside(vec![notified_quietly(1)], quiet_group(2));
    assert_eq!((alone.leaves.len(), alone.forms.len(), alone.sends[0].group), (1, 0, None));

    let child = child(9, 1, ParentState::Down);
    let with_child = beside(vec![notified_quietly(1), child], quiet_group(2));
    assert_eq!((&with_child.forms[0].suppressed, with_child.joins.len()), (&vec![id(9)], 0));
}

#[test]
fn what_is_quiet_comes_into_no_group_that_people_are_paged_for() {
    let quiet = Candidate {
        verdict: Verdict::Up,
        scope: Scope::Local,
        waiting: vec![Waiting { quiet: true, ..waits(1, Opened, NOW) }],
        ..down(3, "edge.example")
    };
    let paged = Group { quiet: false, ..quiet_group(2) };
    let plan = beside(vec![quiet], paged.clone());
    assert!(plan.joins.is_empty() && plan.sends[0].quiet, "{plan:?}");

    // Once the monitor is down, it joins the group like any other late incident.
    let notified = down(3, "edge.example");
    let plan = beside(vec![notified], paged);
    assert_eq!(
        (plan.joins[0].group, plan.sends.len()),
        (GroupRef::Known(GroupId::from_u128(77)), 0)
    );
}

#[test]
fn evidence_leaves_out_what_shares_no_more_than_a_well_network() {
    let seen = |number: u128| {
        let traits =
            Traits { networks: BTreeSet::from(["192.0.2.0/24".into()]), ..Traits::default() };
        Candidate { traits, ..down(number, "") }
    };
    let candidates: Vec<_> = (1..=50).map(seen).collect();
    let network = Cause { kind: CauseKind::Network, value: "192.0.2.0/24".into() };
    let of_one = |population| {
        let population = [(network.clone(), population)].into();
        let input = Input { candidates: candidates.clone(), population, ..Input::default() };
        let (part, left_out) = EvidenceSelector::new(&input).of(id(7), Reach::Causes, 100);
        let then = plan(&input, NOW).about(id(7));
        assert!(plan(&part, NOW).has(&then, left_out > 0), "decides the same again");
        (part.candidates.len(), left_out)
    };

    assert_eq!(of_one(200), (1, 0), "of 200 that share it most are well");
    assert_eq!(of_one(60), (50, 0));
}

#[test]
fn thousands_at_once_are_one_notice() {
    let all: Vec<_> = (0..2_800)
        .map(|number| {
            let mut one = down(number, &format!("shop-{number}.example"));
            one.traits.addresses.insert("192.0.2.7".into());
            one.traits.networks.insert("192.0.2.0/24".into());
            one
        })
        .collect();
    let plan = decide(all);
    assert_eq!((plan.sends.len(), plan.forms.len(), plan.joins.len()), (1, 1, 2_799));
    assert_eq!(plan.forms[0].cause.kind, CauseKind::Address);
}

pub(crate) fn any_candidate() -> impl Strategy<Value = Candidate> {
    let waiting = prop::collection::vec((0u8..3, -10i64..10, any::<bool>()), 0..4);
    (0u128..40, 0u8..3, waiting, any::<[bool; 4]>(), 0usize..4, -200i64..0, 0u8..6).prop_map(
        |(
            number,
            host,
            waiting,
            [resolved, paged, grouped, suppressed],
            verdict,
            began,
            parent,
        )| {
            let verdict =
                [Verdict::Down, Verdict::Up, Verdict::Unknown, Verdict::Degraded][verdict];
            let waiting = (1..).zip(waiting).map(|(event, (kind, due, quiet))| Waiting {
                quiet: quiet && kind != 1,
                ..waits(
                    event,
                    [Opened, Widened, Resolved][usize::from(kind)],
                    NOW + ms(due * 1_000),
                )
            });
            let state = [
                ParentState::Unknown,
                ParentState::Down,
                ParentState::Lost { since: NOW - ms(5_000) },
                ParentState::Confirming { until: NOW + ms(5_000) },
                ParentState::Well { since: NOW - ms(5_000), seen_at: None },
            ];
            let parents = state
                .get(usize::from(parent))
                .map(|state| Parent { name: format!("monitor-{}", number % 7), state: *state });
            Candidate {
                verdict,
                resolved,
                paged,
                group: grouped.then_some(GroupId::from_u128(1_000)),
                waiting: waiting.collect(),
                started_at: NOW + ms(began * 1_000),
                parents: parents.into_iter().collect(),
                suppression: suppressed.then(|| ActiveSuppression {
                    until: NOW + ms(9_000),
                    kind: SuppressionKind::Maintenance,
                    id: SuppressionId::from_u128(5),
                    name: "window".into(),
                }),
                ..down(number, &format!("host-{host}.example"))
            }
        },
    )
}

#[test]
fn outage_found_late_is_notified_apart_from_present_ones() {
    let late = Candidate {
        found_late: true,
        resolved: true,
        verdict: Verdict::Up,
        waiting: vec![waits(1, Opened, NOW), waits(2, Resolved, NOW)],
        ..down(1, "edge.example")
    };
    let input = Input { candidates: vec![late, down(2, "edge.example")], ..Input::default() };
    let sends = plan(&input, NOW).sends;
    let sent: Vec<_> = sends.iter().map(|send| (send.incident_id, send.kind, send.group)).collect();
    assert_eq!(sent, [(id(2), Opened, None), (id(1), Resolved, None)]);
}

proptest! {
    /// For any pending intents, no intent is settled twice, no outage is announced unless the
    /// verdict is down, and no suppressed notification is sent.
    #[test]
    fn everything_is_settled_once_and_no_page_lacks_a_quorum(
        all in prop::collection::vec(any_candidate(), 0..24), unresolved in 0u32..3, quiet: bool,
    ) {
        let mut seen = BTreeSet::new();
        let candidates: Vec<_> = all.into_iter().filter(|one| seen.insert(one.incident_id)).collect();
        let lead = candidates.first().map_or(id(0), |one| one.incident_id);
        let group = Group {
            id: GroupId::from_u128(1_000),
            cause: Cause { kind: CauseKind::Host, value: "host-1.example".into() },
            lead,
            newest_started_at: NOW - ms(50_000),
            interval_ms: ms(60_000),
            quiet,
            unresolved,
            severity: None,
        };
        let input = Input { candidates, groups: vec![group], ..Input::default() };
        let plan = plan(&input, NOW);
        let mut settled = BTreeSet::new();
        let mut settle = |incident: IncidentId, event: i64| settled.insert((incident, event));
        for send in &plan.sends {
            let fresh = settle(send.incident_id, send.event_number);
            prop_assert!(fresh, "{send:?}");
            for event in &send.folded {
                let fresh = settle(send.incident_id, *event);
                prop_assert!(fresh);
            }
            let one = input.candidates.iter().find(|one| one.incident_id == send.incident_id).unwrap();
            if matches!(send.kind, Opened | Widened) && !send.quiet {
                prop_assert_eq!(one.verdict, Verdict::Down);
                prop_assert!(one.suppression.is_none());
            }
        }
        for (incident, events) in plan.folds.iter().map(|fold| (fold.incident_id, &fold.events))
            .chain(plan.joins.iter().map(|join| (join.incident_id, &join.events)))
            .chain(plan.suppressions.iter().map(|suppression| (suppression.incident_id, &suppression.events))) {
            for event in events {
                let fresh = settle(incident, *event);
                prop_assert!(fresh, "{incident} {event}");
            }
        }
        let text = serde_json::to_string(&input).unwrap();
        prop_assert_eq!(serde_json::from_str::<Input>(&text).unwrap(), input);
    }
}
