//! Compares two lists of outages.

use super::Outage;
use crate::correlation::{Scope, Verdict};
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use serde::{Deserialize, Serialize};

/// How the proposed policy changes a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// Users are notified under both policies.
    Same,
    /// The proposed policy avoids an unnecessary notification.
    Saved,
    /// Users are only notified under the proposed policy.
    New,
    /// The proposed policy drops a notification for an outage that affected every region or that a
    /// user acknowledged.
    Missed,
}
words!(
    /// How the proposed policy changes a notification.
    Difference,
    "difference",
    Same = "same",
    Saved = "saved",
    New = "new",
    Missed = "missed"
);

/// Compares an outage's notification under the proposed policy with the baseline. Either side may
/// be absent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compared {
    pub difference: Difference,
    /// The index of the outage in the proposed list.
    pub proposed: Option<usize>,
    /// The index of the outage in the baseline list.
    pub other: Option<usize>,
    /// The start of the first failed check in either list.
    pub first_failed_at: Timestamp,
    /// Time from the first failed check to the notification under the proposed policy.
    pub proposed_delay_ms: Option<TimeDelta>,
    pub other_delay_ms: Option<TimeDelta>,
    pub why: String,
}

/// Pairs up the notified outages in both lists, and returns the comparisons in chronological order.
///
/// Each baseline outage is paired with the first unmatched proposed outage that overlaps it. Open
/// outages are treated as lasting indefinitely.
pub fn compare(proposed: &[Outage], other: &[Outage]) -> Vec<Compared> {
    let notified = |outages: &[Outage]| -> Vec<(usize, Timestamp)> {
        let paged = outages.iter().enumerate();
        paged.filter_map(|(index, outage)| Some((index, outage.paged_at()?))).collect()
    };
    let mut free = notified(proposed);
    let mut compared = Vec::new();

    for (index, notified_at) in notified(other) {
        let was = &other[index];
        let found = free.iter().position(|(new, _)| overlaps(&proposed[*new], was));
        let pair = found.map(|position| free.remove(position));
        let first_failed_at = pair.map_or(was.first_failed_at, |(new, _)| {
            proposed[new].first_failed_at.min(was.first_failed_at)
        });
        let (difference, why) = match pair {
            Some(_) => (Difference::Same, "people are notified with either policy".to_owned()),
            None => lost(was, proposed),
        };
        compared.push(Compared {
            difference,
            proposed: pair.map(|(new, _)| new),
            other: Some(index),
            first_failed_at,
            proposed_delay_ms: pair.map(|(_, at)| at - first_failed_at),
            other_delay_ms: Some(notified_at - first_failed_at),
            why,
        });
    }

    for (index, notified_at) in free {
        let outage = &proposed[index];
        let seen = other.iter().any(|was| overlaps(outage, was));
        let why = match seen {
            true => "there was an incident, and it had no notification of its own",
            false => "there was no incident",
        };
        compared.push(Compared {
            difference: Difference::New,
            proposed: Some(index),
            other: None,
            first_failed_at: outage.first_failed_at,
            proposed_delay_ms: Some(notified_at - outage.first_failed_at),
            other_delay_ms: None,
            why: why.to_owned(),
        });
    }

    compared.sort_by_key(|line| line.first_failed_at);
    compared
}

/// Classifies and explains a notification that the proposed policy would not send.
fn lost(was: &Outage, proposed: &[Outage]) -> (Difference, String) {
    let covering = proposed.iter().find(|outage| overlaps(outage, was));
    if covering.is_some_and(|outage| outage.paged_at().is_some()) {
        let why = "it belongs to an outage that people know of";
        return (Difference::Saved, why.to_owned());
    }

    let stays = match covering {
        Some(_) => "the incident would stay below the quorum",
        None => "there would be no incident",
    };
    let missed = if was.acknowledged {
        Some("although somebody acknowledged it")
    } else if was.verdict == Verdict::Down && was.scope == Scope::Global {
        Some("although every region with data failed")
    } else {
        None
    };
    match missed {
        Some(real) => (Difference::Missed, format!("{stays}, {real}")),
        None => (Difference::Saved, format!("{stays}, and some region always saw it healthy")),
    }
}

fn overlaps(a: &Outage, b: &Outage) -> bool {
    let end = |outage: &Outage| outage.resolved_at.unwrap_or(Timestamp::MAX);
    a.first_failed_at <= end(b) && b.first_failed_at <= end(a)
}
