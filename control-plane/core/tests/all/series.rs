//! Tests that packing a day preserves its checks, apart from rounding durations.

use crate::units::{ms, ts, ts_us, us};
use hyperverge_control_core::history::BatchWatermark;
use hyperverge_control_core::ids::{ConfirmationId, MonitorId};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::series::{
    Chart, DaySegment, DaySummary, DurationBucket, PointState, StoredCheck, UTC_DAY_LENGTH,
    build_state_spans, unpack_timings,
};
use hyperverge_control_core::time::{Micros, TimeDelta};
use hyperverge_protocol::wire;
use proptest::prelude::*;
use prost::Message;
use uuid::Uuid;

const OK: i64 = 1;
const FAIL: i64 = 3;
const DAY: i64 = 20_000;

fn stored_check(due_us: i64, outcome: i64, duration_us: i64) -> StoredCheck {
    StoredCheck {
        agent_id: "a".repeat(64),
        received_at: ts(due_us / 1_000 + 1_234),
        complete_through: BatchWatermark::Reported(ts(due_us / 1_000 + 900)),
        row: NewResult {
            revision: 1,
            slot: due_us / 30_000_000,
            due: ts_us(due_us),
            started: ts_us(due_us + 2_000),
            ended: ts_us(due_us + 2_000 + duration_us),
            outcome,
            reason: (outcome != OK).then(|| "status".to_owned()),
            message: (outcome != OK).then(|| "answered 500".to_owned()),
            processing: Some(us(duration_us)),
            address: Some("192.0.2.7:443".to_owned()),
            status: Some(200),
            sample: (outcome != OK).then(|| due_us.to_le_bytes().to_vec()),
            body_bytes: 1_234,
            ..NewResult::default()
        },
    }
}

fn slot_due_us(number: i64) -> i64 {
    DAY * UTC_DAY_LENGTH.as_micros() + number * 30_000_000
}

fn any_check() -> impl Strategy<Value = StoredCheck> {
    let phases = proptest::array::uniform5(proptest::option::of(0i64..30_000_000));
    let times = (0i64..2_880, 0i64..5_000, 0i64..60_000_000, 0i64..3_600_000);
    let extras = (0i64..3, 1i64..=5, proptest::option::of(0i64..100_000), any::<bool>());
    (times, phases, extras).prop_map(
        |((number, start_delay, duration, arrival_delay), phases, extras)| {
            let (confirmation_index, outcome, lag, has_details) = extras;
            let mut check =
                stored_check(slot_due_us(number) + confirmation_index * 7, outcome, duration);
            let row = &mut check.row;
            row.confirmation_index = confirmation_index;
            row.confirmation_id = if confirmation_index > 0 {
                ConfirmationId::from_u128(5)
            } else {
                ConfirmationId::nil()
            };
            row.started = row.due + us(start_delay * 1_000);
            row.ended = row.started + us(duration);
            [row.resolve, row.connect, row.tls, row.processing, row.transfer] =
                phases.map(|phase| phase.map(us));
            row.details = has_details.then(|| vec![7; 300]);
            row.certificate_expires_s = has_details.then_some(2_000_000_000);
            check.received_at = row.due.to_millis() + ms(arrival_delay);
            check.complete_through = lag.map_or(BatchWatermark::Absent, |ms| {
                BatchWatermark::Reported(check.received_at - TimeDelta::from_millis(ms))
            });
            check
        },
    )
}

fn expand_all(day: &DaySegment) -> Vec<StoredCheck> {
    day.checks().iter().map(|check| day.expand_check(check, MonitorId::nil())).collect()
}

fn is_within_rounding(packed: Option<i64>, exact: Option<i64>) -> bool {
    match (packed, exact) {
        (Some(packed), Some(exact)) => (packed - exact).abs() as f64 <= 1.0 + exact as f64 * 0.0101,
        (packed, exact) => packed == exact,
    }
}

proptest! {
    #[test]
    fn checks_round_trip_within_rounding_error(mut checks in proptest::collection::vec(any_check(), 1..80)) {
        checks.sort_by_key(StoredCheck::sort_key);
        checks.dedup_by_key(|check| check.sort_key());
        let mut day = DaySegment::default();
        day.add(checks.clone());
        let packed = day.pack();
        let unpacked = DaySegment::unpack(&packed).expect("readable");
        prop_assert_eq!(unpacked.pack(), packed, "packing again changes nothing");
        let restored = expand_all(&unpacked);
        prop_assert_eq!(restored.len(), checks.len());
        for (actual, check) in restored.into_iter().zip(checks) {
            prop_assert!((ms(0)..ms(100)).contains(&(check.received_at - actual.received_at)));
            match (actual.complete_through, check.complete_through) {
                (BatchWatermark::Reported(actual), BatchWatermark::Reported(expected)) => {
                    prop_assert!(
                        (ms(0)..ms(1_200)).contains(&(expected - actual)),
                        "{actual} {expected}"
                    );
                }
                (actual, expected) => prop_assert_eq!(actual, expected),
            }
            let (actual, check) = (actual.row, check.row);
            prop_assert_eq!(actual.started, check.started);
            let duration = |row: &NewResult| Some(row.ended - row.started);
            prop_assert!(is_within_rounding(
                duration(&actual).map(Micros::as_micros),
                duration(&check).map(Micros::as_micros)
            ));
            let phases = |row: &NewResult| {
                [row.resolve, row.connect, row.tls, row.processing, row.transfer]
            };
            for (rounded, exact) in phases(&actual).into_iter().zip(phases(&check)) {
                prop_assert!(
                    is_within_rounding(rounded.map(Micros::as_micros), exact.map(Micros::as_micros)),
                    "{rounded:?} {exact:?}"
                );
            }
            let exact_fields = NewResult {
                ended: check.ended, resolve: check.resolve, connect: check.connect,
                tls: check.tls, processing: check.processing,
                transfer: check.transfer, sample: check.sample.clone(), ..actual
            };
            prop_assert_eq!(exact_fields, check);
        }
    }

    #[test]
    fn stored_checks_are_independent_of_batch_boundaries(
        checks in proptest::collection::vec(any_check(), 1..60), split: proptest::sample::Index,
    ) {
        let mut single_batch = DaySegment::default();
        single_batch.add(checks.clone());
        let (first, rest) = checks.split_at(split.index(checks.len()));
        let mut two_batches = DaySegment::default();
        two_batches.add(first.to_vec());
        two_batches.add(rest.to_vec());
        let keys = |day: &DaySegment| expand_all(day).iter().map(StoredCheck::sort_key).collect::<Vec<_>>();
        prop_assert_eq!(keys(&single_batch), keys(&two_batches));
    }
}

#[test]
fn duplicate_check_keeps_first_copy() {
    let mut day = DaySegment::default();
    day.add([stored_check(slot_due_us(1), OK, 500)]);
    day.add([stored_check(slot_due_us(1), FAIL, 900), stored_check(slot_due_us(2), OK, 500)]);
    let checks = expand_all(&day);
    assert_eq!(checks.iter().map(|check| check.row.outcome).collect::<Vec<_>>(), [OK, OK]);
}

#[test]
fn repeated_failures_keep_only_first_and_last_response_body() {
    let mut day = DaySegment::default();
    day.add(
        (0..9).map(|number| {
            stored_check(slot_due_us(number), if number < 2 { OK } else { FAIL }, 500)
        }),
    );
    let day = DaySegment::unpack(&day.pack()).expect("readable");
    let samples: Vec<_> = expand_all(&day).iter().map(|check| check.row.sample.is_some()).collect();
    assert_eq!(samples, [false, false, true, false, false, false, false, false, true]);
}

#[test]
fn day_long_outage_compresses_by_dropping_repeated_headers() {
    let failure = |number: i64| {
        let value = Uuid::from_u128((number as u128 + 1).wrapping_mul(u128::MAX / 1_000_003));
        let header = wire::AnswerHeader { name: "x-request-id".into(), value: value.to_string() };
        let details =
            wire::Details { http_version: "2".into(), headers: vec![header], ..Default::default() };
        let mut check = stored_check(slot_due_us(number), FAIL, 500);
        (check.row.sample, check.row.details) = (None, Some(details.encode_to_vec()));
        check
    };

    let mut day = DaySegment::default();
    day.add((0..2_880).map(failure));
    let packed = day.pack();
    assert!(packed.len() < 2 * 2_880, "{} bytes", packed.len());

    let checks = expand_all(&DaySegment::unpack(&packed).expect("readable"));
    let details = |number: usize| {
        wire::Details::decode(checks[number].row.details.as_deref().unwrap()).unwrap()
    };
    assert_eq!([0, 1, 2_878, 2_879].map(|number| details(number).headers.len()), [1, 0, 0, 1]);
    assert_eq!(details(1).http_version, "2");
}

#[test]
fn checks_after_failure_keep_exact_arrival_time() {
    let mut day = DaySegment::default();
    day.add(
        (0..40).map(|number| {
            stored_check(slot_due_us(number), if number == 3 { FAIL } else { OK }, 500)
        }),
    );
    let checks = expand_all(&DaySegment::unpack(&day.pack()).expect("readable"));
    let arrival_delay =
        |number: i64| checks[number as usize].received_at - ms(slot_due_us(number) / 1_000);
    assert_eq!(
        [arrival_delay(2), arrival_delay(3), arrival_delay(19), arrival_delay(20)],
        [ts(1_200), ts(1_234), ts(1_234), ts(1_200)]
    );
}

#[test]
fn typical_check_packs_into_under_seven_bytes() {
    // Generate log-normally distributed durations, which resemble real measurements.
    let mut state = 1u64;
    let mut random = move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as f64 / (1u64 << 31) as f64
    };
    let mut log_normal = |median_us: f64| {
        let normal = (0..12).map(|_| random()).sum::<f64>() - 6.0;
        (median_us * (0.15 * normal).exp()) as i64
    };

    let checks = (0..2_880).map(|number| {
        let mut check = stored_check(slot_due_us(number), OK, 0);
        let phases = [900.0, 20_000.0, 41_000.0, 26_000.0, 300.0].map(&mut log_normal);
        let row = &mut check.row;
        row.started = row.due + us(log_normal(1_500.0) / 1_000 * 1_000);
        row.ended = row.started + us(phases.iter().sum::<i64>()) + us(40);
        [row.resolve, row.connect, row.tls, row.processing, row.transfer] =
            phases.map(us).map(Some);
        check.received_at = row.due.to_millis() + ms(log_normal(600.0));
        check
    });

    let mut day = DaySegment::default();
    day.add(checks);
    let segment_bytes = day.pack().len();
    let summary_bytes = DaySummary::from_segment(&day).pack().len();
    let bytes_per_check = (segment_bytes + summary_bytes) as f64 / 2_880.0;
    assert!(
        bytes_per_check < 7.0,
        "{segment_bytes} and {summary_bytes} bytes, {bytes_per_check:.2} for a check"
    );
}

#[test]
fn daily_summary_matches_counts_and_durations_of_its_checks() {
    let mut day = DaySegment::default();
    // Each six-hour period has 720 scheduled checks. Every check in the second period fails.
    day.add((0..1_440).map(|number| {
        stored_check(slot_due_us(number), if number < 720 { OK } else { FAIL }, 50_000)
    }));
    let summary = DaySummary::unpack(&DaySummary::from_segment(&day).pack()).expect("readable");
    assert_eq!(summary, DaySummary::from_segment(&day));
    let counts = summary.quarters.each_ref().map(|quarter| (quarter.ok, quarter.failed));
    assert_eq!(counts, [(720, 0), (0, 720), (0, 0), (0, 0)]);

    let quarter_day = UTC_DAY_LENGTH / 4;
    let mut chart = Chart::new(ts_us(0) + DAY * UTC_DAY_LENGTH, quarter_day, 4);
    for (index, quarter) in summary.quarters.iter().enumerate() {
        chart.add_six_hour_summary(DaySummary::quarter_start(DAY, index), quarter);
    }
    assert_eq!(chart.success_and_total_counts(), (720, 1_440));

    let points = chart.into_points();
    let states = points.iter().map(|point| point.state).collect::<Vec<_>>();
    assert_eq!(states[..3], [PointState::Up, PointState::Down, PointState::Unknown]);
    assert!(
        is_within_rounding(points[0].p95.map(Micros::as_micros), Some(50_000)),
        "{:?}",
        points[0]
    );
    assert!(is_within_rounding(points[0].phases[3].map(Micros::as_micros), Some(50_000)));
    assert_eq!((points[1].p95, points[1].failed), (None, 720));
}

#[test]
fn chart_buckets_checks_by_due_time() {
    let mut chart = Chart::new(ts_us(0), us(60_000_000), 3);
    for (due_us, outcome) in
        [(0, OK), (30_000_000, FAIL), (60_000_000, OK), (200_000_000, OK), (-1, OK)]
    {
        chart.add_check(
            ts_us(due_us),
            outcome,
            DurationBucket::from_micros(Some(us(100))),
            [DurationBucket::NONE; 5],
        );
    }
    let points = chart.into_points();
    let actual: Vec<_> =
        points.iter().map(|point| (point.state, point.checks, point.failed)).collect();
    let expected = [(PointState::Down, 2, 1), (PointState::Up, 1, 0), (PointState::Unknown, 0, 0)];
    assert_eq!(actual, expected);
}

#[test]
fn consecutive_equal_states_merge_into_one_span() {
    let outcomes = [(0, OK), (1, OK), (2, FAIL), (3, FAIL), (4, OK), (14, OK)];
    let checks =
        outcomes.map(|(number, outcome)| stored_check(slot_due_us(number), outcome, 500)).into();
    let due_at = |number: i64| slot_due_us(number) / 1_000;
    let spans = build_state_spans(checks, ms(90_000), ts(due_at(0)), ts(due_at(15)));
    let actual: Vec<_> = spans
        .iter()
        .map(|span| {
            (
                span.state.as_str(),
                (span.from - ts(due_at(0))).as_secs(),
                (span.to - ts(due_at(0))).as_secs(),
            )
        })
        .collect();
    let expected = [
        ("up", 0, 60),
        ("down", 60, 120),
        ("up", 120, 210),
        ("unknown", 210, 420),
        ("up", 420, 450),
    ];
    assert_eq!(actual, expected);
}

proptest! {
    #[test]
    fn decoding_only_timings_matches_full_decoding(checks in proptest::collection::vec(any_check(), 0..60)) {
        let mut day = DaySegment::default();
        day.add(checks);
        let range = ts(slot_due_us(500) / 1_000)..ts(slot_due_us(2_500) / 1_000);
        let timings = unpack_timings(&day.pack(), &range).unwrap();
        let actual = timings.iter().map(|timing| (timing.due_at, DurationBucket::from_micros(timing.duration)));
        let scheduled = day.checks().iter().filter(|check| check.confirmation_index == 0 && day.outcome(check) <= FAIL);
        let expected = scheduled.map(|check| {
            (check.due_at.to_millis(), if day.outcome(check) == FAIL { DurationBucket::NONE } else { check.duration() })
        });
        prop_assert!(actual.eq(expected.filter(|(at, _)| range.contains(at))));
    }
}

#[test]
fn slowdown_ratio_detects_single_slow_region() {
    let durations =
        |ms: [i64; 5]| ms.map(|ms| (ms > 0).then_some(Micros::from_millis(ms))).to_vec();
    let regions =
        [durations([300, 300, 300, 300, 0]), durations([45, 45, 195, 195, 0]), durations([0; 5])];
    let ratios = hyperverge_control_core::series::max_slowdown_ratios(&regions);
    assert_eq!(ratios, [Some(1.0), Some(1.0), Some(4.0), Some(4.0), None]);
}
