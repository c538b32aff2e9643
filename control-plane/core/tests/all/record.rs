//! Tests that the verdict history reflects the checks, regardless of when their results arrived.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::units::{ms, ts};
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::correlation::Verdict::{Degraded, Down, Unknown, Up};
use hyperverge_control_core::correlation::{CheckReport, SlotReport};
use hyperverge_control_core::history::{
    Arrival, CountedSuccesses, DistrustPeriod, History, PastAssignment, Place, RegionAbility,
    Revision, Revocation, Through,
};
use hyperverge_control_core::ids::{IncidentId, RegionId};
use hyperverge_control_core::record::{
    Cause, KnownIncident, Mark, Record, Repair, Window, earlier_ends, record, repairs, rewrite,
};
use hyperverge_control_core::uptime::{TimeSpent, Timeline, VerdictChange};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use proptest::prelude::*;
use serde_json::{Value, json};

const SECOND: i64 = 1_000;

fn revision(number: i64, second: i64, more: &Value) -> Revision {
    let mut spec = json!({ "name": "shop", "target": "https://example.com/", "interval": "1s",
        "timeout": "1s", "policy": { "stale_after": "10s" } });
    spec.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).unwrap();
    Revision { number, spec, created_at: ts(second * SECOND), deleted: false }
}

/// Builds a history from one pattern per region, and a list of `(second, changed fields)` edits.
///
/// A pattern has one character per second: `.` for a success, `x` for a failure, `s` for a slow
/// check, `p` for a check forbidden by the host and a space for no check.
fn history(regions: &[&str], edits: &[(i64, Value)]) -> History {
    let mut history = History { revisions: vec![revision(1, 0, &json!({}))], ..History::default() };
    let edited = edits.iter().zip(2..).map(|((at, more), number)| revision(number, *at, more));
    history.revisions.extend(edited);

    for (text, rank) in regions.iter().zip(0u128..) {
        let region_id = RegionId::from_u128(rank);
        let (name, agent_id) = (format!("r{rank}"), format!("agent-{rank}"));
        history.regions.push(Place {
            id: region_id,
            name,
            first_agent_at: Some(ts(0)),
            retired_at: None,
            private_from: None,
            private_until: None,
        });
        history.assignments.push(PastAssignment {
            region_id,
            agent_id,
            revision: 1,
            first_slot: 0,
            slots: Slots::new(ts(0), ms(SECOND)),
            assigned_at: ts(0),
            ended_at: None,
            predecessor_through: None,
        });
        let has_refused = text.contains('p');
        history.abilities.push(RegionAbility {
            region_id,
            revision: 1,
            able_at: None,
            has_refused,
        });

        for (letter, slot) in text.chars().zip(0..).filter(|(letter, _)| *letter != ' ') {
            let (outcome, reason) = match letter {
                '.' => (Outcome::Ok, None),
                's' => (Outcome::Degraded, Some("latency".to_owned())),
                'p' => (Outcome::Policy, Some("policy_address".to_owned())),
                _ => (Outcome::Fail, Some("status".to_owned())),
            };
            let (started_at, confirmation, message) = (slot * SECOND, None, None);
            let check = CheckReport {
                slot,
                confirmation,
                started_at: ts(started_at),
                outcome,
                reason,
                message,
                failure: None,
            };
            let in_force = history.revisions.iter().rfind(|one| one.created_at <= ts(started_at));
            history.arrivals.push(Arrival {
                received_at: ts(0),
                region_id,
                revision: in_force.unwrap().number,
                step: SlotReport::Check(check),
                through: Through::Unsaid,
            });
        }
    }
    history
}

fn window(seconds: usize) -> Window {
    let end = seconds as i64 * SECOND;
    Window { range: ts(0)..ts(end), read: ts(0)..ts(end), complete_through: ts(end) }
}

fn whole(history: History, seconds: usize) -> Record {
    record(history, &[], &window(seconds))
}

/// Formats the verdict for each second with the same symbols as the check patterns, using `?` for
/// unknown.
fn letters(changes: &[VerdictChange], seconds: usize) -> String {
    let letter = |second: usize| match hyperverge_control_core::record::verdict_at(
        changes,
        ts(second as i64 * SECOND),
    ) {
        Some(Up) => '.',
        Some(Degraded) => 's',
        Some(Down) => 'x',
        Some(Unknown) => '?',
        None => ' ',
    };
    (0..seconds).map(letter).collect()
}

fn verdicts(regions: &[&str], edits: &[(i64, Value)]) -> String {
    let seconds = regions[0].len();
    letters(&whole(history(regions, edits), seconds).changes, seconds)
}

#[test]
fn verdicts_begin_with_the_check_that_completes_the_quorum() {
    for (regions, expected) in [
        (&["..x..xxxx.x..."][..], ".....xxxxxx..."),
        (&["..xxxx....", "...xxxx...", "....xxxx.."], "...xxxx..."),
        (&["..ssss....", "...ssss...", ".........."], "...sss...."),
        (
            &["....xxxxxxxxxxxx....", "....xxxxxxxxxxxxxx..", "..                  "],
            "....xxxxxxxxxxxx??..",
        ),
        (&["...            ..."], "...????????????..."),
        (&["...        ..."], ".............."),
        (&["..xxxx..", "pppppppp"], "..xxxx.."),
        (&["..xxxx..", "..pppppp"], "..????.."),
    ] {
        assert_eq!(verdicts(regions, &[]), expected, "{regions:?}");
    }
}

#[test]
fn edits_leave_an_outage_and_the_past_as_they_are() {
    let edit = |more| [(5, more)];
    assert_eq!(verdicts(&["..xxx  xxx.."], &edit(json!({ "name": "store" }))), "..xxxxxxxx..");
    let all = ["..xxxxxxxx..", "..xxxxxxxx..", "..xxx       "];
    assert_eq!(verdicts(&all, &edit(json!({ "regions": ["r0", "r1"] }))), "..xxxxxxxx..");
    let any = json!({ "policy": { "quorum": "any", "stale_after": "10s" } });
    assert_eq!(verdicts(&["..xxxxxx..", ".........."], &edit(any)), ".....xxx..");
    let too_many = json!({ "policy": { "quorum": 3, "stale_after": "10s" } });
    assert_eq!(verdicts(&["..xxxxxx..", "..xxxxxx.."], &edit(too_many)), "..xxx?????");
}

#[test]
fn pause_ends_an_outage_and_counts_as_no_time() {
    let edits = [(4, json!({ "enabled": false })), (7, json!({}))];
    let record = whole(history(&["..xxx   .."], &edits), 10);
    assert_eq!(letters(&record.changes, 10), "..xx    ..");
    assert_eq!(record.outages[0].ended_at, Some(ts(4 * SECOND)));
}

#[test]
fn outage_goes_on_while_data_is_missing() {
    let record = whole(history(&["..xxx            xx..."], &[]), 22);
    let spans: Vec<_> = record.outages.iter().map(|it| (it.started_at, it.ended_at)).collect();
    assert_eq!(spans, [(ts(2 * SECOND), Some(ts(19 * SECOND)))]);
}

#[test]
fn revoked_and_distrusted_regions_count_as_they_did_then() {
    let regions = ["....xxxxxxxxxxxx....", "..                  "];
    let mut revoked = history(&regions, &[]);
    let region_id = RegionId::from_u128(1);
    revoked.revocations.push(Revocation { region_id, from: ts(8 * SECOND), until: None });
    assert_eq!(letters(&whole(revoked, 20).changes, 20), "....????xxxxxxxx....");

    let mut distrusted = history(&["..xxxxxx.."], &[]);
    let (agent_id, until) = ("agent-0".to_owned(), Some(9 * SECOND));
    distrusted.distrust_periods.push(DistrustPeriod {
        agent_id,
        from: ts(4 * SECOND),
        until: until.map(ts),
    });
    assert_eq!(letters(&whole(distrusted, 10).changes, 10), "..xx?????.");
}

#[test]
fn results_that_a_revoked_agent_could_not_send_leave_no_gap() {
    let mut history = history(&["..xxxxxxxxxxxxxx....", "..xxx               "], &[]);
    let region_id = RegionId::from_u128(1);
    history.revocations.push(Revocation { region_id, from: ts(7 * SECOND), until: None });
    assert_eq!(letters(&whole(history, 20).changes, 20), "..xxxxxxxxxxxxxx....");
}

#[test]
fn counted_successes_end_an_outage() {
    let mut history = history(&["..xxx               "], &[]);
    let region_id = RegionId::from_u128(0);
    history.successes.push(CountedSuccesses {
        region_id,
        revision: 1,
        first_slot: 5,
        last_slot: 19,
    });
    assert_eq!(letters(&whole(history, 20).changes, 20), "..xxx...............");
}

#[test]
fn second_outage_of_an_absence_gets_its_own_incident() {
    let record = whole(history(&["..xxxx....xxx......."], &[]), 20);
    let id = IncidentId::from_u128(7);
    let (ended_at, last_down_at) = (Some(18 * SECOND), Some(3 * SECOND));
    let live = [KnownIncident {
        id,
        started_at: ts(2 * SECOND),
        ended_at: ended_at.map(ts),
        last_down_at: last_down_at.map(ts),
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    }];
    let span = |end: i64| Repair::Span {
        incident_id: id,
        started_at: Some(ts(2 * SECOND)),
        recovered_at: Some(ts(end * SECOND)),
    };

    let late = repairs(&record.outages, &live, &window(20), Cause::Late);
    assert_eq!(late, [span(6), Repair::Missing(&record.outages[1])]);
    assert_eq!(repairs(&record.outages, &live, &window(20), Cause::Change), late);
    assert_eq!(repairs(&record.outages, &[], &window(20), Cause::Upgrade), []);

    let lagging = whole(history(&["..xxxx....xx"], &[]), 12).outages;
    assert_eq!(repairs(&lagging, &live, &window(12), Cause::Late), [span(6)]);
}

#[test]
fn open_incident_splits_at_a_recovery_that_the_live_verdict_missed() {
    let (id, started_at, last_down_at) = (IncidentId::from_u128(7), 2 * SECOND, Some(17 * SECOND));
    let open = KnownIncident {
        id,
        started_at: ts(started_at),
        ended_at: None,
        last_down_at: last_down_at.map(ts),
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    };
    let span =
        Repair::Span { incident_id: id, started_at: Some(ts(started_at)), recovered_at: None };
    let outages = whole(history(&["..xxx....xxx....xxxx"], &[]), 20).outages;
    let split = Repair::Split {
        recovered_at: ts(5 * SECOND),
        end: outages[0].end.unwrap(),
        next: &outages[2],
    };
    let repaired = repairs(&outages, std::slice::from_ref(&open), &window(20), Cause::Late);
    assert_eq!(repaired, [span.clone(), split, Repair::Missing(&outages[1])]);

    let unchanged = [span];
    let flapping = KnownIncident { flaps: true, ..open };
    assert_eq!(repairs(&outages, &[flapping], &window(20), Cause::Late), unchanged);

    // The incident isn't split if the recovery is too short or one region keeps failing.
    let (twice, always) = ("..xxx......xxxxxxxxx", "..xxxxxxxxxxxxxxxxxx");
    for regions in [&["..xxx..xxxxxxxxxxxxx"][..], &[twice, twice, always]] {
        let outages = whole(history(regions, &[]), 20).outages;
        assert_eq!(outages.len(), 2);
        let repaired = repairs(&outages, std::slice::from_ref(&open), &window(20), Cause::Late);
        assert_eq!(repaired, unchanged, "{regions:?}");
    }
}

#[test]
fn incident_belongs_to_the_outage_in_which_people_were_notified() {
    let id = IncidentId::from_u128(7);
    let waited = KnownIncident {
        id,
        started_at: ts(2 * SECOND),
        ended_at: Some(ts(18 * SECOND)),
        last_down_at: Some(ts(3 * SECOND)),
        notified_at: Some(ts(12 * SECOND)),
        flaps: false,
        is_rate: false,
        is_local: false,
    };
    let outages = whole(history(&["..xxxx....xxx......."], &[]), 20).outages;
    let (started_at, recovered_at) = (Some(10 * SECOND), Some(13 * SECOND));
    assert_eq!(
        repairs(&outages, &[waited], &window(20), Cause::Late),
        [
            Repair::Span {
                incident_id: id,
                started_at: started_at.map(ts),
                recovered_at: recovered_at.map(ts)
            },
            Repair::Missing(&outages[0])
        ]
    );
}

#[test]
fn overlap_of_scattered_failures_is_no_news() {
    let outages = whole(history(&["..xx......xxx......."], &[]), 20).outages;
    assert_eq!(outages.iter().map(|outage| outage.is_news()).collect::<Vec<_>>(), [false, true]);
}

#[test]
fn outage_that_stayed_below_its_quorum_gets_an_incident_unless_it_is_brief() {
    let (id, started_at, ended_at) = (IncidentId::from_u128(7), 2 * SECOND, Some(8 * SECOND));
    let local = [KnownIncident {
        id,
        started_at: ts(started_at),
        ended_at: ended_at.map(ts),
        last_down_at: None,
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    }];
    let mut history = history(&["..xxxxx...", "....xxxx..", ".........."], &[]);
    let outages = whole(history.clone(), 10).outages;
    let repaired = repairs(&outages, &local, &window(10), Cause::Change);
    assert_eq!(repaired, [Repair::Missing(&outages[0])]);

    let until_delivery = [KnownIncident { ended_at: Some(ts(60 * SECOND)), ..local[0].clone() }];
    let cut =
        Repair::Span { incident_id: id, started_at: None, recovered_at: Some(ts(8 * SECOND)) };
    let failures = whole(history.clone(), 10).failures;
    let ends = earlier_ends((&failures, &outages), &until_delivery, &window(10), Cause::Late);
    assert_eq!(ends, [cut]);

    for arrival in history.arrivals.iter_mut().filter(|one| one.region_id == RegionId::from_u128(1))
    {
        let SlotReport::Check(check) = &mut arrival.step else { panic!("a check") };
        check.started_at += ms(1_500);
    }
    let outages = whole(history, 10).outages;
    assert_eq!((outages[0].started_at, outages[0].ended_at), (ts(5_500), Some(ts(7_000))));
    assert_eq!(repairs(&outages, &local, &window(10), Cause::Change), []);
}

#[test]
fn local_incident_ends_when_its_failing_regions_are_up() {
    let end = |regions: &[&str], is_local| {
        let Record { failures, outages, .. } = whole(history(regions, &[]), 20);
        let live = KnownIncident {
            id: IncidentId::from_u128(7),
            started_at: ts(2 * SECOND),
            ended_at: Some(ts(18 * SECOND)),
            last_down_at: None,
            notified_at: None,
            flaps: false,
            is_rate: false,
            is_local,
        };
        match earlier_ends((&failures, &outages), &[live], &window(20), Cause::Change)[..] {
            [Repair::Span { recovered_at, .. }] => recovered_at.map(|at| at.as_millis() / SECOND),
            _ => None,
        }
    };

    let (once, well) = ("..xxxx..............", "....................");
    assert_eq!(end(&[once, "..              ...."], true), Some(6), "the other one was offline");
    assert_eq!(end(&["..xxxx...xxx........", well], true), Some(12));
    assert_eq!(end(&["..xxxx...xxxxxxxxxxx", well], true), None);
    assert_eq!(end(&["..xxxx              ", well], true), None, "no data is no recovery");
    assert_eq!(end(&[once, well], false), None, "it is about something else");
}

#[test]
fn checks_of_an_agent_that_missed_an_edit_count_for_the_same_target() {
    let unaware = |edits: &[(i64, Value)]| {
        let mut history = history(&["..xxx.........xxx..."], edits);
        history.arrivals.iter_mut().for_each(|arrival| arrival.revision = 1);
        letters(&whole(history, 20).changes, 20)
    };
    assert_eq!(unaware(&[(7, json!({ "name": "store" }))]), "..xxx.........xxx...");
    assert_eq!(
        unaware(&[(7, json!({ "enabled": false })), (10, json!({}))]),
        "..xxx..   ....xxx..."
    );
    assert_eq!(
        unaware(&[(7, json!({ "target": "https://example.org/" }))]),
        "..xxx..?????????????"
    );
}

#[test]
fn region_that_went_offline_in_an_earlier_outage_prolongs_no_later_one() {
    let regions = ["..xxx...........xxx...", "..xxx...........xxxx..", "..xxx                 "];
    let outages = whole(history(&regions, &[]), 22).outages;
    assert_eq!(outages[1].ended_at, Some(ts(19 * SECOND)));
}

#[test]
fn outage_at_the_end_of_a_window_takes_no_later_incident() {
    let outages = whole(history(&["..xxxx"], &[]), 6).outages;
    let (id, started_at, last_down_at) = (IncidentId::from_u128(7), 30 * SECOND, Some(31 * SECOND));
    let later = KnownIncident {
        id,
        started_at: ts(started_at),
        ended_at: None,
        last_down_at: last_down_at.map(ts),
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    };
    assert_eq!(repairs(&outages, &[later], &window(6), Cause::Change), []);
}

#[test]
fn outage_beside_an_offline_region_ends_with_its_down_time() {
    let regions = ["..xxxxxxxxxxxxxx....", "..xxxxxxxxxxxxxxx...", "..xx                "];
    assert_eq!(whole(history(&regions, &[]), 20).outages[0].ended_at, Some(ts(16 * SECOND)));
}

#[test]
fn edit_during_a_recovery_keeps_the_end_of_a_warning() {
    let policy = json!({ "policy": { "recover_after": 3, "stale_after": "10s" } });
    assert_eq!(verdicts(&["..ssss......"], &[(1, policy.clone()), (8, policy)]), "..ssss......");
}

#[test]
fn time_whose_results_are_deleted_is_not_computed() {
    let mark =
        Mark { cause: Cause::Upgrade, from: ts(0), until: ts(900 * SECOND), marked_at: ts(0) };
    let revisions = [revision(1, 0, &json!({}))];
    let start = |kept| {
        mark.window(&revisions, ts(kept * SECOND), mark.until, mark.until).map(|it| it.range.start)
    };
    assert_eq!([start(0), start(100), start(900)], [Some(ts(0)), Some(ts(115 * SECOND)), None]);
}

fn region_text() -> impl Strategy<Value = String> {
    let run = (prop::sample::select(vec!['.', '.', 'x', 'x', 's', ' ']), 2usize..14);
    prop::collection::vec(run, 60).prop_map(|runs| {
        let letters =
            runs.into_iter().flat_map(|(letter, count)| std::iter::repeat_n(letter, count));
        "..".chars().chain(letters).take(120).collect()
    })
}

proptest! {
    /// Each batch invalidates its own time range, and the stored history is corrected
    /// incrementally.
    #[test]
    fn any_order_of_arrival_gives_the_same_record(
        regions in prop::collection::vec(region_text(), 1..4),
        order in Just((0..36).collect::<Vec<i64>>()).prop_shuffle(),
    ) {
        let all = history(&regions.iter().map(String::as_str).collect::<Vec<_>>(), &[]);
        let now = 120 * SECOND;
        let mut arrived = History { arrivals: Vec::new(), ..all.clone() };
        arrived.abilities.iter_mut().for_each(|ability| ability.able_at = Some(ts(0)));
        let mut stored: Vec<VerdictChange> = vec![(ts(0), Some(Unknown))];
        for batch in order {
            let (region_id, from) = (RegionId::from_u128(batch as u128 % 3), batch / 3 * 10);
            let of_batch = |one: &&Arrival| one.region_id == region_id && (from..from + 10).contains(&one.step.slot());
            arrived.arrivals.extend(all.arrivals.iter().filter(of_batch).cloned());
            let mark = Mark {
                cause: Cause::Late,
                from: ts(from * SECOND),
                until: ts(now),
                marked_at: ts(now),
            };
            let mut window = mark.window(&all.revisions, ts(0), ts(now), ts(now)).unwrap();
            let read = |window: &Window| {
                let mut read = arrived.clone();
                read.arrivals.retain(|one| window.read.contains(&ts(one.step.slot() * SECOND)));
                read
            };
            if hyperverge_control_core::record::may_have_rate(&read(&window), &stored, mark.cause) {
                window = window.widened(&all.revisions, ts(0), ts(now));
            }
            let computed = record(read(&window), &stored, &window);
            if let Some(changes) = rewrite(&stored, &computed.changes, &window.range).changes {
                stored.retain(|(at, _)| *at < window.range.start);
                stored.extend(changes);
            }
        }
        let expected = whole(all, 120).changes;
        prop_assert_eq!(letters(&stored, 120), letters(&expected, 120));
        let spent = Timeline::of(&stored).spent(ts(0)..ts(now));
        let TimeSpent { up, degraded, down, unknown, .. } = spent;
        prop_assert_eq!(up + degraded + down + unknown, ms(now));
    }
}
