//! Tests that packing a day preserves its checks, apart from rounding durations.

use crate::units::{ms, ts, ts_us, us};
use hyperverge_control_core::history::Through;
use hyperverge_control_core::ids::{ConfirmationId, MonitorId};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::series::{
    Chart, DAY_US, Day, PointState, Step, StoredCheck, Summary, lane, packed_timings,
};
use hyperverge_control_core::time::{Micros, TimeDelta};
use hyperverge_protocol::wire;
use proptest::prelude::*;
use prost::Message;
use uuid::Uuid;

const OK: i64 = 1;
const FAIL: i64 = 3;
const DAY: i64 = 20_000;

fn check(due_us: i64, outcome: i64, took_us: i64) -> StoredCheck {
    StoredCheck {
        agent_id: "a".repeat(64),
        received_at: ts(due_us / 1_000 + 1_234),
        through: Through::Said(ts(due_us / 1_000 + 900)),
        row: NewResult {
            revision: 1,
            slot: due_us / 30_000_000,
            due_us: ts_us(due_us),
            started_us: ts_us(due_us + 2_000),
            ended_us: ts_us(due_us + 2_000 + took_us),
            outcome,
            reason: (outcome != OK).then(|| "status".to_owned()),
            message: (outcome != OK).then(|| "answered 500".to_owned()),
            processing_us: Some(us(took_us)),
            address: Some("192.0.2.7:443".to_owned()),
            status: Some(200),
            sample: (outcome != OK).then(|| due_us.to_le_bytes().to_vec()),
            body_bytes: 1_234,
            ..NewResult::default()
        },
    }
}

fn slot(number: i64) -> i64 {
    DAY * DAY_US.as_micros() + number * 30_000_000
}

fn any_check() -> impl Strategy<Value = StoredCheck> {
    let phases = proptest::array::uniform5(proptest::option::of(0i64..30_000_000));
    let times = (0i64..2_880, 0i64..5_000, 0i64..60_000_000, 0i64..3_600_000);
    let rare = (0i64..3, 1i64..=5, proptest::option::of(0i64..100_000), any::<bool>());
    (times, phases, rare).prop_map(|((number, late, took, arrived), phases, rare)| {
        let (burst_index, outcome, behind, is_long) = rare;
        let mut one = check(slot(number) + burst_index * 7, outcome, took);
        let row = &mut one.row;
        row.burst_index = burst_index;
        row.burst_id =
            if burst_index > 0 { ConfirmationId::from_u128(5) } else { ConfirmationId::nil() };
        row.started_us = row.due_us + us(late * 1_000);
        row.ended_us = row.started_us + us(took);
        [row.resolve_us, row.connect_us, row.tls_us, row.processing_us, row.transfer_us] =
            phases.map(|phase| phase.map(us));
        row.details = is_long.then(|| vec![7; 300]);
        row.certificate_expires_s = is_long.then_some(2_000_000_000);
        one.received_at = row.due_us.to_millis() + ms(arrived);
        one.through = behind.map_or(Through::Unsaid, |ms| {
            Through::Said(one.received_at - TimeDelta::from_millis(ms))
        });
        one
    })
}

fn stored(day: &Day) -> Vec<StoredCheck> {
    day.checks().iter().map(|one| day.stored(one, MonitorId::nil())).collect()
}

fn near(packed: Option<i64>, exact: Option<i64>) -> bool {
    match (packed, exact) {
        (Some(packed), Some(exact)) => (packed - exact).abs() as f64 <= 1.0 + exact as f64 * 0.0101,
        (packed, exact) => packed == exact,
    }
}

proptest! {
    #[test]
    fn checks_come_back(mut checks in proptest::collection::vec(any_check(), 1..80)) {
        checks.sort_by_key(StoredCheck::key);
        checks.dedup_by_key(|check| check.key());
        let mut day = Day::default();
        day.add(checks.clone());
        let packed = day.pack();
        let back = Day::unpack(&packed).expect("readable");
        prop_assert_eq!(back.pack(), packed, "packing again changes nothing");
        let found = stored(&back);
        prop_assert_eq!(found.len(), checks.len());
        for (found, check) in found.into_iter().zip(checks) {
            prop_assert!((ms(0)..ms(100)).contains(&(check.received_at - found.received_at)));
            match (found.through, check.through) {
                (Through::Said(found), Through::Said(notified)) => {
                    prop_assert!(
                        (ms(0)..ms(1_200)).contains(&(notified - found)),
                        "{found} {notified}"
                    );
                }
                (found, notified) => prop_assert_eq!(found, notified),
            }
            let (found, check) = (found.row, check.row);
            prop_assert_eq!(found.started_us, check.started_us);
            let took = |row: &NewResult| Some(row.ended_us - row.started_us);
            prop_assert!(near(
                took(&found).map(Micros::as_micros),
                took(&check).map(Micros::as_micros)
            ));
            let phases = |row: &NewResult| {
                [row.resolve_us, row.connect_us, row.tls_us, row.processing_us, row.transfer_us]
            };
            for (found, exact) in phases(&found).into_iter().zip(phases(&check)) {
                prop_assert!(
                    near(found.map(Micros::as_micros), exact.map(Micros::as_micros)),
                    "{found:?} {exact:?}"
                );
            }
            let rest = NewResult {
                ended_us: check.ended_us, resolve_us: check.resolve_us, connect_us: check.connect_us,
                tls_us: check.tls_us, processing_us: check.processing_us,
                transfer_us: check.transfer_us, sample: check.sample.clone(), ..found
            };
            prop_assert_eq!(rest, check);
        }
    }

    #[test]
    fn a_day_is_the_same_however_its_checks_arrive(
        checks in proptest::collection::vec(any_check(), 1..60), place: proptest::sample::Index,
    ) {
        let mut whole = Day::default();
        whole.add(checks.clone());
        let (first, rest) = checks.split_at(place.index(checks.len()));
        let mut parts = Day::default();
        parts.add(first.to_vec());
        parts.add(rest.to_vec());
        let keys = |day: &Day| stored(day).iter().map(StoredCheck::key).collect::<Vec<_>>();
        prop_assert_eq!(keys(&whole), keys(&parts));
    }
}

#[test]
fn the_first_of_two_copies_stays() {
    let mut day = Day::default();
    day.add([check(slot(1), OK, 500)]);
    day.add([check(slot(1), FAIL, 900), check(slot(2), OK, 500)]);
    let found = stored(&day);
    assert_eq!(found.iter().map(|one| one.row.outcome).collect::<Vec<_>>(), [OK, OK]);
}

#[test]
fn failures_that_say_the_same_keep_the_first_and_last_sample() {
    let mut day = Day::default();
    day.add((0..9).map(|number| check(slot(number), if number < 2 { OK } else { FAIL }, 500)));
    let day = Day::unpack(&day.pack()).expect("readable");
    let samples: Vec<_> = stored(&day).iter().map(|one| one.row.sample.is_some()).collect();
    assert_eq!(samples, [false, false, true, false, false, false, false, false, true]);
}

#[test]
fn outage_keeps_the_first_and_last_headers_and_takes_a_few_bytes_a_check() {
    let failure = |number: i64| {
        let value = Uuid::from_u128((number as u128 + 1).wrapping_mul(u128::MAX / 1_000_003));
        let header = wire::AnswerHeader { name: "x-request-id".into(), value: value.to_string() };
        let details =
            wire::Details { http_version: "2".into(), headers: vec![header], ..Default::default() };
        let mut one = check(slot(number), FAIL, 500);
        (one.row.sample, one.row.details) = (None, Some(details.encode_to_vec()));
        one
    };

    let mut day = Day::default();
    day.add((0..2_880).map(failure));
    let packed = day.pack();
    assert!(packed.len() < 2 * 2_880, "{} bytes", packed.len());

    let found = stored(&Day::unpack(&packed).expect("readable"));
    let details = |number: usize| {
        wire::Details::decode(found[number].row.details.as_deref().unwrap()).unwrap()
    };
    assert_eq!([0, 1, 2_878, 2_879].map(|number| details(number).headers.len()), [1, 0, 0, 1]);
    assert_eq!(details(1).http_version, "2");
}

#[test]
fn what_may_end_an_incident_arrives_to_the_millisecond() {
    let mut day = Day::default();
    day.add((0..40).map(|number| check(slot(number), if number == 3 { FAIL } else { OK }, 500)));
    let found = stored(&Day::unpack(&day.pack()).expect("readable"));
    let arrived = |number: i64| found[number as usize].received_at - ms(slot(number) / 1_000);
    assert_eq!(
        [arrived(2), arrived(3), arrived(19), arrived(20)],
        [ts(1_200), ts(1_234), ts(1_234), ts(1_200)]
    );
}

#[test]
fn a_check_takes_a_few_bytes() {
    // Generate log-normally distributed durations, which resemble real measurements.
    let mut state = 1u64;
    let mut random = move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as f64 / (1u64 << 31) as f64
    };
    let mut around = |us: f64| {
        let normal = (0..12).map(|_| random()).sum::<f64>() - 6.0;
        (us * (0.15 * normal).exp()) as i64
    };

    let checks = (0..2_880).map(|number| {
        let mut one = check(slot(number), OK, 0);
        let phases = [900.0, 20_000.0, 41_000.0, 26_000.0, 300.0].map(&mut around);
        let row = &mut one.row;
        row.started_us = row.due_us + us(around(1_500.0) / 1_000 * 1_000);
        row.ended_us = row.started_us + us(phases.iter().sum::<i64>()) + us(40);
        [row.resolve_us, row.connect_us, row.tls_us, row.processing_us, row.transfer_us] =
            phases.map(us).map(Some);
        one.received_at = row.due_us.to_millis() + ms(around(600.0));
        one
    });

    let mut day = Day::default();
    day.add(checks);
    let (segment, summary) = (day.pack().len(), Summary::of(&day).pack().len());
    let each = (segment + summary) as f64 / 2_880.0;
    assert!(each < 7.0, "{segment} and {summary} bytes, {each:.2} for a check");
}

#[test]
fn a_summary_has_the_numbers_of_its_day() {
    let mut day = Day::default();
    // Each six-hour period has 720 slots. Every check in the second period fails.
    day.add(
        (0..1_440).map(|number| check(slot(number), if number < 720 { OK } else { FAIL }, 50_000)),
    );
    let summary = Summary::unpack(&Summary::of(&day).pack()).expect("readable");
    assert_eq!(summary, Summary::of(&day));
    let counts = summary.quarters.each_ref().map(|quarter| (quarter.ok, quarter.failed));
    assert_eq!(counts, [(720, 0), (0, 720), (0, 0), (0, 0)]);

    let quarter_us = DAY_US / 4;
    let mut chart = Chart::new(ts_us(0) + DAY * DAY_US, quarter_us, 4);
    for (place, quarter) in summary.quarters.iter().enumerate() {
        chart.add_quarter(Summary::begins_us(DAY, place), quarter);
    }
    assert_eq!(chart.successes(), (720, 1_440));

    let points = chart.points();
    let states = points.iter().map(|point| point.state).collect::<Vec<_>>();
    assert_eq!(states[..3], [PointState::Up, PointState::Down, PointState::Unknown]);
    assert!(near(points[0].p95.map(Micros::as_micros), Some(50_000)), "{:?}", points[0]);
    assert!(near(points[0].phases[3].map(Micros::as_micros), Some(50_000)));
    assert_eq!((points[1].p95, points[1].failed), (None, 720));
}

#[test]
fn a_chart_counts_each_check_where_it_was_due() {
    let mut chart = Chart::new(ts_us(0), us(60_000_000), 3);
    for (due_us, outcome) in
        [(0, OK), (30_000_000, FAIL), (60_000_000, OK), (200_000_000, OK), (-1, OK)]
    {
        chart.add_check(ts_us(due_us), outcome, Step::of(Some(us(100))), [Step::NONE; 5]);
    }
    let points = chart.points();
    let seen: Vec<_> =
        points.iter().map(|point| (point.state, point.checks, point.failed)).collect();
    let wanted = [(PointState::Down, 2, 1), (PointState::Up, 1, 0), (PointState::Unknown, 0, 0)];
    assert_eq!(seen, wanted);
}

#[test]
fn a_lane_joins_checks_that_say_the_same() {
    let outcomes = [(0, OK), (1, OK), (2, FAIL), (3, FAIL), (4, OK), (14, OK)];
    let checks = outcomes.map(|(number, outcome)| check(slot(number), outcome, 500)).into();
    let at = |number: i64| slot(number) / 1_000;
    let spans = lane(checks, ms(90_000), (ts(at(0)), ts(at(15))));
    let seen: Vec<_> = spans
        .iter()
        .map(|span| {
            (
                span.state.as_str(),
                (span.from - ts(at(0))).as_secs(),
                (span.to - ts(at(0))).as_secs(),
            )
        })
        .collect();
    let wanted = [
        ("up", 0, 60),
        ("down", 60, 120),
        ("up", 120, 210),
        ("unknown", 210, 420),
        ("up", 420, 450),
    ];
    assert_eq!(seen, wanted);
}

proptest! {
    #[test]
    fn timings_equal_those_of_the_whole_day(checks in proptest::collection::vec(any_check(), 0..60)) {
        let mut day = Day::default();
        day.add(checks);
        let range = ts(slot(500) / 1_000)..ts(slot(2_500) / 1_000);
        let found = packed_timings(&day.pack(), &range).unwrap();
        let found = found.iter().map(|it| (it.due_at, Step::of(it.duration_us)));
        let judged = day.checks().iter().filter(|it| it.burst_index == 0 && day.outcome(it) <= FAIL);
        let wanted = judged.map(|it| {
            (it.due_us.to_millis(), if day.outcome(it) == FAIL { Step::NONE } else { it.duration() })
        });
        prop_assert!(found.eq(wanted.filter(|(at, _)| range.contains(at))));
    }
}

#[test]
fn greatest_change_shows_a_quick_region_that_is_slow_for_half_the_time() {
    let steps = |ms: [i64; 5]| ms.map(|ms| (ms > 0).then_some(Micros::from_millis(ms))).to_vec();
    let regions = [steps([300, 300, 300, 300, 0]), steps([45, 45, 195, 195, 0]), steps([0; 5])];
    let changes = hyperverge_control_core::series::greatest_change(&regions);
    assert_eq!(changes, [Some(1.0), Some(1.0), Some(4.0), Some(4.0), None]);
}
