//! Tests for the spool's sequence numbers, upload queues and behaviour when full.

use super::*;
use crate::limits::MAX_LIVE_BATCHES;
use crate::missed::MissedReason;
use hyperverge_protocol::wire::{Outcome, ResultRow};
use proptest::prelude::*;
use std::collections::BTreeSet;

const LIMITS: SpoolLimits = SpoolLimits { max_bytes: 10_000, max_age_ms: 1_000 };

/// Returns the current segment ID, rotating every eight batches.
fn current_segment(spool: &Spool) -> u64 {
    (spool.next_number(Lane::Live) + spool.next_number(Lane::Backlog)) / 8
}

fn append_batch(spool: &mut Spool, lane: Lane, bytes: u64, sealed_at_ms: i64) -> u64 {
    let number = spool.next_number(lane);
    let batch = SealedBatch {
        lane,
        number,
        segment: current_segment(spool),
        offset: 0,
        bytes,
        rows: 1,
        sealed_at_ms,
        max_due_ms: sealed_at_ms,
        complete_through_ms: Some(sealed_at_ms),
    };
    spool.insert_batch(batch, false);
    spool.handle_complete_through(batch.complete_through_ms, sealed_at_ms);
    number
}

#[test]
fn progress_watermark_only_decreases_after_backward_clock_step() {
    let mut spool = Spool::new(SpoolLimits { max_bytes: 1_000, max_age_ms: 1_000 }, 1, 1);
    for (watermark_ms, sealed_ms, expected) in [
        (Some(5_000), 5_000, 5_000),
        (Some(4_000), 5_100, 5_000),
        (Some(90_000), 90_000, 90_000),
        (None, 6_000, 90_000),
        (Some(5_900), 6_000, 5_900),
    ] {
        spool.handle_complete_through(watermark_ms, sealed_ms);
        assert_eq!(spool.complete_through_ms(), Some(expected));
    }
}

#[test]
fn progress_watermark_does_not_advance_past_unsent_backlog() {
    let mut spool = Spool::new(LIMITS, 1, 1);
    let live_complete_through = |spool: &Spool| spool.complete_through(Lane::Live, 900);
    append_batch(&mut spool, Lane::Live, 1, 100);
    assert_eq!(live_complete_through(&spool), Some(900));

    // Simulate a disconnect that sends two batches to the backlog.
    append_batch(&mut spool, Lane::Backlog, 1, 200);
    append_batch(&mut spool, Lane::Backlog, 1, 300);
    assert_eq!(
        live_complete_through(&spool),
        Some(100),
        "all before them was sealed to be sent before"
    );
    assert_eq!(spool.complete_through(Lane::Backlog, 900), Some(900));
    append_batch(&mut spool, Lane::Live, 1, 400);
    spool.handle_acknowledged(Lane::Backlog, 1).expect("waits");
    assert_eq!(live_complete_through(&spool), Some(200));
    spool.handle_acknowledged(Lane::Backlog, 2).expect("waits");
    assert_eq!(live_complete_through(&spool), Some(900));

    // The start of the backlog is unknown if the process started with a backlog, or the previous
    // batch failed to sync.
    let mut restarted_spool = Spool::new(LIMITS, 1, 1);
    append_batch(&mut restarted_spool, Lane::Backlog, 1, 200);
    assert_eq!(live_complete_through(&restarted_spool), None);
}

#[test]
fn batches_go_to_backlog_when_live_queue_is_full() {
    let mut spool = Spool::new(LIMITS, 1, 1);
    assert_eq!(spool.choose_lane(false, true), Lane::Backlog);
    for position in 1..=MAX_LIVE_BATCHES {
        let expected_lane = if position < MAX_LIVE_BATCHES { Lane::Live } else { Lane::Backlog };
        assert_eq!(spool.choose_lane(true, false), expected_lane, "{position}");
        assert_eq!(spool.choose_lane(true, true), Lane::Live, "{position}");
        append_batch(&mut spool, Lane::Live, 1, 5);
    }
    assert_eq!(spool.choose_lane(true, true), Lane::Backlog);
    spool.handle_acknowledged(Lane::Live, 1).expect("waits");
    assert_eq!(spool.choose_lane(true, true), Lane::Live);
    assert_eq!(spool.choose_lane(true, false), Lane::Backlog);
}

#[test]
fn full_spool_drops_successes_before_failures() {
    let mut spool = Spool::new(LIMITS, 1, 1);
    assert_eq!(spool.admit(100, 5), Admission::All);
    append_batch(&mut spool, Lane::Backlog, 8_700, 5);
    assert_eq!(spool.admit(100, 5), Admission::FailuresOnly);
    assert_eq!(spool.admit(1_301, 5), Admission::Nothing);
    let mut aged_spool = Spool::new(LIMITS, 1, 1);
    append_batch(&mut aged_spool, Lane::Backlog, 1, 5);
    assert_eq!(aged_spool.admit(1, 2_000), Admission::FailuresOnly);
}

#[test]
fn dropped_results_are_recorded_as_missed_checks() {
    let row = |slot, outcome: Outcome| ResultRow {
        slot,
        outcome: outcome.into(),
        ..ResultRow::default()
    };
    let rows = vec![row(1, Outcome::Ok), row(2, Outcome::Fail), row(3, Outcome::Degraded)];
    let mut gaps = vec![];
    let kept_rows = apply_admission(rows.clone(), Admission::FailuresOnly, &mut gaps);
    assert_eq!(kept_rows.iter().map(|r| r.slot).collect::<Vec<_>>(), [2, 3]);
    assert_eq!((gaps[0].first_slot, gaps[0].reason), (1, MissedReason::SpoolFull));

    let mut gaps = vec![];
    assert!(apply_admission(rows, Admission::Nothing, &mut gaps).is_empty());
    assert_eq!(gaps.len(), 3);
    assert_eq!(gaps[1].reason, MissedReason::Overload, "a lost failure is no success");
}

#[test]
fn dropped_confirmation_result_is_not_recorded_as_missed() {
    let row = ResultRow {
        outcome: Outcome::Ok.into(),
        burst_id: vec![7; 16].into(),
        ..ResultRow::default()
    };
    let mut gaps = vec![];
    for (admission, expected_count) in
        [(Admission::All, 1), (Admission::FailuresOnly, 1), (Admission::Nothing, 0)]
    {
        assert_eq!(
            apply_admission(vec![row.clone()], admission, &mut gaps).len(),
            expected_count,
            "{admission:?}"
        );
    }
    assert!(gaps.is_empty());
}

#[test]
fn spool_adapts_to_sequence_number_expected_by_server() {
    let mut spool = Spool::new(LIMITS, 1, 1);
    assert_eq!(spool.reconcile(Lane::Live, 57), ReconcileOutcome::SkippedAhead { from: 1, to: 57 });
    assert_eq!(append_batch(&mut spool, Lane::Live, 1, 5), 57);
    append_batch(&mut spool, Lane::Live, 1, 5);
    assert_eq!(spool.reconcile(Lane::Live, 57), ReconcileOutcome::InSync);
    assert_eq!(spool.reconcile(Lane::Live, 59), ReconcileOutcome::InSync);
    assert_eq!(spool.reconcile(Lane::Live, 55), ReconcileOutcome::FillGap { first: 55, last: 56 });
    spool.handle_acknowledged(Lane::Live, 57).expect("waits");
    assert_eq!(spool.reconcile(Lane::Live, 57), ReconcileOutcome::FillGap { first: 57, last: 57 });
}

proptest! {
    /// Checks these invariants:
    ///
    /// - Sequence numbers are consecutive in each upload queue.
    /// - Byte counts are consistent.
    /// - A segment file is kept while it has an unacknowledged batch.
    /// - It is also kept while it has results after the time recorded as complete.
    #[test]
    fn spool_never_deletes_segment_with_unacknowledged_batches(
        steps in prop::collection::vec((0u8..3, any::<bool>(), 1u64..2_000_000), 1..200),
    ) {
        let limits = SpoolLimits { max_bytes: u64::MAX, max_age_ms: i64::MAX };
        let mut spool = Spool::new(limits, 1, 1);
        let mut unacked_by_segment: BTreeMap<u64, BTreeSet<(Lane, u64)>> = BTreeMap::new();
        let mut next_numbers = BTreeMap::from([(Lane::Live, 1), (Lane::Backlog, 1)]);
        let mut sizes: BTreeMap<u64, u64> = BTreeMap::new();
        for (index, (kind, live, bytes)) in steps.into_iter().enumerate() {
            let lane = if live { Lane::Live } else { Lane::Backlog };
            if kind == 0 {
                let oldest = spool.unacked_numbers(lane).next();
                if let Some(number) = oldest {
                    let batch = spool.handle_acknowledged(lane, number).expect("waits");
                    prop_assert!(
                        unacked_by_segment.get_mut(&batch.segment).expect("kept").remove(&(lane, number))
                    );
                }
            } else {
                let segment = current_segment(&spool);
                let number = append_batch(&mut spool, lane, bytes, index as i64);
                let expected = next_numbers.get_mut(&lane).expect("both lanes");
                prop_assert_eq!(number, *expected);
                *expected += 1;
                unacked_by_segment.entry(segment).or_default().insert((lane, number));
                *sizes.entry(segment).or_default() += bytes;
            }
            while let Some(deleted) = spool.poll_deletable() {
                prop_assert!(unacked_by_segment.remove(&deleted).expect("known").is_empty());
                sizes.remove(&deleted);
            }
            prop_assert_eq!(spool.bytes(), sizes.values().sum::<u64>());
        }
    }
}
