//! Runs a backtest and builds its report.

use super::{Compared, Difference, Outage, Read, compare, run, unknowable, within};
use crate::history::{History, ReplayPolicy};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};

/// The parameters of a backtest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// The monitor spec with the proposed policy and regions.
    pub proposed: MonitorSpec,
    /// The monitor spec with its current policy.
    pub present: MonitorSpec,
    /// Start of the reported time range. The replay starts earlier, to pick up streaks and
    /// incidents that were already in progress.
    pub from: Timestamp,
    pub until: Timestamp,
    pub group_wait_ms: TimeDelta,
}

/// The result of a backtest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// One-sentence summary of the result.
    pub summary: String,
    /// Outages under the proposed policy.
    pub proposed: Vec<Outage>,
    /// Outages under the current policy, replayed from the same results.
    pub present: Vec<Outage>,
    /// Outages that actually occurred.
    pub sent: Vec<Outage>,
    pub against_sent: Vec<Compared>,
    pub against_present: Vec<Compared>,
    pub read: Read,
    /// Human-readable limitations of the backtest.
    pub unknown: Vec<String>,
}

/// Runs the backtest and compares its result with the `actual` incidents.
pub fn report(question: &Question, history: &History, sent: Vec<Outage>, read: Read) -> Report {
    let Question { proposed, present, from, until, group_wait_ms } = question;
    let line = |spec| within(run(history, ReplayPolicy::By(spec), *group_wait_ms, *until), *from);
    let (by_proposed, by_present) = (line(proposed), line(present));
    let against_sent = compare(&by_proposed, &sent);
    let against_present = compare(&by_proposed, &by_present);
    Report {
        summary: summary(&by_proposed, &sent, &against_sent),
        unknown: unknowable(history, &read, proposed, *from),
        proposed: by_proposed,
        present: by_present,
        sent,
        against_sent,
        against_present,
        read,
    }
}

/// Counts the comparisons that are classified as `difference`.
pub fn count(compared: &[Compared], difference: Difference) -> usize {
    compared.iter().filter(|line| line.difference == difference).count()
}

fn summary(proposed: &[Outage], sent: &[Outage], compared: &[Compared]) -> String {
    let paged =
        |outages: &[Outage]| outages.iter().filter(|outage| outage.paged_at().is_some()).count();
    let of = |difference| count(compared, difference);
    let outages = if paged(proposed) == 1 { "outage" } else { "outages" };
    format!(
        "This policy would notify people of {} {outages}, and they were notified of {}: \
         {} the same, {} saved, {} new, {} missed.",
        paged(proposed),
        paged(sent),
        of(Difference::Same),
        of(Difference::Saved),
        of(Difference::New),
        of(Difference::Missed),
    )
}
