//! Collects check results into batches, and decides when to seal (finalise) each batch for upload.
//!
//! A result is buffered for at most one second, or less if it is urgent: a monitor's first failure,
//! or the result of a confirmation check. A full batch is sealed immediately. A periodic batch is
//! sealed at least every ten seconds to advance `complete_through`, the time up to which all
//! results have been reported. Routine successes wait for that batch, which saves disk writes.
//! All agents seal it at the same moment, so that the control plane can store them in one commit.
//!
//! Results recorded before the clock was synchronised are *undated*, and never share a batch with
//! other results.

use crate::limits::{
    EMPTY_BATCH_INTERVAL_MS, MAX_BATCH_DELAY_MS, MAX_MISSED_RANGES_PER_BATCH,
    MAX_WAITING_ROUTINE_ROWS, MIN_URGENT_BATCH_INTERVAL_MS, SEAL_RETRY_DELAY_MS,
    URGENT_BATCH_DELAY_MS,
};
use crate::missed::{MissedRange, MissedRanges};
use crate::schedule::Now;
use hyperverge_protocol::limits::{MAX_BATCH_BYTES, MAX_BATCH_ROWS};
use hyperverge_protocol::wire::ResultRow;
use std::collections::VecDeque;

/// Maximum encoded size of one range of missed checks.
const MAX_MISSED_RANGE_BYTES: usize = 64;
/// Maximum framing overhead per row.
const ROW_OVERHEAD_BYTES: usize = 8;

/// The contents of a batch that has not been assigned a sequence number yet.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct DraftBatch {
    pub rows: Vec<ResultRow>,
    /// Encoded size of the rows.
    pub rows_bytes: usize,
    pub missed_ranges: Vec<MissedRange>,
    /// The time up to which all results have been reported. When several batches are produced at
    /// once, only the last has this set, because it covers them all.
    pub complete_through_ms: Option<i64>,
    pub clock_unsynced: bool,
}

impl DraftBatch {
    /// Returns `true` if the draft has nothing to report.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.missed_ranges.is_empty() && self.complete_through_ms.is_none()
    }

    /// Returns an upper bound on the encoded size, in bytes.
    pub fn max_encoded_len(&self) -> usize {
        self.rows_bytes + self.missed_ranges.len() * MAX_MISSED_RANGE_BYTES
    }

    fn has_room_for(&self, range_count: usize) -> bool {
        !self.clock_unsynced
            && self.missed_ranges.is_empty()
            && self.rows_bytes + range_count * MAX_MISSED_RANGE_BYTES <= MAX_BATCH_BYTES
    }
}

/// Collects check results and missed checks into batches for upload.
#[derive(Debug)]
pub struct Batcher {
    rows: Vec<ResultRow>,
    rows_bytes: usize,
    clock_unsynced: bool,
    missed_ranges: MissedRanges,
    ready_drafts: VecDeque<DraftBatch>,
    /// When the oldest buffered result or missed check was added.
    pending_since_ms: Option<i64>,
    /// When the oldest pending urgent row was added.
    urgent_since_ms: Option<i64>,
    sealed_at_ms: i64,
    periodic_seal_ms: i64,
    /// The earliest time to retry after a batch couldn't be finalised for upload.
    retry_at_ms: i64,
}

impl Batcher {
    /// Creates an empty batcher. The first empty batch is due ten seconds after `boot_ms`.
    pub fn new(boot_ms: i64) -> Self {
        Self {
            rows: Vec::new(),
            rows_bytes: 0,
            clock_unsynced: false,
            missed_ranges: MissedRanges::default(),
            ready_drafts: VecDeque::new(),
            pending_since_ms: None,
            urgent_since_ms: None,
            sealed_at_ms: boot_ms,
            periodic_seal_ms: boot_ms + EMPTY_BATCH_INTERVAL_MS,
            retry_at_ms: i64::MIN,
        }
    }

    /// Adds the result of a completed check. `encoded_len` is the row's size on the wire.
    pub fn handle_row(
        &mut self,
        row: ResultRow,
        encoded_len: usize,
        clock_unsynced: bool,
        boot_ms: i64,
    ) {
        self.handle_routine_row(row, encoded_len, clock_unsynced, boot_ms);
        self.pending_since_ms.get_or_insert(boot_ms);
    }

    /// Like [`Self::handle_row`], but the result may wait for the periodic batch.
    pub fn handle_routine_row(
        &mut self,
        row: ResultRow,
        encoded_len: usize,
        clock_unsynced: bool,
        boot_ms: i64,
    ) {
        let bytes = encoded_len + ROW_OVERHEAD_BYTES;
        let is_full =
            self.rows.len() >= MAX_BATCH_ROWS || self.rows_bytes + bytes > MAX_BATCH_BYTES;
        if is_full || (clock_unsynced != self.clock_unsynced && !self.rows.is_empty()) {
            self.finish_draft();
        }

        self.clock_unsynced = clock_unsynced;
        self.rows_bytes += bytes;
        self.rows.push(row);
        if self.rows.len() > MAX_WAITING_ROUTINE_ROWS {
            self.pending_since_ms.get_or_insert(boot_ms);
        }
    }

    /// Marks the latest result as urgent, so that its batch is flushed sooner.
    pub fn mark_urgent(&mut self, boot_ms: i64) {
        self.urgent_since_ms.get_or_insert(boot_ms);
    }

    /// Records a range of scheduled checks that were not run.
    pub fn handle_missed(&mut self, missed_range: MissedRange, boot_ms: i64) {
        self.missed_ranges.add(missed_range);
        self.pending_since_ms.get_or_insert(boot_ms);
    }

    /// Puts back batches returned by [`Self::take`] that couldn't be finalised for upload, so that
    /// they are retried later.
    pub fn requeue(&mut self, drafts: impl IntoIterator<Item = DraftBatch>, boot_ms: i64) {
        for draft in drafts {
            draft.missed_ranges.into_iter().for_each(|missed| self.handle_missed(missed, boot_ms));
            for row in draft.rows {
                let length = prost::Message::encoded_len(&row);
                self.handle_row(row, length, draft.clock_unsynced, boot_ms);
            }
        }
        self.retry_at_ms = boot_ms.saturating_add(SEAL_RETRY_DELAY_MS);
    }

    /// Returns the boot clock time at which [`Self::take`] should next be called.
    pub fn next_seal_ms(&self) -> i64 {
        self.earliest_deadline_ms().max(self.retry_at_ms)
    }

    fn earliest_deadline_ms(&self) -> i64 {
        if !self.ready_drafts.is_empty() {
            return i64::MIN;
        }

        let rows_deadline = self.pending_since_ms.map(|since| since + MAX_BATCH_DELAY_MS);
        let earliest_urgent_flush_ms = self.sealed_at_ms + MIN_URGENT_BATCH_INTERVAL_MS;
        let urgent_deadline = self
            .urgent_since_ms
            .map(|since| (since + URGENT_BATCH_DELAY_MS).max(earliest_urgent_flush_ms));
        [rows_deadline, urgent_deadline].into_iter().flatten().fold(self.periodic_seal_ms, i64::min)
    }

    /// Returns the number of buffered results, including those in completed batches that haven't
    /// been taken yet.
    pub fn pending_rows(&self) -> usize {
        self.rows.len() + self.ready_drafts.iter().map(|draft| draft.rows.len()).sum::<usize>()
    }

    /// Returns `true` if no results or missed checks are buffered.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.ready_drafts.is_empty() && self.missed_ranges.is_empty()
    }

    /// Returns the number of missed checks that were discarded without being reported, and resets
    /// the count.
    pub fn take_dropped_count(&mut self) -> u64 {
        self.missed_ranges.take_dropped_count()
    }

    /// Removes all buffered data and returns it as draft batches.
    ///
    /// `complete_through_ms` is the time up to which all results have been reported, and must be
    /// computed after adding the last row. Pass `None` while the clock is unsynchronised. No empty
    /// batch is produced in that case.
    pub fn take(&mut self, complete_through_ms: Option<i64>, now: Now) -> VecDeque<DraftBatch> {
        self.finish_draft();
        while !self.missed_ranges.is_empty() {
            let missed_ranges = self.missed_ranges.take(MAX_MISSED_RANGES_PER_BATCH);
            match self.ready_drafts.back_mut().filter(|last| last.has_room_for(missed_ranges.len()))
            {
                Some(last) => last.missed_ranges = missed_ranges,
                None => self
                    .ready_drafts
                    .push_back(DraftBatch { missed_ranges, ..DraftBatch::default() }),
            }
        }

        if complete_through_ms.is_some()
            && self.ready_drafts.back().is_none_or(|last| last.clock_unsynced)
        {
            self.ready_drafts.push_back(DraftBatch::default());
        }
        if let Some(last) = self.ready_drafts.back_mut() {
            last.complete_through_ms = complete_through_ms;
        }

        self.pending_since_ms = None;
        self.urgent_since_ms = None;
        self.sealed_at_ms = now.boot_ms;
        // The margin prevents a second batch if the timer fired slightly early.
        let phase_ms = (now.control_ms + URGENT_BATCH_DELAY_MS).rem_euclid(EMPTY_BATCH_INTERVAL_MS);
        self.periodic_seal_ms =
            now.boot_ms + URGENT_BATCH_DELAY_MS + EMPTY_BATCH_INTERVAL_MS - phase_ms;
        std::mem::take(&mut self.ready_drafts)
    }

    fn finish_draft(&mut self) {
        if self.rows.is_empty() {
            return;
        }
        let rows = std::mem::take(&mut self.rows);
        let rows_bytes = std::mem::take(&mut self.rows_bytes);
        let clock_unsynced = self.clock_unsynced;
        self.ready_drafts.push_back(DraftBatch {
            rows,
            rows_bytes,
            clock_unsynced,
            ..DraftBatch::default()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::missed::MissedReason;
    use proptest::prelude::*;
    use uuid::Uuid;

    fn row(slot: i64) -> ResultRow {
        ResultRow { slot, ..ResultRow::default() }
    }

    fn at(boot_ms: i64) -> Now {
        Now { control_ms: boot_ms, boot_ms }
    }

    #[test]
    fn routine_results_wait_for_the_periodic_batch_unless_something_happens() {
        let mut batcher = Batcher::new(0);
        batcher.take(Some(0), Now { control_ms: 63_000, boot_ms: 1_000 });
        batcher.handle_routine_row(row(1), 10, false, 2_000);
        assert_eq!(batcher.next_seal_ms(), 8_000, "a multiple of 10 s in control plane time");

        batcher.handle_row(row(2), 10, false, 3_000);
        assert_eq!(batcher.next_seal_ms(), 3_000 + MAX_BATCH_DELAY_MS);
        assert_eq!(batcher.take(Some(1), at(4_000))[0].rows.len(), 2);

        for slot in 0..=MAX_WAITING_ROUTINE_ROWS as i64 {
            batcher.handle_routine_row(row(slot), 10, false, 5_000);
        }
        assert_eq!(batcher.next_seal_ms(), 5_000 + MAX_BATCH_DELAY_MS, "a busy agent doesn't wait");
    }

    #[test]
    fn batch_is_flushed_after_one_second_or_ten_if_empty() {
        let mut batcher = Batcher::new(0);
        assert_eq!(batcher.next_seal_ms(), EMPTY_BATCH_INTERVAL_MS);
        batcher.handle_row(row(1), 10, false, 300);
        batcher.handle_row(row(2), 10, false, 900);
        assert_eq!(batcher.next_seal_ms(), 300 + MAX_BATCH_DELAY_MS);
        let drafts = batcher.take(Some(7), at(1_300));
        assert_eq!(drafts.len(), 1);
        assert_eq!(drafts[0].complete_through_ms, Some(7));
        let empty = batcher.take(Some(9), at(11_300));
        assert_eq!(empty, [DraftBatch { complete_through_ms: Some(9), ..DraftBatch::default() }]);
        assert!(batcher.take(None, at(21_300)).is_empty(), "undated silence says nothing");
    }

    #[test]
    fn urgent_results_flush_batch_early_but_are_rate_limited() {
        let mut batcher = Batcher::new(0);
        batcher.handle_row(row(1), 10, false, 2_000);
        batcher.mark_urgent(2_000);
        assert_eq!(batcher.next_seal_ms(), 2_000 + URGENT_BATCH_DELAY_MS);

        batcher.take(None, at(2_100));
        batcher.handle_row(row(2), 10, false, 2_150);
        assert_eq!(
            batcher.next_seal_ms(),
            2_150 + MAX_BATCH_DELAY_MS,
            "that was news, this is not"
        );
        batcher.handle_row(row(3), 10, false, 2_200);
        batcher.mark_urgent(2_200);
        assert_eq!(batcher.next_seal_ms(), 2_100 + MIN_URGENT_BATCH_INTERVAL_MS);
        batcher.handle_row(row(4), 10, false, 2_550);
        batcher.mark_urgent(2_550);
        assert_eq!(
            batcher.next_seal_ms(),
            2_100 + MIN_URGENT_BATCH_INTERVAL_MS,
            "the first counts"
        );
    }

    #[test]
    fn requeued_batches_are_retried_after_delay() {
        let mut batcher = Batcher::new(0);
        let rows = 0..2 * MAX_BATCH_ROWS as i64 + 1;
        rows.clone().for_each(|slot| batcher.handle_row(row(slot), 10, false, 0));
        let missed = MissedRange::single(Uuid::nil(), 1, 9, MissedReason::Suspend);
        batcher.handle_missed(missed, 0);
        assert_eq!(batcher.next_seal_ms(), i64::MIN, "there is a full batch");

        let drafts = batcher.take(Some(1), at(5_000));
        batcher.requeue(drafts, 5_000);
        assert_eq!(batcher.next_seal_ms(), 5_000 + SEAL_RETRY_DELAY_MS);
        assert_eq!(batcher.pending_rows(), rows.clone().count());
        let retried_drafts = batcher.take(Some(2), at(5_100));
        let slots: Vec<i64> =
            retried_drafts.iter().flat_map(|draft| &draft.rows).map(|row| row.slot).collect();
        assert_eq!(slots, rows.collect::<Vec<_>>());
        assert_eq!(
            retried_drafts.iter().flat_map(|draft| &draft.missed_ranges).collect::<Vec<_>>(),
            [&missed]
        );
    }

    #[test]
    fn results_before_and_after_clock_sync_use_separate_batches() {
        let mut batcher = Batcher::new(0);
        batcher.handle_row(row(1), 10, true, 0);
        batcher.handle_row(row(2), 10, false, 0);
        let drafts = batcher.take(Some(1), at(0));
        let kinds: Vec<_> =
            drafts.iter().map(|draft| (draft.clock_unsynced, draft.complete_through_ms)).collect();
        assert_eq!(kinds, [(true, None), (false, Some(1))]);
    }

    proptest! {
        /// Every result and missed check is emitted once and in order, and no batch exceeds the
        /// size limits.
        #[test]
        fn batches_preserve_all_results_within_size_limits(
            sizes in prop::collection::vec(1usize..4_000, 0..6_000),
            gaps in 0i64..12_000,
        ) {
            let mut batcher = Batcher::new(0);
            for (slot, size) in sizes.iter().enumerate() {
                batcher.handle_row(row(slot as i64), *size, false, 0);
            }
            for gap in 0..gaps {
                let missed = MissedRange::single(Uuid::nil(), 1, gap * 2, MissedReason::Overload);
                batcher.handle_missed(missed, 0);
            }

            let drafts = batcher.take(Some(1), at(0));
            let slots: Vec<i64> =
                drafts.iter().flat_map(|draft| &draft.rows).map(|row| row.slot).collect();
            prop_assert_eq!(slots, (0..sizes.len() as i64).collect::<Vec<_>>());
            let missed: Vec<i64> =
                drafts.iter().flat_map(|draft| &draft.missed_ranges).map(|range| range.first_slot / 2).collect();
            prop_assert_eq!(missed, (0..gaps).collect::<Vec<_>>());

            for draft in &drafts {
                let bytes: usize = draft.rows.iter().map(|row| sizes[row.slot as usize] + 8).sum();
                prop_assert_eq!(bytes, draft.rows_bytes);
                prop_assert!(bytes <= MAX_BATCH_BYTES && draft.rows.len() <= MAX_BATCH_ROWS);
                prop_assert!(draft.missed_ranges.len() <= MAX_MISSED_RANGES_PER_BATCH);
            }
            let last = drafts.len() - 1;
            for (index, draft) in drafts.iter().enumerate() {
                prop_assert_eq!(draft.complete_through_ms.is_some(), index == last);
            }
        }
    }
}
