//! Aligns the spool's sequence numbers with those the control plane expects.

use super::Writer;
use crate::spool::Reconciliation;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::batch::DraftBatch;
use hyperverge_agent_core::spool::ReconcileOutcome;
use tracing::{error, info, warn};

impl Writer {
    pub(super) fn reconcile(
        &mut self,
        expected_live: Option<u64>,
        expected_backlog: Option<u64>,
    ) -> Reconciliation {
        let mut outcome = Reconciliation::default();
        for (lane, expected) in [(Lane::Live, expected_live), (Lane::Backlog, expected_backlog)] {
            let Some(expected) = expected else { continue };
            let result = self.spool.reconcile(lane, expected);
            match result {
                ReconcileOutcome::InSync => {}
                ReconcileOutcome::SkippedAhead { from, to } => {
                    info!(
                        lane = lane.as_str(),
                        from, to, "resuming from the control plane's last batch number"
                    );
                    outcome.advanced_sequences.push((lane, to));
                }
                ReconcileOutcome::FillGap { first, last } => {
                    self.fill_gap(lane, first, last, &mut outcome)
                }
                ReconcileOutcome::GapTooLarge { expected, first_available } => {
                    error!(
                        lane = lane.as_str(),
                        expected,
                        held = first_available,
                        "the control plane requested result batches that are no longer buffered"
                    );
                }
            }
        }

        if expected_live.is_some() && expected_backlog.is_some() && !self.has_sequence_numbers {
            self.has_sequence_numbers = true;
            self.save_meta();
        }
        self.publish_state();
        outcome
    }

    /// Writes empty batches to replace batches that were lost before being acknowledged, so that
    /// the gap in sequence numbers doesn't block later batches.
    fn fill_gap(&mut self, lane: Lane, first: u64, last: u64, outcome: &mut Reconciliation) {
        warn!(
            lane = lane.as_str(),
            first,
            last,
            "result batches are missing from disk; sending empty batches in their place"
        );

        let checkpoint = self.active_segment.as_ref().map(|segment| (segment.id, segment.bytes));
        let mut written_batches = Vec::new();
        for number in first..=last {
            match self.append_with_number(lane, number, &mut DraftBatch::default(), 0, None) {
                Ok((entry, envelope)) => {
                    written_batches.push((entry, envelope, DraftBatch::default()))
                }
                Err(error) => {
                    error!(%error, "cannot replace a lost batch with an empty one");
                    break;
                }
            }
        }

        if self.sync().is_err() {
            self.roll_back(checkpoint, &mut written_batches);
        }
        outcome
            .replacements
            .extend(written_batches.iter().map(|(entry, _, _)| (lane, entry.number)));
        self.commit(written_batches);
    }
}
