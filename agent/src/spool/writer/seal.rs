//! Seals batches, which must happen before they can be sent.
//!
//! Sealing a batch means numbering it, signing it, appending it to a segment and calling
//! `fdatasync`. Several drafts share one sync.
//!
//! If a write fails, the segment is truncated and the slots are reported as missed. If truncation
//! also fails, nothing more is sealed until a restart, because the file's contents are unknown and
//! their sequence numbers must not be reused.

use super::Writer;
use crate::limits;
use crate::metrics::{FOLDED_FAILURE, FOLDED_SUCCESS};
use crate::spool::record::Record;
use crate::spool::recover::{self};
use crate::spool::{SealReport, SealRequest};
use bytes::Bytes;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::batch::DraftBatch;
use hyperverge_agent_core::missed::{MissedRange, MissedRanges, MissedReason};
use hyperverge_agent_core::spool::{Admission, SealedBatch, apply_admission};
use hyperverge_logging::{error, warn};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::wire::{MissedSlots, ResultBatch};
use prost::Message;
use std::io::{self};
use std::sync::atomic::Ordering;

impl Writer {
    pub(super) fn seal(&mut self, request: SealRequest) -> SealReport {
        let mut report = SealReport::default();
        let mut sealed = Vec::new();
        let before = self.current.as_ref().map(|current| (current.id, current.bytes));
        let mut given_up = false;

        for mut draft in request.drafts {
            // `complete_through_ms` covers every draft in the request, so it no longer holds once a
            // draft is dropped.
            if given_up {
                draft.complete_through_ms = None;
            }
            if draft.is_empty() {
                continue;
            }

            let bytes = (draft.max_encoded_len() + BATCH_HEAD_BYTES) as u64;
            let admission = self.admit(bytes, request.now_ms);
            if admission == Admission::Nothing {
                given_up = true;
                self.give_up(draft, &mut report);
                continue;
            }

            let (mut draft, folded) = thinned(draft, admission);
            self.metrics
                .spool
                .results_folded_total
                .with_label_values(&[FOLDED_SUCCESS])
                .inc_by(folded);
            match self.append(&mut draft, request.set_version, request.now_ms) {
                Ok((place, envelope)) => sealed.push((place, envelope, draft)),
                Err(error) => {
                    error!(%error, "a batch cannot be written to the spool");
                    given_up = true;
                    self.give_up(draft, &mut report);
                }
            }
        }

        if sealed.is_empty() {
            return report;
        }
        if let Err(error) = self.sync() {
            error!(%error, "the spool cannot be synced to disk");
            for draft in self.take_back(before, &mut sealed) {
                self.give_up(draft, &mut report);
            }
        }
        self.commit(sealed);
        self.publish();
        report
    }

    fn admit(&self, bytes: u64, now_ms: Option<i64>) -> Admission {
        if self.poisoned || !self.numbers_known {
            return Admission::Nothing;
        }
        self.spool.admit(bytes, now_ms.unwrap_or(0))
    }

    /// Numbers, signs and writes one batch. The caller must sync the segment.
    pub(super) fn append(
        &mut self,
        draft: &mut DraftBatch,
        set_version: u64,
        now_ms: Option<i64>,
    ) -> io::Result<(SealedBatch, Bytes)> {
        let established = self.session.load(Ordering::Relaxed);
        let lane = self.spool.choose_lane(established, draft.complete_through_ms.is_some());
        let number = self.spool.next_number(lane);
        self.append_as(lane, number, draft, set_version, now_ms)
    }

    pub(super) fn append_as(
        &mut self,
        lane: Lane,
        number: u64,
        draft: &mut DraftBatch,
        set_version: u64,
        now_ms: Option<i64>,
    ) -> io::Result<(SealedBatch, Bytes)> {
        let mut batch = ResultBatch {
            agent_id: Bytes::copy_from_slice(self.key.agent_id.as_bytes()),
            boot_id: Bytes::copy_from_slice(&self.boot_id),
            lane: lane.to_wire().into(),
            number,
            set_version,
            complete_through_ms: draft
                .complete_through_ms
                .and_then(|through| self.spool.complete_through(lane, through)),
            rows: std::mem::take(&mut draft.rows),
            missed: draft.missed.iter().map(to_wire).collect(),
            undated: draft.undated,
            redacted: true,
        };
        let payload = batch.encode_to_vec();
        // Return the rows to the draft, so that they can be reported as missed if the write fails.
        draft.rows = std::mem::take(&mut batch.rows);

        let envelope = envelope::seal(Purpose::ResultBatch, payload.into(), &self.key.signing);
        let envelope = Bytes::from(envelope.encode_to_vec());
        let due = draft.rows.iter().map(|row| row.due_us / 1_000).max();
        let record = Record {
            lane,
            number,
            rows: draft.rows.len() as u32,
            sealed_ms: now_ms.unwrap_or(0),
            max_due_ms: due.filter(|_| !draft.undated).unwrap_or(i64::MIN),
            complete_through_ms: draft.complete_through_ms,
            envelope: envelope.clone(),
        };

        let bytes = record.encode();
        let (segment, offset) = self.write(&bytes)?;
        let place = recover::place(&record, segment, offset, bytes.len() as u64);
        // Index the batch now so that the next draft gets the next number. Other threads can't see
        // the batch until after the sync.
        self.spool.handle_sealed(place, false);
        Ok((place, envelope))
    }

    pub(super) fn commit(&mut self, sealed: Vec<(SealedBatch, Bytes, DraftBatch)>) {
        for (place, envelope, _) in sealed {
            self.spool.handle_complete_through(place.complete_through_ms, place.sealed_ms);
            self.metrics.spool.batches_sealed_total.with_label_values(&[place.lane.as_str()]).inc();
            if self.cache_bytes + envelope.len() <= limits::SPOOL_CACHE_BYTES {
                self.cache_bytes += envelope.len();
                self.cache.insert((place.lane, place.number), envelope);
            }
        }
    }

    /// Drops a draft that can't be persisted, and reports its slots as missed.
    fn give_up(&self, draft: DraftBatch, report: &mut SealReport) {
        let mut gaps = Vec::new();
        let lost = draft.rows.len();
        let undated = draft.undated;
        apply_admission(draft.rows, Admission::Nothing, &mut gaps);
        for gap in &gaps {
            let is_success = gap.reason == MissedReason::SpoolFull;
            let kind = if is_success { FOLDED_SUCCESS } else { FOLDED_FAILURE };
            self.metrics.spool.results_folded_total.with_label_values(&[kind]).inc();
        }

        warn!(rows = lost, "the spool accepts no more batches; results are dropped");
        if !undated {
            report.missed.extend(gaps);
        }
        report.missed.extend(draft.missed);
    }
}

/// Upper bound on the size that the batch and record headers add to a draft.
const BATCH_HEAD_BYTES: usize = 512;

/// Replaces a draft's routine successes with gap records if `admission` requires it. Also returns
/// the number of rows replaced.
fn thinned(mut draft: DraftBatch, admission: Admission) -> (DraftBatch, u64) {
    if admission == Admission::All || draft.undated {
        return (draft, 0);
    }
    let mut gaps = Vec::new();
    draft.rows = apply_admission(draft.rows, admission, &mut gaps);
    let folded = gaps.len() as u64;
    let mut ranges = MissedRanges::default();
    for gap in gaps {
        ranges.add(gap);
    }
    draft.missed.extend(ranges.take(usize::MAX));
    (draft, folded)
}

fn to_wire(missed: &MissedRange) -> MissedSlots {
    MissedSlots {
        monitor_id: Bytes::copy_from_slice(missed.monitor.as_bytes()),
        revision: missed.revision,
        first_slot: missed.first,
        last_slot: missed.last,
        reason: missed.reason.to_wire().into(),
    }
}
