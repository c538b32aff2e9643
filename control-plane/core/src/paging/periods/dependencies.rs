//! Finds the periods in which a monitor's dependencies (`depends_on`) suppress its alert.
//!
//! A dependency's outage replaces the alerts of its dependants only if somebody hears about it, or
//! if their own team has muted it. `paging/README.md` lists the cases.

use super::{PeriodReason, SuppressedPeriod};
use crate::correlation::confirmation::LastConfirmation;
use crate::correlation::{Scope, Verdict};
use crate::ids::{GroupId, MonitorId};
use crate::incident::{Finding, Incident, recovery_window, severity};
use crate::paging::waits::{
    JOB_RECONNECT_GRACE_PERIOD, MAX_DISCOVERY_WAIT, PARENT_NO_DATA_TIMEOUT, PARENT_WAIT_TIMEOUT,
    RECONNECT_GRACE_PERIOD,
};
use crate::paging::{AlertDeliveryStatus, MonitorFacts, PagingSnapshot};
use crate::people::teams::TEAM_LABEL;
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{VerdictChange, intersection, merge_ranges};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// Number of a dependency's recoveries after which a dependant gets time to reconnect. Without a
/// limit, a flapping dependency could hide the dependant's failure indefinitely.
const MAX_GRACE_PERIODS: usize = 3;

/// A monitor that others depend on.
#[derive(Debug, Clone)]
pub struct Dependency {
    pub id: MonitorId,
    pub spec: Arc<MonitorSpec>,
    pub verdicts: Vec<VerdictChange>,
    /// Whether late results have arrived that `verdicts` doesn't include yet.
    pub is_outdated: bool,
    /// The incidents of its outages, each with the best delivery status among its channels.
    pub incidents: Vec<(Incident, Option<AlertDeliveryStatus>)>,
    pub state: DependencyState,
}

/// A dependency's live state.
#[derive(Debug, Clone, Copy)]
pub struct DependencyState {
    pub verdict: Verdict,
    pub since: Timestamp,
    pub confirmation: Option<LastConfirmation>,
    /// When a region last reported the monitor as healthy.
    pub last_healthy_at: Option<Timestamp>,
    /// When a region most recently started failing, if its latest check failed too.
    pub failing_since: Option<Timestamp>,
}

/// A dependency that may have caused an incident, as far as grouping needs to know it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    pub name: String,
    pub is_down: bool,
    /// The group of the dependency's open outage.
    pub group: Option<GroupId>,
}

struct DependencyOutage {
    down: Range<Timestamp>,
    /// Until when the dependency counts as down, if its results stopped at the end of `down`.
    assumed_until: Timestamp,
    has_recovered: bool,
}

/// Returns `true` if an outage of a monitor with `parent_labels` suppresses a dependent monitor's
/// alert. Otherwise, a warning in a chat channel could replace somebody's page.
pub fn outage_suppresses(
    parent_labels: &BTreeMap<String, String>,
    alert_severity: Severity,
) -> bool {
    severity(Verdict::Down, Scope::Global, parent_labels) >= alert_severity
}

impl PagingSnapshot {
    pub(super) fn dependency_periods(
        &self,
        incident: &Incident,
        monitor: &MonitorFacts,
        alert_severity: Severity,
        now: Timestamp,
    ) -> Vec<SuppressedPeriod> {
        let mut periods = Vec::new();
        for parent in self.suppressing_parents(&monitor.spec, alert_severity) {
            periods.extend(self.outage_periods(incident, &monitor.spec, parent, now));

            match incident.resolved_at {
                None => periods.extend(parent.unchecked_period(incident)),
                // If the monitor is down again, the earlier outage must be reported first.
                Some(_) if monitor.verdict == Verdict::Down => {}
                Some(at) if self.is_undecided(parent, incident, now) => {
                    let span = at..at.saturating_add(MAX_DISCOVERY_WAIT);
                    periods
                        .push(SuppressedPeriod { span, reason: PeriodReason::DependencyUndecided });
                }
                Some(_) => {}
            }
        }
        periods
    }

    /// Returns the dependencies that may have caused the incident, because they aren't known to have
    /// been healthy since it started.
    pub(in crate::paging) fn possible_parents(
        &self,
        incident: &Incident,
        now: Timestamp,
    ) -> Vec<Parent> {
        let Some(monitor) = self.monitor(incident) else { return Vec::new() };
        let mut parents = Vec::new();
        for parent in self.parents(&monitor.spec) {
            let verdict = parent.verdict_for(incident);
            let is_healthy = matches!(verdict, Verdict::Up | Verdict::Degraded)
                && parent.state.unconfirmed_since().is_none();
            if !is_healthy || !parent.outages(incident, now).is_empty() {
                let open_outage = parent.incident_during(&(now..Timestamp::MAX));
                parents.push(Parent {
                    name: parent.spec.name.clone(),
                    is_down: verdict == Verdict::Down,
                    group: open_outage.and_then(|(incident, _)| incident.group_id),
                });
            }
        }
        parents
    }

    fn outage_periods(
        &self,
        incident: &Incident,
        spec: &MonitorSpec,
        parent: &Dependency,
        now: Timestamp,
    ) -> Vec<SuppressedPeriod> {
        let name = &parent.spec.name;
        let mut periods = Vec::new();
        for (index, outage) in parent.outages(incident, now).into_iter().enumerate() {
            let DependencyOutage { down, assumed_until, has_recovered } = outage;

            // In a cycle, the monitor that failed first alerts. Both must compare the same times.
            let parent_incident = parent.incident_during(&down);
            let parent_start = parent_incident.map_or(down.start, |(other, _)| other.started_at);
            let failed_first = (incident.started_at, &spec.name) <= (parent_start, name);
            if failed_first && self.depends_on(&parent.spec, &spec.name) {
                continue;
            }

            let reported = parent.reported_period(&down, now);
            let mut muted = self.muted_spans(incident, parent, &down, &mut BTreeSet::new(), now);
            let allowed_spans = if is_same_team(spec, &parent.spec) {
                muted.push(reported);
                merge_ranges(muted)
            } else {
                subtract(reported, &merge_ranges(muted))
            };

            let mut grace_period = TimeDelta::ZERO;
            if has_recovered && index < MAX_GRACE_PERIODS {
                grace_period = reconnect_time(spec);
            }
            // A dependant that is checked first waits for the dependency's check.
            let phases = [
                (
                    down.start - PARENT_WAIT_TIMEOUT..down.end,
                    PeriodReason::DependencyDown(name.clone()),
                ),
                (down.end..assumed_until, PeriodReason::DependencyStale(name.clone())),
                (
                    assumed_until..assumed_until.saturating_add(grace_period),
                    PeriodReason::DependencyRecovered(name.clone()),
                ),
            ];
            for (span, reason) in phases {
                periods.extend(allowed_spans.iter().map(|allowed| SuppressedPeriod {
                    span: intersection(&span, allowed),
                    reason: reason.clone(),
                }));
            }
        }
        periods
    }

    /// Returns when a silence or maintenance window muted the monitor's outage during `down`, either
    /// directly or through dependencies within its team.
    fn muted_spans(
        &self,
        dependant: &Incident,
        monitor: &Dependency,
        down: &Range<Timestamp>,
        visited: &mut BTreeSet<MonitorId>,
        now: Timestamp,
    ) -> Vec<Range<Timestamp>> {
        let incident = monitor.incident_during(down).map(|(incident, _)| incident);
        let mut spans = match incident {
            Some(incident) => self.muted_history(incident),
            None => self.suppression_history.monitors.get(&monitor.id).cloned().unwrap_or_default(),
        };
        // The history ends at the current time, and knows nothing about job grace.
        match spans.iter_mut().find(|span| span.contains(&now)) {
            Some(span) => span.end = Timestamp::MAX,
            None => {
                let period = incident.and_then(|incident| self.muted_period(incident, now));
                spans.extend(period.map(|period| period.span));
            }
        }

        if incident.is_some_and(|incident| alerted_at(incident).is_some())
            || !visited.insert(monitor.id)
        {
            return spans;
        }
        let severity = severity(Verdict::Down, Scope::Global, &monitor.spec.labels);
        let parents = self.suppressing_parents(&monitor.spec, severity);
        for parent in parents.filter(|parent| is_same_team(&monitor.spec, &parent.spec)) {
            for DependencyOutage { down, assumed_until, .. } in parent.outages(dependant, now) {
                let explained = down.start - PARENT_WAIT_TIMEOUT
                    ..assumed_until.saturating_add(reconnect_time(&monitor.spec));
                let muted = self.muted_spans(dependant, parent, &down, visited, now);
                spans.extend(muted.iter().map(|span| intersection(span, &explained)));
            }
        }
        spans
    }

    /// Returns `true` if it isn't known yet whether the dependency was down during the finished
    /// outage, or whether anybody will hear about that.
    fn is_undecided(&self, parent: &Dependency, incident: &Incident, now: Timestamp) -> bool {
        if parent.is_outdated {
            return true;
        }
        let span = incident.started_at..incident.ended_at().unwrap_or(now);
        let Some((parent_incident, delivery)) = parent.incident_during(&span) else { return false };
        match alerted_at(parent_incident) {
            Some(at) => {
                delivery_status(parent_incident, *delivery) == AlertDeliveryStatus::Pending
                    && now.abs_diff(at) < PARENT_WAIT_TIMEOUT
            }
            // In a cycle, both would wait for each other.
            None => {
                self.pending_notifications
                    .iter()
                    .any(|other| other.incident_id == parent_incident.id)
                    && !self.depends_on(&parent.spec, &incident.subject_name)
            }
        }
    }

    fn parents(&self, spec: &MonitorSpec) -> impl Iterator<Item = &Dependency> {
        spec.depends_on.iter().filter_map(|name| self.suppression_history.dependencies.get(name))
    }

    fn suppressing_parents(
        &self,
        spec: &MonitorSpec,
        alert_severity: Severity,
    ) -> impl Iterator<Item = &Dependency> {
        self.parents(spec)
            .filter(move |parent| outage_suppresses(&parent.spec.labels, alert_severity))
    }

    fn depends_on(&self, spec: &MonitorSpec, name: &String) -> bool {
        let mut visited = BTreeSet::new();
        let mut stack = vec![spec];
        while let Some(spec) = stack.pop() {
            if spec.depends_on.contains(name) {
                return true;
            }
            let parents = self.parents(spec).filter(|parent| visited.insert(parent.id));
            stack.extend(parents.map(|parent| &*parent.spec));
        }
        false
    }
}

impl Dependency {
    /// Returns the live verdict, except that one unconfirmed outage can explain another.
    fn verdict_for(&self, dependant: &Incident) -> Verdict {
        let DependencyState { verdict, failing_since, .. } = self.state;
        let is_unconfirmed = verdict == Verdict::Unknown && failing_since.is_some();
        if is_unconfirmed && dependant.finding() == Finding::Unconfirmed {
            return Verdict::Down;
        }
        verdict
    }

    /// Returns the outages that hadn't ended when the dependant's incident started.
    fn outages(&self, dependant: &Incident, now: Timestamp) -> Vec<DependencyOutage> {
        // The history can lag behind the live verdict, and it backdates missing data.
        let mut changes = self.verdicts.clone();
        let last_change_at = changes.last().map_or(Timestamp::UNIX_EPOCH, |(at, _)| *at);
        changes.pop_if(|(_, verdict)| *verdict == Some(Verdict::Unknown));
        // A time in the future means that the clock was set back.
        let since = if self.state.since <= now { self.state.since } else { last_change_at };
        changes.push((since.max(last_change_at), Some(self.verdict_for(dependant))));
        changes.dedup_by_key(|(_, verdict)| *verdict);

        let mut outages = Vec::new();
        for (index, (start, verdict)) in changes.iter().enumerate() {
            let later_changes = &changes[index + 1..];
            let end = later_changes.first().map_or(Timestamp::MAX, |(at, _)| *at);
            if *verdict != Some(Verdict::Down) || end <= dependant.started_at {
                continue;
            }

            let timeout = end.saturating_add(PARENT_NO_DATA_TIMEOUT);
            let next = later_changes.iter().find(|(_, next)| *next != Some(Verdict::Unknown));
            let (assumed_until, has_recovered) = match next {
                Some((at, next)) if *at <= timeout => {
                    (*at, matches!(next, Some(Verdict::Up | Verdict::Degraded)))
                }
                _ => (timeout, false),
            };
            outages.push(DependencyOutage { down: *start..end, assumed_until, has_recovered });
        }
        outages
    }

    fn incident_during(
        &self,
        span: &Range<Timestamp>,
    ) -> Option<&(Incident, Option<AlertDeliveryStatus>)> {
        let overlapping = self.incidents.iter().filter(|(incident, _)| {
            incident.started_at < span.end && incident.ended_at().is_none_or(|at| span.start < at)
        });
        overlapping.max_by_key(|(incident, _)| incident.started_at)
    }

    /// Returns the period in which somebody knows about the outage during `down`, or soon will.
    fn reported_period(&self, down: &Range<Timestamp>, now: Timestamp) -> Range<Timestamp> {
        let delay = TimeDelta::from_millis(self.spec.policy.notify_after_ms());
        let due_at = down.start.saturating_add(delay);
        let Some((incident, delivery)) = self.incident_during(down) else {
            return due_at - PARENT_WAIT_TIMEOUT..Timestamp::MAX;
        };
        let Some(alerted_at) = alerted_at(incident) else {
            return due_at - PARENT_WAIT_TIMEOUT..Timestamp::MAX;
        };

        // A crash loop or a relapse doesn't wait for `notify_after`.
        let due_at = due_at.min(alerted_at);
        let start = due_at - PARENT_WAIT_TIMEOUT;
        match delivery_status(incident, *delivery) {
            AlertDeliveryStatus::Failed => start..start,
            AlertDeliveryStatus::Pending if now.abs_diff(alerted_at) >= PARENT_WAIT_TIMEOUT => {
                start..due_at + PARENT_WAIT_TIMEOUT
            }
            AlertDeliveryStatus::Pending | AlertDeliveryStatus::Accepted => start..Timestamp::MAX,
        }
    }

    /// Returns the period in which the dependant waits to see whether this monitor has failed too.
    fn unchecked_period(&self, dependant: &Incident) -> Option<SuppressedPeriod> {
        let waiting_since = match (self.verdict_for(dependant), self.state.unconfirmed_since()) {
            (Verdict::Down, _) | (Verdict::Unknown, None) => return None,
            (_, Some(since)) => since,
            // Both monitors may have failed together, and the dependant was checked first.
            (_, None) if self.state.healthy_at()? < dependant.started_at => dependant.started_at,
            (_, None) => return None,
        };
        Some(SuppressedPeriod {
            span: dependant.started_at..waiting_since.saturating_add(PARENT_WAIT_TIMEOUT),
            reason: PeriodReason::DependencyUnchecked(self.spec.name.clone()),
        })
    }
}

impl DependencyState {
    /// Returns when the monitor was last known to be healthy. Call this only while no confirmation
    /// checks are running: their last round then counts too, because it didn't take the monitor down.
    fn healthy_at(&self) -> Option<Timestamp> {
        let last_healthy_at = self.last_healthy_at?;
        match self.confirmation {
            Some(round) => Some(last_healthy_at.max(round.requested_at)),
            None => Some(last_healthy_at),
        }
    }

    /// Returns the start of a failure that checks have neither confirmed nor ruled out.
    fn unconfirmed_since(&self) -> Option<Timestamp> {
        match self.confirmation {
            _ if self.verdict == Verdict::Unknown => self.failing_since,
            Some(round) if round.active => Some(round.requested_at),
            _ => self
                .failing_since
                .filter(|at| self.healthy_at().is_none_or(|healthy| healthy < *at)),
        }
    }
}

/// Returns when the incident was announced as an outage.
fn alerted_at(incident: &Incident) -> Option<Timestamp> {
    let announcement = incident.announcement?;
    announcement.finding.is_outage().then_some(announcement.at)
}

fn delivery_status(
    incident: &Incident,
    stored: Option<AlertDeliveryStatus>,
) -> AlertDeliveryStatus {
    match stored {
        Some(status) => status,
        // A grouped incident may have no alerts yet, because large groups are reconciled later.
        None if incident.group_id.is_some() => AlertDeliveryStatus::Pending,
        None => AlertDeliveryStatus::Failed,
    }
}

/// Returns how long a monitor may keep failing after its dependency has recovered.
fn reconnect_time(spec: &MonitorSpec) -> TimeDelta {
    let is_job = spec.kind == Kind::Heartbeat;
    recovery_window(spec).min(if is_job {
        JOB_RECONNECT_GRACE_PERIOD
    } else {
        RECONNECT_GRACE_PERIOD
    })
}

fn is_same_team(a: &MonitorSpec, b: &MonitorSpec) -> bool {
    a.labels.get(TEAM_LABEL) == b.labels.get(TEAM_LABEL)
}

/// Returns the parts of `span` outside `holes`, which must be sorted and disjoint.
fn subtract(span: Range<Timestamp>, holes: &[Range<Timestamp>]) -> Vec<Range<Timestamp>> {
    let starts = std::iter::once(Timestamp::MIN).chain(holes.iter().map(|hole| hole.end));
    let ends = holes.iter().map(|hole| hole.start).chain([Timestamp::MAX]);
    starts.zip(ends).map(|(start, end)| intersection(&span, &(start..end))).collect()
}
