//! Step 4 of ARCHITECTURE.md, the result: numbers and lanes of batches, which files may be deleted,
//! and what a full spool drops.
//!
//! Segment files hold the batches of both lanes in the order of sealing. A segment is deleted when
//! all its batches are acknowledged and all its rows are older than the durable `complete_through`.
//! Until then a restarted agent needs the rows to know which slots are done.

mod admission;
mod lanes;
#[cfg(test)]
mod tests;

pub use admission::{Admission, fold};
pub use lanes::Reconciled;

use crate::Lane;
use crate::limits::JUMP_MS;
use std::collections::BTreeMap;

/// The limits of a spool.
#[derive(Debug, Clone, Copy)]
pub struct SpoolLimits {
    pub bytes: u64,
    pub age_ms: i64,
}

/// Where a sealed batch is, and what must be known without reading it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sealed {
    pub lane: Lane,
    pub number: u64,
    pub segment: u64,
    /// Position of its record in the segment.
    pub offset: u64,
    pub bytes: u64,
    pub rows: u32,
    /// When it was sealed, in control-plane time. 0 while undated.
    pub sealed_ms: i64,
    /// The newest due time of a row. `i64::MIN` without dated rows.
    pub max_due_ms: i64,
    pub complete_through_ms: Option<i64>,
}

#[derive(Debug, Default)]
struct LaneIndex {
    next: u64,
    waiting: BTreeMap<u64, Sealed>,
}

#[derive(Debug, Default)]
struct Segment {
    bytes: u64,
    waiting: usize,
    max_due_ms: Option<i64>,
}

/// The index of everything in the spool.
#[derive(Debug)]
pub struct Spool {
    limits: SpoolLimits,
    live: LaneIndex,
    backlog: LaneIndex,
    segments: BTreeMap<u64, Segment>,
    bytes: u64,
    complete_through_ms: Option<i64>,
    /// `complete_through` of the newest batch that has one.
    sealed_through_ms: Option<i64>,
    /// Everything up to this time was sealed before the first batch in the backlog. `None` if that
    /// is unknown, or if the backlog is empty.
    before_backlog_ms: Option<i64>,
}

impl Spool {
    /// An empty spool whose lanes continue with these numbers (at least 1).
    pub fn new(limits: SpoolLimits, next_live: u64, next_backlog: u64) -> Self {
        let lane = |next: u64| LaneIndex { next: next.max(1), ..LaneIndex::default() };
        Self {
            limits,
            live: lane(next_live),
            backlog: lane(next_backlog),
            segments: BTreeMap::new(),
            bytes: 0,
            complete_through_ms: None,
            sealed_through_ms: None,
            before_backlog_ms: None,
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

    /// Counts the bytes of a segment file that do not belong to a record.
    pub fn handle_segment(&mut self, segment: u64, bytes: u64) {
        self.segments.entry(segment).or_default().bytes += bytes;
        self.bytes += bytes;
    }

    /// Adds a batch that is written. It waits for its acknowledgement, unless an earlier process
    /// has `acknowledged` it.
    pub fn handle_sealed(&mut self, sealed: Sealed, acknowledged: bool) {
        let waits = !acknowledged && sealed.lane == Lane::Backlog;
        if waits && self.backlog.waiting.is_empty() {
            self.before_backlog_ms = self.sealed_through_ms;
        }
        if sealed.complete_through_ms.is_some() {
            self.sealed_through_ms = sealed.complete_through_ms;
        }
        let segment = self.segments.entry(sealed.segment).or_default();
        segment.bytes += sealed.bytes;
        segment.max_due_ms = segment.max_due_ms.max(Some(sealed.max_due_ms));
        self.bytes += sealed.bytes;
        let lane = self.lane_mut(sealed.lane);
        lane.next = lane.next.max(sealed.number + 1);
        if !acknowledged && lane.waiting.insert(sealed.number, sealed).is_none() {
            self.segments.entry(sealed.segment).or_default().waiting += 1;
        }
    }

    /// Removes a batch that could not be made durable and was cut from the file. Only the newest
    /// batch of a lane can be removed.
    pub fn handle_unwritten(&mut self, sealed: &Sealed) {
        let lane = self.lane_mut(sealed.lane);
        if lane.waiting.remove(&sealed.number).is_none() {
            return;
        }
        if lane.next == sealed.number + 1 {
            lane.next = sealed.number;
        }
        // Its slots are reported later, as missed.
        self.sealed_through_ms = None;
        self.bytes -= sealed.bytes;
        if let Some(segment) = self.segments.get_mut(&sealed.segment) {
            segment.waiting = segment.waiting.saturating_sub(1);
            segment.bytes -= sealed.bytes;
        }
    }

    /// The control plane has stored a batch. Returns `None` if it did not wait.
    pub fn handle_acknowledged(&mut self, lane: Lane, number: u64) -> Option<Sealed> {
        let sealed = self.lane_mut(lane).waiting.remove(&number)?;
        if lane == Lane::Backlog && sealed.complete_through_ms.is_some() {
            self.before_backlog_ms = sealed.complete_through_ms;
        }
        if let Some(segment) = self.segments.get_mut(&sealed.segment) {
            segment.waiting = segment.waiting.saturating_sub(1);
        }
        Some(sealed)
    }

    /// Returns a segment whose file can be deleted, and stops counting it.
    pub fn poll_deletable(&mut self) -> Option<u64> {
        let current = *self.segments.last_key_value()?.0;
        let through = self.complete_through_ms.unwrap_or(i64::MIN);
        let (id, bytes) = self
            .segments
            .iter()
            .find(|(id, segment)| {
                **id != current && segment.waiting == 0 && segment.max_due_ms <= Some(through)
            })
            .map(|(id, segment)| (*id, segment.bytes))?;
        self.segments.remove(&id);
        self.bytes -= bytes;
        Some(id)
    }

    /// Bytes of all segment files.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The greatest `complete_through` that is durable.
    pub fn complete_through_ms(&self) -> Option<i64> {
        self.complete_through_ms
    }

    /// Stores the `complete_through` of a durable batch, sealed at `sealed_ms` (control-plane
    /// time). An older value that is later than `sealed_ms` is dropped, because the clock was set
    /// back.
    pub fn handle_complete_through(&mut self, complete_through_ms: Option<i64>, sealed_ms: i64) {
        let Some(through) = complete_through_ms else { return };
        let latest = sealed_ms.saturating_add(JUMP_MS);
        let known = self.complete_through_ms.filter(|known| *known <= latest);
        self.complete_through_ms = known.max(Some(through));
    }
}
