//! Delays notifications for a monitor that depends on other monitors (`depends_on`).
//!
//! | Parent state | Child's notification |
//! |---|---|
//! | Down, with an alert that is sent, pending or suppressed | Delayed, because the child is failing for the same reason |
//! | Down, but nobody is being notified | Sent |
//! | Recovered | Delayed until the child fails a check that started after the recovery |
//! | Its latest check failed, or it is being confirmed | Delayed until the result arrives, for up to a minute |
//! | Not checked since the child failed | Delayed while the parent is checked, for up to a minute |
//! | Down when its data stopped | Delayed for two more minutes |
//! | No data | Sent, because missing data doesn't explain the failure |
//!
//! - A parent only delays alerts of its own severity or lower.
//! - A parent that is silenced or in maintenance only suppresses its own team's alerts.
//! - A child that started failing after the parent's data stopped is not delayed.
//! - In a dependency cycle, only the monitors that failed later are delayed.

use super::{Candidate, RECHECK_INTERVAL};
use crate::correlation::{Scope, Verdict};
use crate::incident::severity;
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A dependency of an incident's monitor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    /// The monitor's name.
    pub name: String,
    pub state: ParentState,
    /// Whether the parent's outages are less severe than the child's alert, and can't suppress it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_less_severe: bool,
    /// Whether the parent's `team` label differs from the child's.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_in_other_team: bool,
}

/// Returns `true` if an outage of a monitor with `parent_labels` suppresses a dependent monitor's
/// alert. Otherwise, a warning in a chat channel could replace somebody's page.
pub fn outage_suppresses(
    parent_labels: &BTreeMap<String, String>,
    alert_severity: Severity,
) -> bool {
    severity(Verdict::Down, Scope::Global, parent_labels) >= alert_severity
}

impl Candidate {
    /// Returns the parents that may have failed together with this monitor, but whose checks
    /// haven't shown yet whether they are down.
    pub(super) fn unchecked_parents(&self, now: Timestamp) -> impl Iterator<Item = &Parent> {
        self.suppressing_parents().filter(move |parent| match parent.state {
            ParentState::Confirming { until } => now < until,
            ParentState::Healthy { last_healthy_at, .. } => {
                self.awaits_parent_check(last_healthy_at, now)
            }
            ParentState::Down | ParentState::StaleWhileDown { .. } | ParentState::Unknown => false,
        })
    }

    fn suppressing_parents(&self) -> impl Iterator<Item = &Parent> {
        self.parents.iter().filter(|parent| !parent.is_less_severe)
    }

    /// Returns when to reconsider the alert, if it must still wait because a parent recovered at
    /// `recovered_at`.
    fn delay_after_parent_recovery(
        &self,
        recovered_at: Timestamp,
        now: Timestamp,
    ) -> Option<Timestamp> {
        if recovered_at <= self.started_at {
            return None;
        }

        let can_be_checked = self.latest_results.is_some() && !self.resolved;
        let max_grace_period = if can_be_checked { RECONNECT_GRACE_PERIOD } else { TimeDelta::MAX };
        let grace_ends_at = recovered_at.saturating_add(self.recovery_window.min(max_grace_period));
        let max_age = self.recovery_window.saturating_mul(MAX_GRACE_PERIOD_MULTIPLIER);
        let recheck_at = now.saturating_add(RECHECK_INTERVAL);
        if now < grace_ends_at && now - self.started_at <= max_age {
            return Some(grace_ends_at.min(recheck_at));
        }

        // An alert that was suppressed gets a new check, so it needn't wait for a scheduled one.
        let gets_fresh_check =
            can_be_checked && !self.suppression_phase.is_none() && now >= grace_ends_at;
        let lacks_later_failure = self.quorum_failed_at.is_some_and(|at| at <= recovered_at);
        (lacks_later_failure && !gets_fresh_check).then_some(recheck_at)
    }

    /// Returns `true` if both monitors may have failed together, and this one was checked first.
    fn awaits_parent_check(&self, parent_healthy_at: Option<Timestamp>, now: Timestamp) -> bool {
        parent_healthy_at.is_some_and(|at| at < self.started_at)
            && now - self.started_at < PARENT_WAIT_TIMEOUT
    }
}

/// Limits how long a monitor's alert is delayed after its dependency recovers. The limit is this
/// many times [`Candidate::recovery_window`], measured from when the monitor started failing.
///
/// Without it, a flapping dependency could hide the failure indefinitely.
const MAX_GRACE_PERIOD_MULTIPLIER: i64 = 3;

/// How long a monitor's target gets to reconnect to a recovered dependency before it is checked.
pub(super) const RECONNECT_GRACE_PERIOD: TimeDelta = TimeDelta::from_secs(30);

/// How long to delay a monitor's alert if its dependency was down and then stopped reporting. This
/// gives the dependency's agent time to reconnect, or another agent time to take over and report.
const PARENT_NO_DATA_TIMEOUT: TimeDelta = TimeDelta::from_mins(2);

/// How long a child waits for its parent's next check, or for the parent's alert to be delivered.
pub(super) const PARENT_WAIT_TIMEOUT: TimeDelta = TimeDelta::from_mins(1);

/// The health of a parent monitor, as it affects dependent monitors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ParentState {
    /// The parent monitor is not down. `since` is when it last recovered from an outage, or the
    /// Unix epoch if there was none.
    #[serde(rename = "well")]
    Healthy {
        since: Timestamp,
        /// When a region last reported the parent as healthy. Absent from older evidence.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[serde(rename = "seen_at")]
        last_healthy_at: Option<Timestamp>,
    },
    /// A quorum of regions reports the parent as down.
    Down,
    /// The parent was down when its results became stale, at `since`.
    #[serde(rename = "lost")]
    StaleWhileDown { since: Timestamp },
    /// Confirmation checks are running and will finish by `until`.
    Confirming { until: Timestamp },
    /// The parent has no data.
    Unknown,
}

/// A notification delay caused by a parent monitor.
pub(super) struct ParentSuppression<'a> {
    pub(super) until: Timestamp,
    pub(super) explanation: String,
    pub(super) down_parent: Option<&'a str>,
}

/// Open candidates indexed by name, used to detect dependency cycles.
pub(super) struct DependencyGraph<'a>(BTreeMap<&'a str, &'a Candidate>);

impl<'a> DependencyGraph<'a> {
    pub(super) fn new(candidates: &'a [Candidate]) -> Self {
        let mut open_candidates: Vec<_> =
            candidates.iter().filter(|candidate| !candidate.resolved).collect();
        // Sort outages last, so that they replace warnings for the same monitor in the map.
        open_candidates.sort_by_key(|candidate| {
            candidate.paged
                || candidate.pending.iter().any(|notification| !notification.is_low_priority)
        });
        Self(
            open_candidates
                .into_iter()
                .map(|candidate| (candidate.name.as_str(), candidate))
                .collect(),
        )
    }

    pub(super) fn get(&self, name: &str) -> Option<&'a Candidate> {
        self.0.get(name).copied()
    }

    /// Returns `true` if nobody is being notified of `parent`'s outage, even though it isn't
    /// silenced.
    fn is_outage_unreported(&self, parent: &str, now: Timestamp) -> bool {
        self.get(parent).is_some_and(|parent| {
            let is_delayed = !parent.paged && parent.notify_at > Some(now + PARENT_WAIT_TIMEOUT);
            parent.suppression.is_none() && (parent.is_undelivered || is_delayed)
        })
    }

    /// Returns `true` if a silence or maintenance window mutes the monitor's outage, either
    /// directly or through dependencies within its team.
    fn is_outage_silenced(&self, name: &str) -> bool {
        let mut visited = BTreeSet::new();
        let mut stack = Vec::from_iter(self.get(name));
        while let Some(candidate) = stack.pop() {
            if candidate.suppression.is_some() {
                return true;
            }
            if !candidate.paged && visited.insert(candidate.name.as_str()) {
                let parents = candidate
                    .suppressing_parents()
                    .filter(|parent| !parent.is_in_other_team && parent.state == ParentState::Down);
                stack.extend(parents.filter_map(|parent| self.get(&parent.name)));
            }
        }
        false
    }

    /// Returns the delay, if any, that a parent imposes on `child` at `now`.
    pub(super) fn find_suppression(
        &self,
        child: &'a Candidate,
        now: Timestamp,
    ) -> Option<ParentSuppression<'a>> {
        let parents = child.suppressing_parents();
        let mut suppressions =
            parents.filter_map(|parent| self.suppression_from_parent(child, parent, now));
        let first_suppression = suppressions.next()?;
        // Prefer a parent that is currently down, because it explains the failure better than one
        // that has recovered.
        Some(if first_suppression.down_parent.is_some() {
            first_suppression
        } else {
            suppressions.find(|other| other.down_parent.is_some()).unwrap_or(first_suppression)
        })
    }

    fn suppression_from_parent(
        &self,
        child: &'a Candidate,
        parent: &'a Parent,
        now: Timestamp,
    ) -> Option<ParentSuppression<'a>> {
        let name = &parent.name;
        let until = now.saturating_add(RECHECK_INTERVAL);
        match parent.state {
            ParentState::Unknown => None,
            ParentState::Down | ParentState::StaleWhileDown { .. }
                if self.failed_first_in_cycle(child, name)
                    || self.is_outage_unreported(name, now)
                    || (parent.is_in_other_team && self.is_outage_silenced(name)) =>
            {
                None
            }
            ParentState::Down => Some(ParentSuppression {
                until,
                explanation: format!("dependency {name} is down"),
                down_parent: Some(name),
            }),
            // The child started failing after the parent's data stopped, so there is no evidence of
            // a link.
            ParentState::StaleWhileDown { since } if child.started_at >= since => None,
            // Compare the absolute difference, because `since` can be far in the future if the
            // clock was set back.
            ParentState::StaleWhileDown { since }
                if (now - since).abs() >= PARENT_NO_DATA_TIMEOUT =>
            {
                None
            }
            ParentState::StaleWhileDown { since } => Some(ParentSuppression {
                until: since.saturating_add(PARENT_NO_DATA_TIMEOUT).min(until),
                explanation: format!("dependency {name} was down when it was last checked"),
                down_parent: Some(name),
            }),
            ParentState::Confirming { until } if now >= until => None,
            ParentState::Confirming { .. } if self.failed_first_in_cycle(child, name) => None,
            ParentState::Confirming { until } => Some(ParentSuppression {
                until: now.saturating_add(TimeDelta::from_secs(1)).min(until),
                explanation: format!("waiting to confirm whether dependency {name} is down"),
                down_parent: None,
            }),
            ParentState::Healthy { since, last_healthy_at } => {
                if let Some(until) = child.delay_after_parent_recovery(since, now) {
                    return Some(ParentSuppression {
                        until,
                        explanation: format!("dependency {name} has only just recovered"),
                        down_parent: None,
                    });
                }

                child.awaits_parent_check(last_healthy_at, now).then(|| ParentSuppression {
                    until: now.saturating_add(TimeDelta::from_secs(1)),
                    explanation: format!("waiting for a new check of dependency {name}"),
                    down_parent: None,
                })
            }
        }
    }

    /// Returns `true` if `child` and `parent` are in a dependency cycle and `child` failed first.
    fn failed_first_in_cycle(&self, child: &Candidate, parent: &str) -> bool {
        let Some(parent) = self.0.get(parent) else { return false };
        self.depends_on(parent, &child.name)
            && (child.started_at, &child.name) < (parent.started_at, &parent.name)
    }

    fn depends_on(&self, from: &'a Candidate, name: &str) -> bool {
        let mut visited = BTreeSet::new();
        let mut stack = vec![from];
        while let Some(candidate) = stack.pop() {
            if candidate.name == name {
                return true;
            }
            if visited.insert(candidate.name.as_str()) {
                let parents = candidate.parents.iter();
                stack.extend(parents.filter_map(|parent| self.0.get(parent.name.as_str())));
            }
        }
        false
    }
}
