//! Finds the gaps in a monitor's checks that make an outage's duration an estimate.
//!
//! Checks are missing if the agents stopped, or after a restore.

use super::{Incident, sentence};
use crate::correlation::{FAILURE_RATE, Verdict};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::format_outage_duration;
use crate::uptime::{VerdictChange, merge_ranges};
use std::ops::Range;

/// The shortest gap in checks that makes an outage's duration an estimate.
const MIN_GAP: TimeDelta = TimeDelta::from_secs(90);

/// Returns the gaps in checks just before an outage, during it, or before its recovery.
///
/// Each of the `tails` runs from an outage's last failed check to its end.
pub(crate) fn find_gaps(
    verdicts: &[VerdictChange],
    tails: &[Range<Timestamp>],
    interval: TimeDelta,
) -> Vec<Range<Timestamp>> {
    // A monitor that starts without data has no gap, because it had no earlier verdict.
    let unknown_periods = verdicts.windows(3).filter_map(|changes| match *changes {
        [(_, Some(before)), (from, Some(Verdict::Unknown)), (until, Some(after))] => {
            [before, after].contains(&Verdict::Down).then_some(from..until)
        }
        _ => None,
    });
    let mut gaps = merge_ranges(unknown_periods.chain(tails.iter().cloned()).collect());
    gaps.retain(|gap| gap.end - gap.start > interval.saturating_mul(2).max(MIN_GAP));
    gaps
}

impl Incident {
    /// Returns `true` if one of the gaps from [`find_gaps`] makes this incident's duration an estimate.
    pub(crate) fn is_affected_by(&self, gap: &Range<Timestamp>) -> bool {
        self.cause.as_deref() != Some(FAILURE_RATE)
            && self.started_at <= gap.end
            && self.ended_at().is_none_or(|ended_at| gap.start < ended_at)
    }

    /// Returns the summary that this incident would have if its duration were, or weren't, an estimate.
    pub(crate) fn summary_with_estimate(&self, is_estimate: bool) -> String {
        let Some((ended_at, recovery)) = self.ended_at().zip(self.details.recovery.as_ref()) else {
            return self.summary.clone();
        };
        let duration_text = format_outage_duration(ended_at - self.started_at, is_estimate);
        sentence::format_recovery(&self.subject_name, &duration_text, recovery, self.details.delay)
    }

    /// Returns `true` if checks are missing around a resolved outage.
    ///
    /// A recovery notification can't rely on [`gap_ended_at`](super::Details::gap_ended_at),
    /// because it may be sent before the history is recalculated.
    pub fn has_unchecked_period(
        &self,
        verdicts: &[VerdictChange],
        last_failed_at: Option<Timestamp>,
        interval: TimeDelta,
    ) -> bool {
        let Some(ended_at) = self.ended_at().filter(|_| self.paged) else { return false };
        let tail = last_failed_at.map(|at| at..ended_at);
        find_gaps(verdicts, tail.as_slice(), interval).iter().any(|gap| self.is_affected_by(gap))
    }
}
