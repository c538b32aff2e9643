//! Delays the notifications of a monitor that depends on others (`depends_on`).
//!
//! | parent | notification of the child |
//! |---|---|
//! | is down, and its alert is held, on its way or suppressed | waits, because the child fails for the same reason |
//! | is down, and nobody hears of that | is sent |
//! | is up again | waits for a failed check of the child that began after that |
//! | is being confirmed | waits for the result, a minute at most |
//! | was not checked since the child failed | waits for its next check, a minute at most |
//! | was down when its data ended | waits for two more minutes |
//! | has no data | is sent, because missing data explains nothing |
//!
//! - A child that began to fail after the parent's data ended does not wait.
//! - If monitors depend on each other in a circle, only those that failed later wait.

use super::{Candidate, RECHECK_MS};
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A monitor that the monitor of an incident depends on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    /// The monitor's name.
    pub name: String,
    pub state: ParentState,
}

/// A child that has failed for this many times [`Candidate::recheck_ms`] gets no more time to recover
/// after its parent. Otherwise a parent that keeps failing and recovering would hide it.
const PATIENCE: i64 = 3;

/// How long a child waits for a parent that was down when its data ended, ms. By then, its agent
/// has reconnected, or another agent has taken over and reported.
const NO_DATA_MS: TimeDelta = TimeDelta::from_mins(2);

/// How long a child waits for the next check of its parent, or for its alert, ms.
pub(super) const UNSEEN_MS: TimeDelta = TimeDelta::from_mins(1);

/// The state of a parent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ParentState {
    /// Not down. `since`: when it last recovered from being down, or 0.
    Well {
        since: Timestamp,
        /// When a region last saw it healthy. Older evidence does not have this.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seen_at: Option<Timestamp>,
    },
    /// It is down by its quorum.
    Down,
    /// It was down when its results became too old, at `since`.
    Lost { since: Timestamp },
    /// Confirmation checks run, which end by `until`.
    Confirming { until: Timestamp },
    /// It has no data.
    Unknown,
}

/// Until when a candidate waits, why, and which parent is down.
pub(super) struct ParentSuppression<'a> {
    pub(super) until: Timestamp,
    pub(super) why: String,
    pub(super) down: Option<&'a str>,
}

/// The open candidates by name, to find circles of dependencies.
pub(super) struct Graph<'a>(BTreeMap<&'a str, &'a Candidate>);

impl<'a> Graph<'a> {
    pub(super) fn new(candidates: &'a [Candidate]) -> Self {
        let mut open: Vec<_> = candidates.iter().filter(|candidate| !candidate.resolved).collect();
        // An outage replaces the warnings of its monitor.
        open.sort_by_key(|one| one.paged || one.waiting.iter().any(|waiting| !waiting.quiet));
        Self(open.into_iter().map(|candidate| (candidate.name.as_str(), candidate)).collect())
    }

    pub(super) fn get(&self, name: &str) -> Option<&'a Candidate> {
        self.0.get(name).copied()
    }

    /// Whether nobody hears of the outage of `parent`, although nobody has silenced it.
    fn is_unheard(&self, parent: &str, now: Timestamp) -> bool {
        self.get(parent).is_some_and(|parent| {
            let is_delayed = !parent.paged && parent.notify_at > Some(now + UNSEEN_MS);
            parent.suppression.is_none() && (parent.is_unheard || is_delayed)
        })
    }

    /// Whether `child` waits for a parent at `now`.
    pub(super) fn suppression_of(
        &self,
        child: &'a Candidate,
        now: Timestamp,
    ) -> Option<ParentSuppression<'a>> {
        let parents = child.parents.iter();
        let mut found = parents.filter_map(|parent| self.suppression_by(child, parent, now));
        let first = found.next()?;
        // A parent that is down explains more than one that was down.
        Some(if first.down.is_some() {
            first
        } else {
            found.find(|other| other.down.is_some()).unwrap_or(first)
        })
    }

    fn suppression_by(
        &self,
        child: &'a Candidate,
        parent: &'a Parent,
        now: Timestamp,
    ) -> Option<ParentSuppression<'a>> {
        let name = &parent.name;
        let until = now.saturating_add(RECHECK_MS);
        match parent.state {
            ParentState::Unknown => None,
            ParentState::Down | ParentState::Lost { .. }
                if self.comes_first(child, name) || self.is_unheard(name, now) =>
            {
                None
            }
            ParentState::Down => Some(ParentSuppression {
                until,
                why: format!("it depends on {name}, which is down"),
                down: Some(name),
            }),
            // The child began to fail after the parent's data ended, so nothing connects the two.
            ParentState::Lost { since } if child.started_at >= since => None,
            // A time far in the future comes from before the clock was set back.
            ParentState::Lost { since } if (now - since).abs() >= NO_DATA_MS => None,
            ParentState::Lost { since } => Some(ParentSuppression {
                until: since.saturating_add(NO_DATA_MS).min(until),
                why: format!("it depends on {name}, which was down when it was last seen"),
                down: Some(name),
            }),
            ParentState::Confirming { until } if now >= until => None,
            ParentState::Confirming { .. } if self.comes_first(child, name) => None,
            ParentState::Confirming { until } => Some(ParentSuppression {
                until: now.saturating_add(TimeDelta::from_secs(1)).min(until),
                why: format!("it depends on {name}, whose own failure is being confirmed"),
                down: None,
            }),
            ParentState::Well { since, seen_at } => {
                let known_at = since.saturating_add(child.recheck_ms);
                let fell_together = since > child.started_at;
                let patience = child.recheck_ms.saturating_mul(PATIENCE);
                let patient = now - child.started_at <= patience;
                let is_early = patient && now < known_at;
                if fell_together && (is_early || child.failed_at.is_some_and(|at| at <= since)) {
                    return Some(ParentSuppression {
                        until: if is_early { known_at.min(until) } else { until },
                        why: format!("{name}, which it depends on, has just come back"),
                        down: None,
                    });
                }
                // Both may have failed at once, and the child was checked first.
                let unseen = seen_at.is_some_and(|at| at < child.started_at);
                (unseen && now - child.started_at < UNSEEN_MS).then(|| ParentSuppression {
                    until: now.saturating_add(TimeDelta::from_secs(1)),
                    why: format!("it depends on {name}, which has not been checked since"),
                    down: None,
                })
            }
        }
    }

    /// Whether `child` and its parent depend on each other, and the child began first.
    fn comes_first(&self, child: &Candidate, parent: &str) -> bool {
        let Some(parent) = self.0.get(parent) else { return false };
        self.reaches(parent, &child.name)
            && (child.started_at, &child.name) < (parent.started_at, &parent.name)
    }

    fn reaches(&self, from: &'a Candidate, name: &str) -> bool {
        let mut seen = BTreeSet::new();
        let mut next = vec![from];
        while let Some(candidate) = next.pop() {
            if candidate.name == name {
                return true;
            }
            if seen.insert(candidate.name.as_str()) {
                let parents = candidate.parents.iter();
                next.extend(parents.filter_map(|parent| self.0.get(parent.name.as_str())));
            }
        }
        false
    }
}
