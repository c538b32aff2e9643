//! The spool's index: assigns lanes and sequence numbers, and decides what to delete or drop (step
//! 4 in `ARCHITECTURE.md`).
//!
//! Batches from both lanes are appended to segment files in the order they are sealed. A segment is
//! deleted once all of its batches are acknowledged and all of its rows are older than the durable
//! `complete_through`. Until then, a restarted agent needs the rows to know which slots have run.

mod admission;
mod lanes;
#[cfg(test)]
mod tests;

pub use admission::{Admission, apply_admission};
pub use lanes::ReconcileOutcome;

use crate::Lane;
use crate::limits::CLOCK_JUMP_THRESHOLD_MS;
use std::collections::BTreeMap;

/// Size and age limits for the spool.
#[derive(Debug, Clone, Copy)]
pub struct SpoolLimits {
    pub max_bytes: u64,
    pub max_age_ms: i64,
}

/// The location and metadata of a batch on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SealedBatch {
    pub lane: Lane,
    pub number: u64,
    pub segment: u64,
    /// Byte offset of the batch's record in the segment file.
    pub offset: u64,
    pub bytes: u64,
    pub rows: u32,
    /// The control plane time at which the batch was written, or 0 if the clock was not
    /// synchronised.
    pub sealed_at_ms: i64,
    /// The latest due time of any check in the batch, or `i64::MIN` if none ran with a synchronised
    /// clock.
    pub max_due_ms: i64,
    pub complete_through_ms: Option<i64>,
}

#[derive(Debug, Default)]
struct LaneIndex {
    next_number: u64,
    unacked: BTreeMap<u64, SealedBatch>,
}

#[derive(Debug, Default)]
struct Segment {
    bytes: u64,
    unacked_count: usize,
    max_due_ms: Option<i64>,
}

/// An in-memory index of the batches and segments on disk.
#[derive(Debug)]
pub struct Spool {
    limits: SpoolLimits,
    live: LaneIndex,
    backlog: LaneIndex,
    segments: BTreeMap<u64, Segment>,
    bytes: u64,
    complete_through_ms: Option<i64>,
    /// The time up to which results are complete, according to the latest batch that specifies one.
    sealed_through_ms: Option<i64>,
    /// The time at which the upload backlog starts. All results up to this time are in earlier
    /// batches. `None` if unknown, or if the backlog is empty.
    backlog_start_ms: Option<i64>,
}

impl Spool {
    /// Creates an empty index with the given next sequence numbers, which start at 1.
    pub fn new(limits: SpoolLimits, next_live: u64, next_backlog: u64) -> Self {
        let lane = |next: u64| LaneIndex { next_number: next.max(1), ..LaneIndex::default() };
        Self {
            limits,
            live: lane(next_live),
            backlog: lane(next_backlog),
            segments: BTreeMap::new(),
            bytes: 0,
            complete_through_ms: None,
            sealed_through_ms: None,
            backlog_start_ms: None,
        }
    }

    fn lane(&self, lane: Lane) -> &LaneIndex {
        match lane {
            Lane::Live => &self.live,
            Lane::Backlog => &self.backlog,
        }
    }

    fn lane_mut(&mut self, lane: Lane) -> &mut LaneIndex {
        match lane {
            Lane::Live => &mut self.live,
            Lane::Backlog => &mut self.backlog,
        }
    }

    /// Accounts for bytes in a segment file that are not part of any record.
    pub fn add_segment_overhead(&mut self, segment: u64, bytes: u64) {
        self.segments.entry(segment).or_default().bytes += bytes;
        self.bytes += bytes;
    }

    /// Indexes a batch that was written to disk. Set `acknowledged` if it was acknowledged during a
    /// previous run.
    pub fn insert_batch(&mut self, batch: SealedBatch, acknowledged: bool) {
        let is_pending_backlog = !acknowledged && batch.lane == Lane::Backlog;
        if is_pending_backlog && self.backlog.unacked.is_empty() {
            self.backlog_start_ms = self.sealed_through_ms;
        }
        if batch.complete_through_ms.is_some() {
            self.sealed_through_ms = batch.complete_through_ms;
        }

        let segment = self.segments.entry(batch.segment).or_default();
        segment.bytes += batch.bytes;
        segment.max_due_ms = segment.max_due_ms.max(Some(batch.max_due_ms));
        self.bytes += batch.bytes;

        let lane = self.lane_mut(batch.lane);
        lane.next_number = lane.next_number.max(batch.number + 1);
        if !acknowledged && lane.unacked.insert(batch.number, batch).is_none() {
            self.segments.entry(batch.segment).or_default().unacked_count += 1;
        }
    }

    /// Removes a batch that failed to sync and was truncated from the file. Only the latest batch
    /// in each upload queue can be rolled back.
    pub fn roll_back(&mut self, batch: &SealedBatch) {
        let lane = self.lane_mut(batch.lane);
        if lane.unacked.remove(&batch.number).is_none() {
            return;
        }
        if lane.next_number == batch.number + 1 {
            lane.next_number = batch.number;
        }

        // Forget the time up to which results are complete, because the removed batch's checks have
        // yet to be reported as missed.
        self.sealed_through_ms = None;
        self.bytes -= batch.bytes;
        if let Some(segment) = self.segments.get_mut(&batch.segment) {
            segment.unacked_count = segment.unacked_count.saturating_sub(1);
            segment.bytes -= batch.bytes;
        }
    }

    /// Marks a batch as acknowledged and returns it, or returns `None` if it was not outstanding.
    pub fn handle_acknowledged(&mut self, lane: Lane, number: u64) -> Option<SealedBatch> {
        let batch = self.lane_mut(lane).unacked.remove(&number)?;
        if lane == Lane::Backlog && batch.complete_through_ms.is_some() {
            self.backlog_start_ms = batch.complete_through_ms;
        }
        if let Some(segment) = self.segments.get_mut(&batch.segment) {
            segment.unacked_count = segment.unacked_count.saturating_sub(1);
        }
        Some(batch)
    }

    /// Removes a segment that is no longer needed from the index, and returns its ID so that the
    /// file can be deleted.
    pub fn poll_deletable(&mut self) -> Option<u64> {
        let current_segment = *self.segments.last_key_value()?.0;
        let complete_through_ms = self.complete_through_ms.unwrap_or(i64::MIN);
        let (id, bytes) = self
            .segments
            .iter()
            .find(|(id, segment)| {
                **id != current_segment
                    && segment.unacked_count == 0
                    && segment.max_due_ms <= Some(complete_through_ms)
            })
            .map(|(id, segment)| (*id, segment.bytes))?;

        self.segments.remove(&id);
        self.bytes -= bytes;
        Some(id)
    }

    /// Returns the total size of all segment files.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the latest time up to which all results have been synced to disk.
    pub fn complete_through_ms(&self) -> Option<i64> {
        self.complete_through_ms
    }

    /// Records that all results up to `complete_through_ms` are on disk. `sealed_ms` is when the
    /// batch was written, in control plane time.
    ///
    /// If the previously recorded time is well after `sealed_ms`, the clock must have been set
    /// back, so that time is discarded.
    pub fn handle_complete_through(&mut self, complete_through_ms: Option<i64>, sealed_ms: i64) {
        let Some(new_watermark_ms) = complete_through_ms else { return };
        let max_plausible_ms = sealed_ms.saturating_add(CLOCK_JUMP_THRESHOLD_MS);
        let previous = self.complete_through_ms.filter(|previous| *previous <= max_plausible_ms);
        self.complete_through_ms = previous.max(Some(new_watermark_ms));
    }
}
