//! Tracks which parts of a monitor's status history are backed by check results.
//!
//! A stored status applies until the next one is stored. Nothing is stored while HyperVerge is
//! stopped, so the last status would appear to continue. Readers must therefore trust a status only
//! until its last result goes stale.

use super::{State, Timeline, VerdictChange};
use crate::time::{TimeDelta, Timestamp};
use std::ops::Range;

/// Describes the gaps in a monitor's verdict history. The default value has no gaps.
#[derive(Debug, Clone, Default)]
pub struct HistoryCoverage {
    /// The latest time up to which any of the monitor's agents has reported.
    pub reported_through: Option<Timestamp>,
    /// Periods when no gateway was running, whose results aren't in the history yet.
    pub gateway_outages: Vec<Range<Timestamp>>,
    /// When a heartbeat monitor's next evaluation was due, if that evaluation is overdue.
    pub overdue_at: Option<Timestamp>,
    pub stale_after: TimeDelta,
}

impl HistoryCoverage {
    /// Builds a timeline from stored verdict changes, marking periods without fresh results as
    /// unknown.
    pub fn timeline(&self, changes: &[VerdictChange]) -> Timeline {
        let gaps = self
            .gateway_outages
            .iter()
            .cloned()
            .chain(self.reported_through.map(|at| at..Timestamp::MAX));
        let stale_periods = gaps.map(|gap| gap.start.saturating_add(self.stale_after)..gap.end);
        let unobserved_periods =
            Vec::from_iter(stale_periods.chain(self.overdue_at.map(|at| at..Timestamp::MAX)));
        Timeline::from_verdicts(changes)
            .overlay(&unobserved_periods, State::Unknown)
            .mark_unresolved_outages()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::correlation::Verdict;
    use crate::time::units::{ms, ts};

    #[test]
    fn verdict_expires_when_results_go_stale() {
        let changes = [(ts(0), Some(Verdict::Up)), (ts(500), Some(Verdict::Down))];
        let gateway_outages = vec![ts(100)..ts(300), ts(400)..ts(405)];
        let coverage = HistoryCoverage {
            reported_through: Some(ts(600)),
            gateway_outages,
            stale_after: ms(10),
            ..HistoryCoverage::default()
        };
        let timeline = coverage.timeline(&changes);
        let time = timeline.time_spent(ts(0)..ts(1_000));
        assert_eq!((time.up, time.down, time.unknown), (ms(310), ms(110), ms(580)));
        assert_eq!(
            [200, 700].map(|at| timeline.state_at(ts(at))),
            [State::Unknown, State::Unresolved]
        );
    }
}
