//! The result of a backtest.

use super::{Compared, Difference, Outage, Read, compare, run, unknowable, within};
use crate::history::{History, ReplayPolicy};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};

/// The input of a backtest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// The monitor with the policy and the regions that are proposed.
    pub proposed: MonitorSpec,
    /// The monitor with its present policy.
    pub present: MonitorSpec,
    /// Outages and notifications count from here. The history begins earlier, so that streaks and
    /// open incidents are known.
    pub from: Timestamp,
    pub until: Timestamp,
    pub group_wait_ms: TimeDelta,
}

/// The result of a backtest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// One sentence.
    pub summary: String,
    /// By the proposed policy.
    pub proposed: Vec<Outage>,
    /// By the present policy, from the same results.
    pub present: Vec<Outage>,
    /// What really happened.
    pub sent: Vec<Outage>,
    pub against_sent: Vec<Compared>,
    pub against_present: Vec<Compared>,
    pub read: Read,
    /// What the backtest cannot know, in sentences.
    pub unknown: Vec<String>,
}

/// Runs the backtest. `sent` are the incidents that really happened.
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

/// How many notifications have this difference.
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
