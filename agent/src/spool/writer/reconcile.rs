//! Aligns each lane's sequence numbers with those the control plane expects.

use super::Writer;
use crate::spool::Reconciliation;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::batch::DraftBatch;
use hyperverge_agent_core::spool::ReconcileOutcome;
use hyperverge_logging::{error, info, warn};

impl Writer {
    pub(super) fn reconcile(&mut self, live: Option<u64>, backlog: Option<u64>) -> Reconciliation {
        let mut outcome = Reconciliation::default();
        for (lane, expected) in [(Lane::Live, live), (Lane::Backlog, backlog)] {
            let Some(expected) = expected else { continue };
            let found = self.spool.reconcile(lane, expected);
            match found {
                ReconcileOutcome::InSync => {}
                ReconcileOutcome::SkippedAhead { from, to } => {
                    info!(
                        lane = lane.as_str(),
                        from, to, "batch numbers continue from the control plane's position"
                    );
                    outcome.begin.push((lane, to));
                }
                ReconcileOutcome::FillGap { first, last } => self.fill(lane, first, last, &mut outcome),
                ReconcileOutcome::GapTooLarge { expected, first_available: held } => {
                    error!(
                        lane = lane.as_str(),
                        expected, held, "the control plane expects batches that are gone"
                    );
                }
            }
        }

        if live.is_some() && backlog.is_some() && !self.numbers_known {
            self.numbers_known = true;
            self.save_meta();
        }
        self.publish();
        outcome
    }

    /// Seals empty batches to replace batches that were lost before being acknowledged, so that the
    /// gap doesn't block the lane.
    fn fill(&mut self, lane: Lane, first: u64, last: u64, outcome: &mut Reconciliation) {
        warn!(
            lane = lane.as_str(),
            first, last, "batches were lost on disk; their numbers are filled"
        );

        let before = self.current.as_ref().map(|current| (current.id, current.bytes));
        let mut sealed = Vec::new();
        for number in first..=last {
            match self.append_as(lane, number, &mut DraftBatch::default(), 0, None) {
                Ok((place, envelope)) => sealed.push((place, envelope, DraftBatch::default())),
                Err(error) => {
                    error!(%error, "cannot replace a lost batch with an empty one");
                    break;
                }
            }
        }

        if self.sync().is_err() {
            self.take_back(before, &mut sealed);
        }
        outcome.filled.extend(sealed.iter().map(|(place, _, _)| (lane, place.number)));
        self.commit(sealed);
    }
}
