//! Tests for the spool's sequence numbers, lanes and admission policy.

use super::*;
use crate::limits::LIVE_WAITING;
use crate::missed::MissedReason;
use hyperverge_protocol::wire::{Outcome, ResultRow};
use proptest::prelude::*;
use std::collections::BTreeSet;

const LIMITS: SpoolLimits = SpoolLimits { bytes: 10_000, age_ms: 1_000 };

/// Returns the current segment ID, rotating every eight batches.
fn segment(spool: &Spool) -> u64 {
    (spool.next_number(Lane::Live) + spool.next_number(Lane::Backlog)) / 8
}

fn seal(spool: &mut Spool, lane: Lane, bytes: u64, sealed_ms: i64) -> u64 {
    let number = spool.next_number(lane);
    let sealed = Sealed {
        lane,
        number,
        segment: segment(spool),
        offset: 0,
        bytes,
        rows: 1,
        sealed_ms,
        max_due_ms: sealed_ms,
        complete_through_ms: Some(sealed_ms),
    };
    spool.handle_sealed(sealed, false);
    spool.handle_complete_through(sealed.complete_through_ms, sealed_ms);
    number
}

#[test]
fn completeness_only_rises_unless_the_clock_was_set_back() {
    let mut spool = Spool::new(SpoolLimits { bytes: 1_000, age_ms: 1_000 }, 1, 1);
    for (through, sealed_ms, known) in [
        (Some(5_000), 5_000, 5_000),
        (Some(4_000), 5_100, 5_000),
        (Some(90_000), 90_000, 90_000),
        (None, 6_000, 90_000),
        (Some(5_900), 6_000, 5_900),
    ] {
        spool.handle_complete_through(through, sealed_ms);
        assert_eq!(spool.complete_through_ms(), Some(known));
    }
}

#[test]
fn live_batches_say_nothing_about_what_waits_in_the_backlog() {
    let mut spool = Spool::new(LIMITS, 1, 1);
    let said = |spool: &Spool| spool.complete_through(Lane::Live, 900);
    seal(&mut spool, Lane::Live, 1, 100);
    assert_eq!(said(&spool), Some(900));

    // Simulate a disconnect that sends two batches to the backlog.
    seal(&mut spool, Lane::Backlog, 1, 200);
    seal(&mut spool, Lane::Backlog, 1, 300);
    assert_eq!(said(&spool), Some(100), "all before them was sealed to be sent before");
    assert_eq!(spool.complete_through(Lane::Backlog, 900), Some(900));
    seal(&mut spool, Lane::Live, 1, 400);
    spool.handle_acknowledged(Lane::Backlog, 1).expect("waits");
    assert_eq!(said(&spool), Some(200));
    spool.handle_acknowledged(Lane::Backlog, 2).expect("waits");
    assert_eq!(said(&spool), Some(900));

    // The start of the backlog is unknown if the process started with a backlog, or the previous
    // batch failed to sync.
    let mut begun = Spool::new(LIMITS, 1, 1);
    seal(&mut begun, Lane::Backlog, 1, 200);
    assert_eq!(said(&begun), None);
}

#[test]
fn a_slow_live_lane_overflows_into_the_backlog() {
    let mut spool = Spool::new(LIMITS, 1, 1);
    assert_eq!(spool.choose_lane(false, true), Lane::Backlog);
    for place in 1..=LIVE_WAITING {
        let others = if place < LIVE_WAITING { Lane::Live } else { Lane::Backlog };
        assert_eq!(spool.choose_lane(true, false), others, "{place}");
        assert_eq!(spool.choose_lane(true, true), Lane::Live, "{place}");
        seal(&mut spool, Lane::Live, 1, 5);
    }
    assert_eq!(spool.choose_lane(true, true), Lane::Backlog);
    spool.handle_acknowledged(Lane::Live, 1).expect("waits");
    assert_eq!(spool.choose_lane(true, true), Lane::Live);
    assert_eq!(spool.choose_lane(true, false), Lane::Backlog);
}

#[test]
fn successes_make_room_before_failures_do() {
    let mut spool = Spool::new(LIMITS, 1, 1);
    assert_eq!(spool.admit(100, 5), Admission::Whole);
    seal(&mut spool, Lane::Backlog, 8_700, 5);
    assert_eq!(spool.admit(100, 5), Admission::Failures);
    assert_eq!(spool.admit(1_301, 5), Admission::Nothing);
    let mut old = Spool::new(LIMITS, 1, 1);
    seal(&mut old, Lane::Backlog, 1, 5);
    assert_eq!(old.admit(1, 2_000), Admission::Failures);
}

#[test]
fn folding_keeps_what_is_not_plain() {
    let row = |slot, outcome: Outcome| ResultRow {
        slot,
        outcome: outcome.into(),
        ..ResultRow::default()
    };
    let rows = vec![row(1, Outcome::Ok), row(2, Outcome::Fail), row(3, Outcome::Degraded)];
    let mut gaps = vec![];
    let kept = fold(rows.clone(), Admission::Failures, &mut gaps);
    assert_eq!(kept.iter().map(|r| r.slot).collect::<Vec<_>>(), [2, 3]);
    assert_eq!((gaps[0].first, gaps[0].reason), (1, MissedReason::SpoolFull));

    let mut gaps = vec![];
    assert!(fold(rows, Admission::Nothing, &mut gaps).is_empty());
    assert_eq!(gaps.len(), 3);
    assert_eq!(gaps[1].reason, MissedReason::Overload, "a lost failure is no success");
}

#[test]
fn the_check_of_a_burst_leaves_no_gap() {
    let row = ResultRow {
        outcome: Outcome::Ok.into(),
        burst_id: vec![7; 16].into(),
        ..ResultRow::default()
    };
    let mut gaps = vec![];
    for (admission, kept) in
        [(Admission::Whole, 1), (Admission::Failures, 1), (Admission::Nothing, 0)]
    {
        assert_eq!(fold(vec![row.clone()], admission, &mut gaps).len(), kept, "{admission:?}");
    }
    assert!(gaps.is_empty());
}

#[test]
fn a_welcome_heals_the_numbering() {
    let mut spool = Spool::new(LIMITS, 1, 1);
    assert_eq!(spool.reconcile(Lane::Live, 57), Reconciled::SkippedAhead { from: 1, to: 57 });
    assert_eq!(seal(&mut spool, Lane::Live, 1, 5), 57);
    seal(&mut spool, Lane::Live, 1, 5);
    assert_eq!(spool.reconcile(Lane::Live, 57), Reconciled::Agrees);
    assert_eq!(spool.reconcile(Lane::Live, 59), Reconciled::Agrees);
    assert_eq!(spool.reconcile(Lane::Live, 55), Reconciled::Fill { first: 55, last: 56 });
    spool.handle_acknowledged(Lane::Live, 57).expect("waits");
    assert_eq!(spool.reconcile(Lane::Live, 57), Reconciled::Fill { first: 57, last: 57 });
}

proptest! {
    /// Sequence numbers are consecutive in each lane, byte counts are consistent, and a segment is
    /// kept while it has an unacknowledged batch or rows after `complete_through`.
    #[test]
    fn numbers_have_no_gaps_and_nothing_unacknowledged_goes(
        steps in prop::collection::vec((0u8..3, any::<bool>(), 1u64..2_000_000), 1..200),
    ) {
        let limits = SpoolLimits { bytes: u64::MAX, age_ms: i64::MAX };
        let mut spool = Spool::new(limits, 1, 1);
        let mut held: BTreeMap<u64, BTreeSet<(Lane, u64)>> = BTreeMap::new();
        let mut next = BTreeMap::from([(Lane::Live, 1), (Lane::Backlog, 1)]);
        let mut sizes: BTreeMap<u64, u64> = BTreeMap::new();
        for (index, (kind, live, bytes)) in steps.into_iter().enumerate() {
            let lane = if live { Lane::Live } else { Lane::Backlog };
            if kind == 0 {
                let oldest = spool.waiting(lane).next();
                if let Some(number) = oldest {
                    let sealed = spool.handle_acknowledged(lane, number).expect("waits");
                    prop_assert!(
                        held.get_mut(&sealed.segment).expect("kept").remove(&(lane, number))
                    );
                }
            } else {
                let segment = segment(&spool);
                let number = seal(&mut spool, lane, bytes, index as i64);
                let expected = next.get_mut(&lane).expect("both lanes");
                prop_assert_eq!(number, *expected);
                *expected += 1;
                held.entry(segment).or_default().insert((lane, number));
                *sizes.entry(segment).or_default() += bytes;
            }
            while let Some(deleted) = spool.poll_deletable() {
                prop_assert!(held.remove(&deleted).expect("known").is_empty());
                sizes.remove(&deleted);
            }
            prop_assert_eq!(spool.bytes(), sizes.values().sum::<u64>());
        }
    }
}
