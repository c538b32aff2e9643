//! Delays notifications for a monitor that depends on other monitors (`depends_on`).
//!
//! | Parent state | Child's notification |
//! |---|---|
//! | Down, with an alert that is sent, pending or suppressed | Delayed, because the child is failing for the same reason |
//! | Down, but nobody is being notified | Sent |
//! | Recovered | Delayed until the child fails a check that started after the recovery |
//! | Being confirmed | Delayed until the result arrives, for up to a minute |
//! | Not checked since the child failed | Delayed until the parent's next check, for up to a minute |
//! | Down when its data stopped | Delayed for two more minutes |
//! | No data | Sent, because missing data doesn't explain the failure |
//!
//! - A child that started failing after the parent's data stopped is not delayed.
//! - In a dependency cycle, only the monitors that failed later are delayed.

use super::{Candidate, RECHECK_MS};
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A dependency of an incident's monitor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    /// The monitor's name.
    pub name: String,
    pub state: ParentState,
}

/// Limits a child's grace period after its parent recovers, as a multiple of
/// [`Candidate::recheck_ms`] since the child started failing. Without this limit, a flapping parent
/// could hide the child's failure indefinitely.
const PATIENCE: i64 = 3;

/// How long a child waits for a parent that was down when its data stopped. This is long enough for
/// the parent's agent to reconnect, or for another agent to take over and report.
const NO_DATA_MS: TimeDelta = TimeDelta::from_mins(2);

/// How long a child waits for its parent's next check, or for the parent's alert to be delivered.
pub(super) const UNSEEN_MS: TimeDelta = TimeDelta::from_mins(1);

/// The health of a parent monitor, as it affects dependent monitors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ParentState {
    /// The parent is not down. `since` is when it last recovered from an outage, or 0 if there was
    /// none.
    Well {
        since: Timestamp,
        /// When a region last reported the parent as healthy. Absent from older evidence.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seen_at: Option<Timestamp>,
    },
    /// A quorum of regions reports the parent as down.
    Down,
    /// The parent was down when its results became stale, at `since`.
    Lost { since: Timestamp },
    /// Confirmation checks are running and will finish by `until`.
    Confirming { until: Timestamp },
    /// The parent has no data.
    Unknown,
}

/// A notification delay caused by a parent monitor.
pub(super) struct ParentSuppression<'a> {
    pub(super) until: Timestamp,
    pub(super) why: String,
    pub(super) down: Option<&'a str>,
}

/// Open candidates indexed by name, used to detect dependency cycles.
pub(super) struct Graph<'a>(BTreeMap<&'a str, &'a Candidate>);

impl<'a> Graph<'a> {
    pub(super) fn new(candidates: &'a [Candidate]) -> Self {
        let mut open: Vec<_> = candidates.iter().filter(|candidate| !candidate.resolved).collect();
        // Sort outages last, so that they replace warnings for the same monitor in the map.
        open.sort_by_key(|one| one.paged || one.waiting.iter().any(|waiting| !waiting.quiet));
        Self(open.into_iter().map(|candidate| (candidate.name.as_str(), candidate)).collect())
    }

    pub(super) fn get(&self, name: &str) -> Option<&'a Candidate> {
        self.0.get(name).copied()
    }

    /// Returns `true` if nobody is being notified of `parent`'s outage, even though it isn't
    /// silenced.
    fn is_unheard(&self, parent: &str, now: Timestamp) -> bool {
        self.get(parent).is_some_and(|parent| {
            let is_delayed = !parent.paged && parent.notify_at > Some(now + UNSEEN_MS);
            parent.suppression.is_none() && (parent.is_unheard || is_delayed)
        })
    }

    /// Returns the delay, if any, that a parent imposes on `child` at `now`.
    pub(super) fn suppression_of(
        &self,
        child: &'a Candidate,
        now: Timestamp,
    ) -> Option<ParentSuppression<'a>> {
        let parents = child.parents.iter();
        let mut found = parents.filter_map(|parent| self.suppression_by(child, parent, now));
        let first = found.next()?;
        // Prefer a parent that is currently down, because it explains the failure better than one
        // that has recovered.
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
            // The child started failing after the parent's data stopped, so there is no evidence of
            // a link.
            ParentState::Lost { since } if child.started_at >= since => None,
            // Compare the absolute difference, because `since` can be far in the future if the
            // clock was set back.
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

                // Wait for the parent's next check, in case both failed together and the child was
                // simply checked first.
                let unseen = seen_at.is_some_and(|at| at < child.started_at);
                (unseen && now - child.started_at < UNSEEN_MS).then(|| ParentSuppression {
                    until: now.saturating_add(TimeDelta::from_secs(1)),
                    why: format!("it depends on {name}, which has not been checked since"),
                    down: None,
                })
            }
        }
    }

    /// Returns `true` if `child` and `parent` are in a dependency cycle and `child` failed first.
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
