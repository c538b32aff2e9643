//! Compares two lists of outages.

use super::Outage;
use crate::correlation::{Scope, Verdict};
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use serde::{Deserialize, Serialize};

/// How two lists differ in one notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// People are notified either way.
    Same,
    /// People were notified and would not be, and nobody would miss it.
    Saved,
    /// People were not notified and would be.
    New,
    /// People were notified and would not be, although every region saw the failure or somebody
    /// took care of it.
    Missed,
}
words!(
    /// How a notification differs with the proposed policy.
    Difference,
    "difference",
    Same = "same",
    Saved = "saved",
    New = "new",
    Missed = "missed"
);

/// A notification of either list, or of both.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compared {
    pub difference: Difference,
    /// The index of the outage in the proposed list.
    pub proposed: Option<usize>,
    /// The index of the outage in the other list.
    pub other: Option<usize>,
    /// The start of the first failed check in either list.
    pub first_failed_at: Timestamp,
    /// The time from there to the notification, ms.
    pub proposed_delay_ms: Option<TimeDelta>,
    pub other_delay_ms: Option<TimeDelta>,
    pub why: String,
}

/// Compares the outages of both lists that have notifications, in order. An outage belongs to the
/// first one of the other list that overlaps it and has no counterpart yet. An open outage never
/// ends.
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

/// Explains a notification that would not be sent.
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
