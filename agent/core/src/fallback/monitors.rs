//! Tracks which of the plan's monitors are failing, as seen by this agent alone.

use crate::limits::FALLBACK_NEXT_RESULT_WAIT_MS;
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::wire::{FallbackMonitors, Outcome, Period, ResultRow};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// A monitor that has failed a check and hasn't recovered since.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Failure {
    pub(super) name: String,
    /// A description such as `HTTP 503`. Never contains text from the target.
    pub(super) cause: String,
    pub(super) failures: u32,
    successes: u32,
    /// In control plane time.
    last_failed_ms: i64,
    /// The first failure, or the first after a suppression, in control plane time.
    pub(super) since_ms: i64,
    was_overdue: bool,
}

impl Failure {
    /// Returns `true` once the failure has waited too long for another result. Without the control
    /// plane there are no confirmation checks, so reaching `fail_after` can take hours.
    fn is_overdue(&self, control_ms: i64) -> bool {
        self.was_overdue || control_ms - self.last_failed_ms >= FALLBACK_NEXT_RESULT_WAIT_MS
    }
}

/// The state of one channel's monitors. Suppressed monitors are left out.
#[derive(Debug, Default)]
pub(super) struct Summary<'a> {
    pub(super) monitor_count: usize,
    pub(super) failing: BTreeMap<Uuid, &'a Failure>,
    /// The monitors in `failing` that haven't reached `fail_after`.
    pub(super) unconfirmed: BTreeSet<Uuid>,
    /// Monitors whose latest check failed, but that are still waiting for another result.
    pub(super) pending_count: usize,
    /// Monitors that are left out because they are silenced or in maintenance.
    pub(super) suppressed_count: usize,
}

#[derive(Debug, Default)]
pub(super) struct Monitors {
    groups: Vec<FallbackMonitors>,
    /// Indices into `groups`, keyed by monitor ID.
    group_indices: BTreeMap<Uuid, usize>,
    pub(super) failures: BTreeMap<Uuid, Failure>,
}

impl Monitors {
    pub(super) fn set_groups(&mut self, groups: Vec<FallbackMonitors>) {
        self.group_indices.clear();
        for (index, group) in groups.iter().enumerate() {
            self.group_indices
                .extend(monitor_ids(group).iter().map(|id| (Uuid::from_bytes(*id), index)));
        }
        self.groups = groups;
        self.failures.retain(|id, _| self.group_indices.contains_key(id));
    }

    /// Records a check result. Returns `true` if the change is worth saving.
    pub(super) fn record(&mut self, name: &str, row: &ResultRow, control_ms: i64) -> bool {
        let Ok(id) = Uuid::from_slice(&row.monitor_id) else { return false };
        let Some(index) = self.group_indices.get(&id) else { return false };
        let group = &self.groups[*index];

        match row.outcome() {
            Outcome::Fail => {
                let failure = self.failures.entry(id).or_default();
                let is_new = failure.failures == 0 || is_suppressed(group, failure.last_failed_ms);
                *failure = Failure {
                    name: name.to_owned(),
                    cause: describe_cause(row),
                    failures: failure.failures.saturating_add(1),
                    successes: 0,
                    last_failed_ms: control_ms,
                    since_ms: if is_new { control_ms } else { failure.since_ms },
                    was_overdue: !is_new && failure.is_overdue(control_ms),
                };
                failure.failures <= group.fail_after
            }
            Outcome::Ok | Outcome::Degraded => {
                let Some(failure) = self.failures.get_mut(&id) else { return false };
                failure.successes += 1;
                if failure.failures < group.fail_after || failure.successes >= group.recover_after {
                    self.failures.remove(&id);
                }
                true
            }
            // These outcomes say nothing about the target.
            Outcome::Policy | Outcome::Unsupported | Outcome::Unspecified => false,
        }
    }

    pub(super) fn summarise(&self, channel_id: &str, control_ms: i64) -> Summary<'_> {
        let is_routed =
            |group: &&FallbackMonitors| group.channel_ids.iter().any(|id| id == channel_id);
        let is_reported =
            |group: &&FallbackMonitors| is_routed(group) && !is_suppressed(group, control_ms);

        let mut summary = Summary::default();
        for group in self.groups.iter().filter(is_routed) {
            if is_suppressed(group, control_ms) {
                summary.suppressed_count += monitor_ids(group).len();
            } else {
                summary.monitor_count += monitor_ids(group).len();
            }
        }

        for (id, failure) in &self.failures {
            let group = self.group_indices.get(id).map(|index| &self.groups[*index]);
            let Some(group) = group.filter(is_reported) else { continue };
            // After a suppression, only a new failure shows that the target is still down.
            if is_suppressed(group, failure.last_failed_ms) {
                continue;
            }
            if failure.failures >= group.fail_after {
                summary.failing.insert(*id, failure);
            } else if failure.is_overdue(control_ms) {
                summary.failing.insert(*id, failure);
                summary.unconfirmed.insert(*id);
            } else {
                summary.pending_count += 1;
            }
        }
        summary
    }
}

fn monitor_ids(group: &FallbackMonitors) -> &[[u8; 16]] {
    group.monitor_ids.as_chunks().0
}

fn is_suppressed(group: &FallbackMonitors, control_ms: i64) -> bool {
    is_within(&group.suppressions, control_ms)
}

pub(super) fn is_within(periods: &[Period], control_ms: i64) -> bool {
    periods.iter().any(|period| (period.start_ms..period.end_ms).contains(&control_ms))
}

fn describe_cause(row: &ResultRow) -> String {
    match Reason::parse(&row.reason) {
        Some(Reason::Status) if row.status != 0 => format!("HTTP {}", row.status),
        reason => reason
            .and_then(Reason::short_label)
            .map_or_else(|| row.reason.replace('_', " "), str::to_owned),
    }
}
