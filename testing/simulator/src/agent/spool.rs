//! An agent's simulated disk, which stores finished result batches, the latest assignments and the
//! clock offset.

use super::AgentAssignments;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::batch::DraftBatch;
use hyperverge_agent_core::clock::SavedOffset;
use hyperverge_agent_core::missed::MissedRange;
use hyperverge_agent_core::schedule::ResumeState;
use hyperverge_agent_core::spool::{
    Admission, ReconcileOutcome, SealedBatch, Spool, SpoolLimits, apply_admission,
};
use hyperverge_protocol::wire::{MissedSlots, ResultBatch};
use std::collections::BTreeMap;
use std::sync::Arc;
use uuid::Uuid;

/// The production agent's default spool limits.
const SPOOL_LIMITS: SpoolLimits =
    SpoolLimits { max_bytes: 256 << 20, max_age_ms: 7 * 24 * 3_600_000 };
/// Number of batches in each segment file.
const BATCHES_PER_SEGMENT: u64 = 64;

/// The agent state that survives a crash.
#[derive(Debug)]
pub struct Disk {
    pub spool: Spool,
    pub batches: BTreeMap<(Lane, u64), Arc<ResultBatch>>,
    /// Stored batches that contain checks scheduled after `complete_through`. The spool is only
    /// known to have every result up to that time.
    batches_past_watermark: Vec<Arc<ResultBatch>>,
    sealed_count: u64,
    pub assignments: Option<Arc<AgentAssignments>>,
    pub clock_offset: Option<SavedOffset>,
}

impl Disk {
    pub(super) fn new() -> Self {
        Self {
            spool: Spool::new(SPOOL_LIMITS, 1, 1),
            batches: BTreeMap::new(),
            batches_past_watermark: Vec::new(),
            sealed_count: 0,
            assignments: None,
            clock_offset: None,
        }
    }

    /// Returns which scheduled checks were already reported before the agent restarted.
    pub(super) fn resume_state(&self) -> ResumeState {
        let complete_through = self.spool.complete_through_ms();
        let mut state =
            ResumeState { complete_through_ms: complete_through, ..ResumeState::default() };
        for row in self.batches_past_watermark.iter().flat_map(|batch| &batch.rows) {
            if Some(row.due_us / 1_000) > complete_through && row.burst_id.is_empty() {
                let monitor = Uuid::from_slice(&row.monitor_id).unwrap_or_default();
                state.reported_slots.insert((monitor, row.revision, row.slot));
            }
        }
        state
    }

    /// Assigns a batch number to `draft` and stores it. If the spool is full, returns the dropped
    /// checks as missed ranges instead.
    pub(super) fn seal(
        &mut self,
        draft: DraftBatch,
        context: &SealContext,
    ) -> (Option<(Lane, u64)>, Vec<MissedRange>) {
        let bytes = draft.rows_bytes;
        let admission = self.spool.admit(bytes as u64, context.now_ms.unwrap_or(0));
        let mut missed_ranges = draft.missed_ranges;
        let mut gaps = Vec::new();
        let rows = match admission {
            Admission::All => draft.rows,
            Admission::FailuresOnly | Admission::Nothing => {
                apply_admission(draft.rows, admission, &mut gaps)
            }
        };
        missed_ranges.extend(gaps);
        if admission == Admission::Nothing {
            return (None, missed_ranges);
        }

        let lane = self
            .spool
            .choose_lane(context.is_session_established, draft.complete_through_ms.is_some());
        let number = self.spool.next_number(lane);
        let complete_through = draft.complete_through_ms;
        let batch = ResultBatch {
            agent_id: Vec::from(context.boot_id).into(),
            boot_id: Vec::from(context.boot_id).into(),
            lane: lane.to_wire().into(),
            number,
            set_version: context.assignments_version.unsigned_abs(),
            complete_through_ms: complete_through
                .and_then(|watermark| self.spool.complete_through(lane, watermark)),
            rows,
            missed: missed_ranges.iter().map(to_wire).collect(),
            undated: draft.clock_unsynced,
            redacted: true,
        };
        self.store_batch(lane, number, Arc::new(batch), bytes as u64, complete_through, context);
        (Some((lane, number)), Vec::new())
    }

    /// Stores a finished result batch.
    ///
    /// `complete_through_ms` is the time up to which every result is now in a finished batch. It is
    /// a separate argument because the batch may omit it while other batches are pending.
    fn store_batch(
        &mut self,
        lane: Lane,
        number: u64,
        batch: Arc<ResultBatch>,
        bytes: u64,
        complete_through_ms: Option<i64>,
        context: &SealContext,
    ) {
        let latest_due_ms = batch.rows.iter().map(|row| row.due_us / 1_000).max();
        let sealed_batch = SealedBatch {
            lane,
            number,
            segment: 1 + self.sealed_count / BATCHES_PER_SEGMENT,
            offset: 0,
            bytes: bytes + 64,
            rows: u32::try_from(batch.rows.len()).unwrap_or(u32::MAX),
            sealed_at_ms: context.now_ms.unwrap_or(0),
            max_due_ms: if batch.undated { i64::MIN } else { latest_due_ms.unwrap_or(i64::MIN) },
            complete_through_ms,
        };

        self.sealed_count += 1;
        self.spool.insert_batch(sealed_batch, false);
        self.spool.handle_complete_through(complete_through_ms, sealed_batch.sealed_at_ms);
        if sealed_batch.max_due_ms > i64::MIN {
            self.batches_past_watermark.push(batch.clone());
        }

        let watermark = self.spool.complete_through_ms().unwrap_or(i64::MIN);
        self.batches_past_watermark
            .retain(|batch| batch.rows.iter().any(|row| row.due_us / 1_000 > watermark));
        self.batches.insert((lane, number), batch);
        while self.spool.poll_deletable().is_some() {}
    }

    /// Removes and returns a batch that the control plane has acknowledged.
    pub(super) fn take_acknowledged(
        &mut self,
        lane: Lane,
        number: u64,
    ) -> Option<Arc<ResultBatch>> {
        self.spool.handle_acknowledged(lane, number);
        while self.spool.poll_deletable().is_some() {}
        self.batches.remove(&(lane, number))
    }

    /// Aligns the batch numbering of one spool queue (`lane`) with the number that the control
    /// plane expects next. Returns `true` if no batches were lost.
    pub(super) fn reconcile(&mut self, lane: Lane, expected_number: Option<u64>) -> bool {
        let Some(expected_number) = expected_number else { return true };
        matches!(
            self.spool.reconcile(lane, expected_number),
            ReconcileOutcome::InSync | ReconcileOutcome::SkippedAhead { .. }
        )
    }
}

/// The agent state needed to finalise a result batch.
#[derive(Debug)]
pub(super) struct SealContext {
    pub(super) boot_id: [u8; 16],
    pub(super) assignments_version: i64,
    /// The current control plane time, or `None` until the clock is synchronised.
    pub(super) now_ms: Option<i64>,
    pub(super) is_session_established: bool,
}

fn to_wire(missed: &MissedRange) -> MissedSlots {
    MissedSlots {
        monitor_id: Vec::from(missed.monitor.into_bytes()).into(),
        revision: missed.revision,
        first_slot: missed.first_slot,
        last_slot: missed.last_slot,
        reason: missed.reason.to_wire().into(),
    }
}
