//! Seals batches, which must happen before they can be sent.
//!
//! Sealing a batch means numbering it, signing it, appending it to a segment and calling
//! `fdatasync`. Several drafts share one sync.
//!
//! An empty live batch isn't synced. If a power cut loses it, its number still isn't reused, because
//! live batches are only sealed after the control plane has said which number it expects.
//!
//! If a write fails, the segment is truncated and the slots are reported as missed. If truncation
//! also fails, nothing more is sealed until a restart, because the file's contents are unknown and
//! their sequence numbers must not be reused.

use super::Writer;
use crate::limits;
use crate::metrics::{DROPPED_FAILURE, DROPPED_SUCCESS};
use crate::spool::record::Record;
use crate::spool::recover::{self};
use crate::spool::{SealReport, SealRequest};
use bytes::Bytes;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::batch::DraftBatch;
use hyperverge_agent_core::missed::{MissedRange, MissedRanges, MissedReason};
use hyperverge_agent_core::spool::{Admission, SealedBatch, apply_admission};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::wire::{MissedSlots, ResultBatch};
use prost::Message;
use std::io::{self};
use std::sync::atomic::Ordering;
use tracing::{error, warn};

impl Writer {
    pub(super) fn seal(&mut self, request: SealRequest) -> SealReport {
        let mut report = SealReport::default();
        let mut written_batches = Vec::new();
        let checkpoint = self.active_segment.as_ref().map(|segment| (segment.id, segment.bytes));
        let mut dropped_any = false;

        for mut draft in request.drafts {
            // `complete_through_ms` promises that the results of every draft in the request are
            // included, so clear it once a draft is dropped.
            if dropped_any {
                draft.complete_through_ms = None;
            }
            if draft.is_empty() {
                continue;
            }

            let bytes = (draft.max_encoded_len() + MAX_BATCH_OVERHEAD_BYTES) as u64;
            let admission = self.admit(bytes, request.now_ms);
            if admission == Admission::Nothing {
                dropped_any = true;
                self.drop_draft(draft, &mut report);
                continue;
            }

            let (mut draft, dropped_count) = drop_successful_rows(draft, admission);
            self.metrics
                .spool
                .results_dropped_total
                .with_label_values(&[DROPPED_SUCCESS])
                .inc_by(dropped_count);
            match self.append(&mut draft, request.assignments_version, request.now_ms) {
                Ok((entry, envelope)) => written_batches.push((entry, envelope, draft)),
                Err(error) => {
                    error!(%error, "cannot write a batch to the result buffer");
                    dropped_any = true;
                    self.drop_draft(draft, &mut report);
                }
            }
        }

        if written_batches.is_empty() {
            return report;
        }
        let is_expendable = |(entry, _, draft): &(SealedBatch, Bytes, DraftBatch)| {
            entry.lane == Lane::Live && draft.rows.is_empty() && draft.missed_ranges.is_empty()
        };
        if !written_batches.iter().all(is_expendable)
            && let Err(error) = self.sync()
        {
            error!(%error, "cannot sync the result buffer to disk");
            for draft in self.roll_back(checkpoint, &mut written_batches) {
                self.drop_draft(draft, &mut report);
            }
        }
        self.commit(written_batches);
        self.publish_state();
        report
    }

    fn admit(&self, bytes: u64, now_ms: Option<i64>) -> Admission {
        if self.poisoned || !self.has_sequence_numbers {
            return Admission::Nothing;
        }
        self.spool.admit(bytes, now_ms.unwrap_or(0))
    }

    /// Assigns a sequence number to one batch, then signs and writes it. The caller must sync the
    /// segment file.
    pub(super) fn append(
        &mut self,
        draft: &mut DraftBatch,
        assignments_version: u64,
        now_ms: Option<i64>,
    ) -> io::Result<(SealedBatch, Bytes)> {
        let is_connected = self.is_connected.load(Ordering::Relaxed);
        let lane = self.spool.choose_lane(is_connected, draft.complete_through_ms.is_some());
        let number = self.spool.next_number(lane);
        self.append_with_number(lane, number, draft, assignments_version, now_ms)
    }

    pub(super) fn append_with_number(
        &mut self,
        lane: Lane,
        number: u64,
        draft: &mut DraftBatch,
        assignments_version: u64,
        now_ms: Option<i64>,
    ) -> io::Result<(SealedBatch, Bytes)> {
        let mut batch = ResultBatch {
            agent_id: Bytes::copy_from_slice(self.key.agent_id.as_bytes()),
            boot_id: Bytes::copy_from_slice(&self.boot_id),
            lane: lane.to_wire().into(),
            number,
            set_version: assignments_version,
            complete_through_ms: draft
                .complete_through_ms
                .and_then(|watermark_ms| self.spool.complete_through(lane, watermark_ms)),
            rows: std::mem::take(&mut draft.rows),
            missed: draft.missed_ranges.iter().map(to_wire).collect(),
            undated: draft.clock_unsynced,
            redacted: true,
        };
        let payload = batch.encode_to_vec();
        // Return the rows to the draft, so that they can be reported as missed if the write fails.
        draft.rows = std::mem::take(&mut batch.rows);

        let envelope = envelope::seal(Purpose::ResultBatch, payload.into(), &self.key.signing_key);
        let envelope = Bytes::from(envelope.encode_to_vec());
        let max_due_ms = draft.rows.iter().map(|row| row.due_us / 1_000).max();
        let record = Record {
            lane,
            number,
            rows: draft.rows.len() as u32,
            sealed_ms: now_ms.unwrap_or(0),
            max_due_ms: max_due_ms.filter(|_| !draft.clock_unsynced).unwrap_or(i64::MIN),
            complete_through_ms: draft.complete_through_ms,
            envelope: envelope.clone(),
        };

        let bytes = record.encode();
        let (segment, offset) = self.write(&bytes)?;
        let entry = recover::index_entry(&record, segment, offset, bytes.len() as u64);
        // Index the batch now so that the next draft gets the next number. Other threads can't see
        // the batch until after the sync.
        self.spool.insert_batch(entry, false);
        Ok((entry, envelope))
    }

    pub(super) fn commit(&mut self, written_batches: Vec<(SealedBatch, Bytes, DraftBatch)>) {
        for (entry, envelope, _) in written_batches {
            self.spool.handle_complete_through(entry.complete_through_ms, entry.sealed_at_ms);
            self.metrics.spool.batches_sealed_total.with_label_values(&[entry.lane.as_str()]).inc();
            if self.cache_bytes + envelope.len() <= limits::SPOOL_CACHE_BYTES {
                self.cache_bytes += envelope.len();
                self.cache.insert((entry.lane, entry.number), envelope);
            }
        }
    }

    /// Drops a draft batch that can't be persisted, and reports its checks as missed.
    fn drop_draft(&self, draft: DraftBatch, report: &mut SealReport) {
        let mut gaps = Vec::new();
        let row_count = draft.rows.len();
        let undated = draft.clock_unsynced;
        apply_admission(draft.rows, Admission::Nothing, &mut gaps);
        for gap in &gaps {
            let is_success = gap.reason == MissedReason::SpoolFull;
            let kind = if is_success { DROPPED_SUCCESS } else { DROPPED_FAILURE };
            self.metrics.spool.results_dropped_total.with_label_values(&[kind]).inc();
        }

        warn!(rows = row_count, "cannot buffer any more results; dropping new results");
        if !undated {
            report.missed.extend(gaps);
        }
        report.missed.extend(draft.missed_ranges);
    }
}

/// Upper bound on the size that the batch and record headers add to a draft.
const MAX_BATCH_OVERHEAD_BYTES: usize = 512;

/// Replaces a draft's routine successful results with compact missed-check ranges if `admission`
/// requires it. Also returns the number of rows replaced.
fn drop_successful_rows(mut draft: DraftBatch, admission: Admission) -> (DraftBatch, u64) {
    if admission == Admission::All || draft.clock_unsynced {
        return (draft, 0);
    }
    let mut gaps = Vec::new();
    draft.rows = apply_admission(draft.rows, admission, &mut gaps);
    let dropped_count = gaps.len() as u64;
    let mut ranges = MissedRanges::default();
    for gap in gaps {
        ranges.add(gap);
    }
    draft.missed_ranges.extend(ranges.take(usize::MAX));
    (draft, dropped_count)
}

fn to_wire(missed: &MissedRange) -> MissedSlots {
    MissedSlots {
        monitor_id: Bytes::copy_from_slice(missed.monitor.as_bytes()),
        revision: missed.revision,
        first_slot: missed.first_slot,
        last_slot: missed.last_slot,
        reason: missed.reason.to_wire().into(),
    }
}
