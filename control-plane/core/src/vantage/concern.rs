//! Selects the subset of the input to store as evidence for a subject's incident.
//!
//! An input within the size limit is stored in full. A larger input is truncated, preferring
//! targets that fail for the subject, then targets that are healthy for it, then other agents'
//! targets, with the most recent first in each category. The truncated input gives the same
//! decision, with smaller counts.

use super::{Agent, Input, Look, Watch};
use crate::subject::SubjectKind;
use crate::time::Timestamp;
use std::cmp::Reverse;
use std::collections::BTreeSet;

impl Input {
    /// Returns `true` if the subject is an enrolled agent, or a region with an enrolled agent.
    pub fn takes_part(&self, subject: SubjectKind, id: &str) -> bool {
        self.agents.iter().any(|agent| is_of(agent, subject, id))
    }

    /// Returns the input relevant to a subject, truncated to `limit` targets, and the number of
    /// targets omitted.
    pub fn about(&self, subject: SubjectKind, id: &str, limit: usize) -> (Self, usize) {
        let is_it = |agent: &&Agent| is_of(agent, subject, id);
        let own: BTreeSet<&str> =
            self.agents.iter().filter(is_it).map(|agent| agent.id.as_str()).collect();
        let regions: BTreeSet<&str> =
            self.agents.iter().filter(is_it).map(|agent| agent.region_id.as_str()).collect();

        let mut watches: Vec<&Watch> = self.watches.iter().collect();
        // Drop targets without observations, which provide no evidence about any agent.
        watches.retain(|watch| !watch.seats.is_empty());
        if watches.len() > limit {
            watches.sort_by_key(|watch| order(watch, &own));
        }
        let left_out = watches.len().saturating_sub(limit);
        watches.truncate(limit);

        let looks = watches.iter().flat_map(|watch| &watch.seats);
        let witnesses: BTreeSet<&str> = looks.map(|look| look.agent.as_str()).collect();
        let concerned = |agent: &&Agent| {
            regions.contains(agent.region_id.as_str()) || witnesses.contains(agent.id.as_str())
        };
        let part = Self {
            agents: self.agents.iter().filter(concerned).cloned().collect(),
            watches: watches.into_iter().cloned().collect(),
            open: self.open.clone(),
        };
        (part, left_out)
    }
}

pub(super) fn is_of(agent: &Agent, subject: SubjectKind, id: &str) -> bool {
    match subject {
        SubjectKind::Region => agent.region_id == id,
        _ => agent.id == id,
    }
}

/// Returns a sort key that ranks the subject's failing targets first, then its healthy targets,
/// then the rest. Recent observations come first within each rank.
fn order(watch: &Watch, own: &BTreeSet<&str>) -> (u8, Reverse<Option<Timestamp>>) {
    let looks = || watch.seats.iter().filter(|look: &&Look| own.contains(look.agent.as_str()));
    let rank = match looks().next() {
        Some(_) if looks().any(|look| look.failing_since.is_some()) => 0,
        Some(_) => 1,
        None => 2,
    };
    (rank, Reverse(looks().map(|look| look.at).max()))
}
