//! Finds the periods in which an incident's alert was suppressed.
//!
//! When results are late, the suppressions that are active now say little about the outage: a
//! window may have ended since, or may have started only after the alert should have been sent.

use super::outage_suppresses;
use super::parents::{PARENT_WAIT_TIMEOUT, RECONNECT_GRACE_PERIOD};
use crate::correlation::{Scope, Verdict};
use crate::ids::{IncidentId, MonitorId};
use crate::incident::{Incident, recovery_window, severity};
use crate::people::teams::TEAM_LABEL;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::VerdictChange;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// Time allowed for a dependency's recovery to be confirmed, after its first successful check.
const MAX_RECOVERY_TIME: TimeDelta = TimeDelta::from_secs(30);

/// The silences, maintenance windows and dependency outages during some past outages.
#[derive(Debug, Clone, Default)]
pub struct SuppressionHistory {
    /// When each monitor or dependency was silenced or in maintenance.
    pub monitors: BTreeMap<MonitorId, Vec<Range<Timestamp>>>,
    /// The silences of individual incidents.
    pub incidents: BTreeMap<IncidentId, Vec<Range<Timestamp>>>,
    /// The monitors' direct and indirect dependencies, keyed by name.
    pub dependencies: BTreeMap<String, Dependency>,
}

/// A monitor that others depend on.
#[derive(Debug, Clone)]
pub struct Dependency {
    pub id: MonitorId,
    pub spec: Arc<MonitorSpec>,
    pub verdicts: Vec<VerdictChange>,
    /// Whether late results have arrived that `verdicts` doesn't include yet.
    pub is_outdated: bool,
}

impl SuppressionHistory {
    /// Returns the periods in which the incident couldn't alert, in any order.
    pub(super) fn periods(&self, incident: &Incident, spec: &MonitorSpec) -> Vec<Range<Timestamp>> {
        let monitor_periods = incident.monitor_id().and_then(|id| self.monitors.get(&id));
        let mut periods = monitor_periods.cloned().unwrap_or_default();
        periods.extend(self.incidents.get(&incident.id).into_iter().flatten().cloned());
        for parent in self.parents(spec) {
            let outages = parent.outages();
            periods.extend(
                outages.filter_map(|outage| self.dependency_period(incident, spec, parent, outage)),
            );
        }
        periods
    }

    pub(super) fn has_outdated_dependency(&self, spec: &MonitorSpec) -> bool {
        self.parents(spec).any(|parent| parent.is_outdated)
    }

    fn parents(&self, spec: &MonitorSpec) -> impl Iterator<Item = &Dependency> {
        spec.depends_on.iter().filter_map(|name| self.dependencies.get(name))
    }

    /// Returns when a dependency's outage suppressed the incident, by the rules in `parents.rs`.
    fn dependency_period(
        &self,
        incident: &Incident,
        spec: &MonitorSpec,
        parent: &Dependency,
        outage: Range<Timestamp>,
    ) -> Option<Range<Timestamp>> {
        let Incident { started_at, .. } = *incident;
        let is_silenced = self
            .monitors
            .get(&parent.id)
            .into_iter()
            .flatten()
            .any(|period| period.contains(&outage.start.max(started_at)));
        let is_in_other_team = parent.spec.labels.get(TEAM_LABEL) != spec.labels.get(TEAM_LABEL);
        let failed_first = (started_at, &spec.name) < (outage.start, &parent.spec.name);
        if outage.end <= started_at
            || !outage_suppresses(
                &parent.spec.labels,
                severity(Verdict::Down, Scope::Global, &spec.labels),
            )
            || (is_silenced && is_in_other_team)
            || (failed_first && self.depends_on(parent, &spec.name))
        {
            return None;
        }

        let delay_ms = if is_silenced { 0 } else { parent.spec.policy.notify_after_ms() };
        let start =
            outage.start.saturating_add(TimeDelta::from_millis(delay_ms)) - PARENT_WAIT_TIMEOUT;
        let grace_period =
            recovery_window(&parent.spec).min(MAX_RECOVERY_TIME) + RECONNECT_GRACE_PERIOD;
        (start < outage.end).then(|| start..outage.end.saturating_add(grace_period))
    }

    fn depends_on(&self, monitor: &Dependency, name: &String) -> bool {
        let mut visited = BTreeSet::new();
        let mut stack = vec![monitor];
        while let Some(Dependency { spec, .. }) = stack.pop() {
            if spec.depends_on.contains(name) {
                return true;
            }
            stack.extend(self.parents(spec).filter(|parent| visited.insert(parent.id)));
        }
        false
    }
}

impl Dependency {
    fn outages(&self) -> impl Iterator<Item = Range<Timestamp>> {
        let ends = self.verdicts.iter().skip(1).map(|(at, _)| *at).chain([Timestamp::MAX]);
        let periods = self.verdicts.iter().zip(ends);
        periods
            .filter(|((_, verdict), _)| *verdict == Some(Verdict::Down))
            .map(|((start, _), end)| *start..end)
    }
}
