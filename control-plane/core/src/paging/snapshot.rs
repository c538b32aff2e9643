//! Builds the input to [`super::plan`] from stored state.

use super::audience::Audiences;
use super::job_grace::JobMaintenance;
use super::late::is_detected_late;
use super::parents::PARENT_WAIT_TIMEOUT;
use super::regions::suspect_regions;
use super::stored_reason::StoredReason;
use super::{
    AffectedMonitors, AlertDecision, Candidate, Group, GroupingAttributes, Input, Parent,
    ParentState, PassedCheck, PendingNotification, RecipientResolver, StoredGroup,
    SuppressionHistory, SuppressionPhase, network_prefix, outage_suppresses,
};
use crate::correlation::confirmation::LastConfirmation;
use crate::correlation::{
    CHALLENGE_REASON, LatestOutcome, LatestResults, Scope, TOKEN_SERVER_REASON, TOO_FEW_REGIONS,
    Verdict,
};
use crate::ids::{GroupId, IncidentId, MonitorId};
use crate::incident::{Finding, Incident, Track, recovery_window, severity};
use crate::notification::reason_label;
use crate::notification::route::IncidentAttributes;
use crate::notification::suppression::{Suppression, incident_suppression};
use crate::objective::ObjectiveSpec;
use crate::people::teams::TEAM_LABEL;
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::failure::Observed;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::outcome::Reason;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Maximum time to wait for a heartbeat monitor's next run after its parent has recovered.
const MAX_HEARTBEAT_RECHECK: TimeDelta = TimeDelta::from_mins(5);

/// How long a warning counts as recent after its notification. During this time, new warnings with
/// the same cause are delayed so that they can be grouped.
pub const RECENT_WARNING_WINDOW: TimeDelta = TimeDelta::from_mins(15);
/// Maximum time to delay a monitor's alert while extra checks confirm whether its dependency is
/// down.
const PARENT_CONFIRMATION_TIMEOUT: TimeDelta = TimeDelta::from_mins(1);
/// Maximum delay of a pending notification, slightly above the 10-minute limit on the group wait. A
/// notification scheduled further ahead means that the clock was set back, so it becomes due
/// immediately.
pub const MAX_NOTIFICATION_DELAY: TimeDelta = TimeDelta::from_mins(11);

/// An organisation's outages and pending notifications, with the context needed to plan them.
#[derive(Debug, Clone, Default)]
pub struct PagingSnapshot {
    /// Incidents that have pending notifications, are down, recently became degraded or unconfirmed,
    /// or are the primary incident of an open group.
    pub incidents: BTreeMap<IncidentId, Incident>,
    pub pending_notifications: Vec<QueuedNotification>,
    /// The monitors that `incidents` refer to, keyed by monitor ID.
    pub monitors: BTreeMap<MonitorId, MonitorFacts>,
    /// The SLOs that `incidents` refer to, keyed by subject ID.
    pub objectives: BTreeMap<String, ObjectiveSpec>,
    /// The dependencies of `monitors`, keyed by name.
    pub parents: BTreeMap<String, ParentFacts>,
    /// Open groups, each with its number of unresolved members.
    pub groups: BTreeMap<GroupId, (StoredGroup, u32)>,
    /// Delivery status of the parents' alerts, keyed by incident ID.
    pub delivery_statuses: BTreeMap<IncidentId, AlertDeliveryStatus>,
    pub suppressions: Vec<Suppression>,
    pub job_maintenance: JobMaintenance,
    /// Suppression history for incidents that [ended without an alert](Self::ended_without_alert).
    pub suppression_history: SuppressionHistory,
    /// Resolved incidents whose duration may still be corrected by late results.
    pub uncertain_durations: BTreeSet<IncidentId>,
    /// Open incidents that late results may show to have started earlier.
    pub uncertain_starts: BTreeSet<IncidentId>,
    /// How long a new outage's alert waits for related outages.
    pub group_wait: TimeDelta,
    /// Names of the regions that have an incident because they are offline.
    pub offline_regions: BTreeSet<String>,
    /// The monitors affected by each offline agent or region, keyed by incident ID.
    pub affected_monitors: BTreeMap<IncidentId, AffectedMonitors>,
    /// When an upgrade enabled notifications for monitors that are degraded or have no data.
    pub upgraded_at: Option<Timestamp>,
    /// Whether late results have arrived that the verdict history doesn't include yet.
    pub has_history_backlog: bool,
    /// The latest passed checks of the monitors that may join another outage's alert.
    pub passed_checks: BTreeMap<MonitorId, Vec<PassedCheck>>,
    /// When the control plane resumed after downtime, if that was within the last
    /// [`RESUME_GRACE_PERIOD`](super::RESUME_GRACE_PERIOD).
    pub resumed_at: Option<Timestamp>,
}

/// The delivery status of an alert, ordered from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AlertDeliveryStatus {
    /// The alert's messages became dead letters or were discarded.
    Failed,
    Pending,
    /// A receiver accepted the alert. This is the only status that counts as notified.
    Accepted,
}

/// A pending notification and the incident that it belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueuedNotification {
    pub incident_id: IncidentId,
    pub pending: PendingNotification,
    pub created_at: Timestamp,
    /// The reason that the notification was most recently postponed.
    pub suppression_reason: Option<StoredReason>,
    pub suppression_phase: SuppressionPhase,
}

/// The configuration and current state of an incident's monitor.
#[derive(Debug, Clone)]
pub struct MonitorFacts {
    pub spec: Arc<MonitorSpec>,
    pub verdict: Verdict,
    /// When the outage in the monitor's open incident ended.
    pub recovered_at: Option<Timestamp>,
    /// When the monitor's flapping incident will resolve, if the monitor is currently healthy.
    pub settle_until: Option<Timestamp>,
    /// When the monitor was last edited. An edit resets its check counters.
    pub revised_at: Option<Timestamp>,
    /// Whether failures are intermittent, in which case an apparent recovery may be a coincidence.
    pub is_intermittent: bool,
    /// When a quorum of regions was last known to be failing (see [`Candidate::quorum_failed_at`]).
    pub failed_at: Option<Timestamp>,
    /// When a region last started failing, if it still is, even if the failure is unconfirmed.
    pub failing_since: Option<Timestamp>,
    pub latest_results: LatestResults,
    /// The IP addresses at which the target was last reached.
    pub addresses: BTreeSet<String>,
    /// SHA-256 fingerprint of the target's certificate, if the failure concerns the certificate.
    pub certificate: Option<String>,
    /// The result of the latest check in each region, keyed by region name. Only loaded if the
    /// incident [needs it](super::regions_to_cross_check).
    pub latest_outcomes: BTreeMap<String, LatestOutcome>,
    /// The tail of a failed job's output.
    pub output: Option<String>,
}

/// A monitor's most recent outage in which enough regions failed for it to count as down.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LastOutage {
    /// Whether the incident is open and a quorum of regions still reports the monitor as down.
    pub is_ongoing: bool,
    /// When the incident was resolved. Remains `None` while the incident is open, even if too few
    /// regions are still failing for the monitor to be down.
    pub resolved_at: Option<Timestamp>,
}

/// The stored state of a monitor that other monitors depend on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParentFacts {
    /// The monitor's ID, if it may be checked ahead of its schedule.
    pub checkable_id: Option<MonitorId>,
    pub labels: BTreeMap<String, String>,
    pub verdict: Verdict,
    pub since: Timestamp,
    pub confirmation: Option<LastConfirmation>,
    pub last_outage: Option<LastOutage>,
    /// When the outage in the monitor's open incident ended. If that outage never alerted,
    /// `last_outage` omits it until the incident resolves.
    pub recovered_at: Option<Timestamp>,
    /// When a region last reported the monitor as healthy.
    pub last_healthy_at: Option<Timestamp>,
    /// When a region most recently started failing, if its latest check failed too.
    pub failing_since: Option<Timestamp>,
}

impl ParentFacts {
    /// Like [`Self::state`], except that one unconfirmed outage can explain another.
    fn state_for(&self, dependant: &Incident) -> ParentState {
        let is_unconfirmed = self.verdict == Verdict::Unknown && self.failing_since.is_some();
        if is_unconfirmed && dependant.finding() == Finding::Unconfirmed {
            ParentState::Down
        } else {
            self.state()
        }
    }

    /// Returns the monitor's state as it affects dependent monitors.
    pub fn state(&self) -> ParentState {
        let confirming = |since: Timestamp| ParentState::Confirming {
            until: since.saturating_add(PARENT_CONFIRMATION_TIMEOUT),
        };
        match (self.verdict, self.last_outage) {
            (Verdict::Down, _) => return ParentState::Down,
            // The results went stale during an outage, and no region has reported a recovery since.
            (Verdict::Unknown, Some(outage)) if outage.is_ongoing => {
                return ParentState::StaleWhileDown { since: self.since };
            }
            (Verdict::Unknown, _) => {
                return self.failing_since.map_or(ParentState::Unknown, confirming);
            }
            (Verdict::Up | Verdict::Degraded, _) => {}
        }

        // A finished round of checks that didn't take the monitor down shows that it was healthy.
        let round_at = |is_active| {
            self.confirmation
                .filter(|round| round.active == is_active)
                .map(|round| round.requested_at)
        };
        let last_healthy_at = self.last_healthy_at.map(|at| at.max(round_at(false).unwrap_or(at)));
        let unconfirmed_since = self.failing_since.filter(|at| Some(*at) > last_healthy_at);
        if let Some(at) = round_at(true).or(unconfirmed_since) {
            return confirming(at);
        }

        // The incident may still be open because a few regions are failing. In that case, use the
        // monitor's last status change as the recovery time.
        let recovered_at = self.last_outage.map(|outage| outage.resolved_at.unwrap_or(self.since));
        ParentState::Healthy {
            since: recovered_at.max(self.recovered_at).unwrap_or(Timestamp::UNIX_EPOCH),
            last_healthy_at,
        }
    }
}

impl PagingSnapshot {
    /// Builds the planner's input, leaving [`Input::population`] empty.
    pub fn planner_input(&self, recipients: &RecipientResolver, now: Timestamp) -> Input {
        let mut notifications_by_incident: BTreeMap<IncidentId, Vec<PendingNotification>> =
            BTreeMap::new();
        let mut phases: BTreeMap<IncidentId, SuppressionPhase> = BTreeMap::new();
        for notification in &self.pending_notifications {
            let phase = phases.entry(notification.incident_id).or_default();
            *phase = self.suppression_phase(notification, now).max(*phase);
            let PendingNotification { due_at, .. } = notification.pending;
            let due_at = if due_at - now > MAX_NOTIFICATION_DELAY { now } else { due_at };
            let incident_notifications =
                notifications_by_incident.entry(notification.incident_id).or_default();
            incident_notifications.push(PendingNotification { due_at, ..notification.pending });
        }

        let delayed_for_grouping = (self.pending_notifications.iter()).filter(|notification| {
            notification.suppression_reason == Some(StoredReason::AwaitingRelatedWarnings)
        });
        let delayed_for_grouping: BTreeSet<IncidentId> =
            delayed_for_grouping.map(|notification| notification.incident_id).collect();
        let has_pending_notifications =
            notifications_by_incident.keys().any(|id| self.incidents.contains_key(id));
        let mut decisions = self.decide_alerts(now);

        let mut audiences = Audiences::new(recipients);
        let mut candidates = Vec::new();
        for incident in self.incidents.values() {
            let mut notifications =
                notifications_by_incident.remove(&incident.id).unwrap_or_default();
            notifications.sort_by_key(|notification| notification.event_number);
            let is_down = incident.resolved_at.is_none() && incident.verdict == Verdict::Down;
            if is_down
                || !notifications.is_empty()
                || is_recent_warning(incident, now)
                || (is_unconfirmed(incident) && incident.announcement.is_some())
                || is_ungrouped_certificate_alert(incident)
            {
                let was_delayed = delayed_for_grouping.contains(&incident.id);
                let attributes = if has_pending_notifications {
                    self.grouping_attributes(incident, &mut audiences)
                } else {
                    GroupingAttributes::default()
                };
                candidates.push(Candidate {
                    has_waited_for_group: was_delayed,
                    decision: decisions.remove(&incident.id).unwrap_or_default(),
                    suppression_phase: phases.get(&incident.id).copied().unwrap_or_default(),
                    attributes,
                    ..self.build_candidate(incident, notifications, now)
                });
            }
        }

        let groups = self.groups.values().map(|(group, unresolved_count)| {
            let lead_incident = self.incidents.get(&group.lead_incident_id);
            let lead_monitor = lead_incident.and_then(|lead| self.monitor(lead));
            let audience = lead_monitor.map(|monitor| audiences.for_monitor(&monitor.spec));
            Group {
                cause: group.cause.clone().for_audience(audience.unwrap_or_default()),
                severity: lead_incident.map(|lead| self.notification_severity(lead, !group.quiet)),
                ..group.to_planner_group(*unresolved_count)
            }
        });
        Input {
            candidates,
            groups: groups.collect(),
            group_wait: self.group_wait,
            ..Input::default()
        }
    }

    /// Returns the incident's monitor, if its subject is a monitor.
    pub fn monitor(&self, incident: &Incident) -> Option<&MonitorFacts> {
        self.monitors.get(&incident.monitor_id()?)
    }

    /// Returns the suppressions that the incident isn't exempt from.
    pub(super) fn suppressions_for(
        &self,
        incident: &Incident,
    ) -> impl Iterator<Item = &Suppression> {
        let exempt_ids = &incident.details.exempt_silences;
        self.suppressions.iter().filter(|suppression| !exempt_ids.contains(&suppression.id))
    }

    /// Returns the incident attributes that routes and suppressions are matched against.
    pub(super) fn routing_attributes(&self, incident: &Incident) -> IncidentAttributes {
        let objective_labels =
            || self.objectives.get(&incident.subject_id).map(|objective| &objective.labels);
        incident.match_attributes(
            self.monitor(incident).map(|monitor| &monitor.spec.labels).or_else(objective_labels),
        )
    }

    /// Returns the channel names configured on the incident's monitor or SLO.
    pub(super) fn configured_channels(&self, incident: &Incident) -> &[String] {
        let objective_channels =
            || self.objectives.get(&incident.subject_id).map(|objective| &*objective.notify);
        self.monitor(incident)
            .map(|monitor| &*monitor.spec.notify)
            .or_else(objective_channels)
            .unwrap_or_default()
    }

    /// Returns the severity to use in notifications. An outage keeps its severity even as some
    /// regions recover.
    pub(super) fn notification_severity(&self, incident: &Incident, is_outage: bool) -> Severity {
        match self.monitor(incident) {
            Some(monitor) if is_outage => {
                severity(Verdict::Down, Scope::Global, &monitor.spec.labels)
            }
            _ => incident.severity,
        }
    }

    fn build_candidate(
        &self,
        incident: &Incident,
        notifications: Vec<PendingNotification>,
        now: Timestamp,
    ) -> Candidate {
        let monitor = self.monitor(incident);
        let spec = monitor.map(|monitor| &*monitor.spec);
        let attributes = self.routing_attributes(incident);
        let is_outage = incident.paged
            || notifications.iter().any(|notification| !notification.is_low_priority);
        let severity = self.notification_severity(incident, is_outage);
        let notify_after = spec
            .filter(|_| incident.details.crash_loop.is_none())
            .map(|spec| spec.policy.notify_after_ms());

        // Look up the silences and maintenance that applied at the time of the failure. If the
        // notification is late, a silence that started after the outage must not block it.
        let failed_at = incident.resolved_at.and(incident.ended_at()).map_or(now, |at| at.min(now));
        let group = incident.group_id.and_then(|id| self.groups.get(&id)).map(|(group, _)| group);
        let group = group.filter(|group| group.has_member(incident));
        let ids = [incident.id, group.map_or(incident.id, |group| group.lead_incident_id)];

        Candidate {
            severity: Some(severity),
            notify_at: notify_after
                .map(TimeDelta::from_millis)
                .filter(|delay| delay.is_positive() && incident.track != Track::Certificate)
                .map(|delay| incident.started_at.saturating_add(delay)),
            ended_at: incident.ended_at(),
            incident_id: incident.id,
            subject: incident.subject_kind,
            // The planner identifies monitors by name, but a resolved incident keeps its old one.
            name: spec.map_or(&incident.subject_name, |spec| &spec.name).clone(),
            verdict: monitor.map_or(Verdict::Unknown, |monitor| monitor.verdict),
            scope: incident.scope,
            started_at: incident.started_at,
            resolved: incident.resolved_at.is_some(),
            paged: incident.paged,
            is_undelivered: self.is_alert_undelivered(incident, now),
            quorum_failed_at: monitor.and_then(|monitor| last_failed_at(monitor, incident)),
            group: incident.group_id.filter(|id| self.groups.contains_key(id)),
            pending: notifications,
            attributes: GroupingAttributes::default(),
            parents: spec
                .map(|spec| self.build_parents(incident, spec, severity))
                .unwrap_or_default(),
            interval: spec.map_or(TimeDelta::ZERO, |spec| to_time_delta(spec.interval.0)),
            recovery_window: spec.map_or(TimeDelta::ZERO, |spec| match spec.kind {
                Kind::Heartbeat => recovery_window(spec).min(MAX_HEARTBEAT_RECHECK),
                _ => recovery_window(spec),
            }),
            suppression: incident_suppression(
                self.suppressions_for(incident),
                &attributes,
                &ids,
                failed_at,
            )
            .or_else(|| self.extended_maintenance(incident, failed_at)),
            notified_by_region: self.is_covered_by_region_alert(incident),
            detected_late: is_detected_late(incident),
            decision: AlertDecision::Undecided,
            has_waited_for_group: false,
            suppression_phase: SuppressionPhase::None,
            latest_results: monitor.and_then(|monitor| latest_results(monitor, incident)),
            awaits_region: self.awaits_reconnection(incident, now)
                || self.has_data_again(incident, now),
            predates_upgrade: self.upgraded_at.is_some_and(|at| incident.started_at < at)
                && incident.monitor_id().is_some()
                && matches!(
                    Finding::from_stored(incident.verdict, incident.scope),
                    Finding::Degraded | Finding::NoData
                ),
        }
    }

    fn grouping_attributes(
        &self,
        incident: &Incident,
        audiences: &mut Audiences<'_>,
    ) -> GroupingAttributes {
        let Some(monitor) = self.monitor(incident) else { return GroupingAttributes::default() };
        GroupingAttributes {
            audience: audiences.for_monitor(&monitor.spec),
            last_passed_at: self.last_passed_at(incident),
            ..target_attributes(monitor, incident)
        }
    }

    fn build_parents(
        &self,
        incident: &Incident,
        spec: &MonitorSpec,
        alert_severity: Severity,
    ) -> Vec<Parent> {
        let build_parent = |name: &String| {
            let facts = self.parents.get(name);
            Parent {
                name: name.clone(),
                state: facts.map_or(ParentState::Unknown, |facts| facts.state_for(incident)),
                is_less_severe: facts
                    .is_some_and(|facts| !outage_suppresses(&facts.labels, alert_severity)),
                is_in_other_team: facts.is_some_and(|facts| {
                    facts.labels.get(TEAM_LABEL) != spec.labels.get(TEAM_LABEL)
                }),
            }
        };
        spec.depends_on.iter().map(build_parent).collect()
    }

    fn is_alert_undelivered(&self, incident: &Incident, now: Timestamp) -> bool {
        let Some(announcement) = incident.announcement.filter(|_| incident.paged) else {
            return false;
        };
        match self.delivery_statuses.get(&incident.id) {
            Some(AlertDeliveryStatus::Accepted) | None => false,
            Some(AlertDeliveryStatus::Pending) => {
                (now - announcement.at).abs() >= PARENT_WAIT_TIMEOUT
            }
            Some(AlertDeliveryStatus::Failed) => true,
        }
    }

    /// Returns `true` if the monitor has no data only because regions are offline, which is
    /// reported by the regions' own incidents.
    fn is_covered_by_region_alert(&self, incident: &Incident) -> bool {
        let mut regions_without_data =
            incident.regions.iter().filter(|region| region.state == "unknown");
        incident.monitor_id().is_some()
            && Finding::from_stored(incident.verdict, incident.scope) == Finding::NoData
            && incident.cause.as_deref() != Some(TOO_FEW_REGIONS)
            && regions_without_data.all(|region| self.offline_regions.contains(&region.region))
    }
}

/// Returns `true` if the incident is an open warning that started recently.
pub fn is_recent_warning(incident: &Incident, now: Timestamp) -> bool {
    (incident.verdict, incident.track, incident.resolved_at)
        == (Verdict::Degraded, Track::Verdict, None)
        && incident.started_at > now - RECENT_WARNING_WINDOW
}

/// Returns `true` for an open outage that has never reached its quorum, because regions lack data.
fn is_unconfirmed(incident: &Incident) -> bool {
    incident.monitor_id().is_some()
        && incident.finding() == Finding::Unconfirmed
        && incident.resolved_at.is_none()
        && !incident.paged
}

/// Returns `true` if later warnings about the same certificate can join this incident's alert.
fn is_ungrouped_certificate_alert(incident: &Incident) -> bool {
    (incident.track, incident.resolved_at, incident.group_id) == (Track::Certificate, None, None)
        && incident.is_announced()
}

/// Returns `true` if the incident's cause involves TLS, so the target's certificate should be
/// looked up.
pub fn is_certificate_related(incident: &Incident) -> bool {
    let cause = incident.cause.as_deref().unwrap_or_default();
    cause.starts_with("tls_") || cause.starts_with("certificate")
}

/// Returns when the monitor was last known to be failing. If the outage has ended, this is the
/// start of the checks that showed the recovery.
fn last_failed_at(monitor: &MonitorFacts, incident: &Incident) -> Option<Timestamp> {
    match incident.ended_at() {
        _ if incident.verdict != Verdict::Down || monitor.spec.kind == Kind::Heartbeat => None,
        Some(ended_at) => Some(ended_at - recovery_window(&monitor.spec)),
        None => monitor.failed_at,
    }
}

/// Returns the monitor's latest results, if a new check could show that the incident is over.
pub(super) fn latest_results(monitor: &MonitorFacts, incident: &Incident) -> Option<LatestResults> {
    let is_checkable = monitor.spec.kind != Kind::Heartbeat
        && incident.track != Track::Certificate
        && incident.finding() != Finding::NoData;
    is_checkable.then_some(monitor.latest_results)
}

fn target_attributes(monitor: &MonitorFacts, incident: &Incident) -> GroupingAttributes {
    // Heartbeat monitors have nothing to group by: they run in no region, and their target is only
    // a description.
    if monitor.spec.kind == Kind::Heartbeat {
        return GroupingAttributes::default();
    }
    if incident.track == Track::Certificate {
        return GroupingAttributes {
            certificate: monitor.certificate.clone(),
            ..GroupingAttributes::default()
        };
    }
    if incident.cause.as_deref() == Some(TOKEN_SERVER_REASON) {
        return GroupingAttributes {
            token_server: monitor.spec.token_server(),
            ..GroupingAttributes::default()
        };
    }

    let regions = suspect_regions(monitor, incident);
    // A domain check connects to the registry, which unrelated domains share.
    let addresses =
        if monitor.spec.kind == Kind::Domain { BTreeSet::new() } else { monitor.addresses.clone() };
    GroupingAttributes {
        host: Some(monitor.spec.connection_host().to_lowercase()),
        networks: addresses.iter().filter_map(|address| network_prefix(address)).collect(),
        addresses,
        certificate: monitor.certificate.clone().filter(|_| is_certificate_related(incident)),
        regions: regions.names,
        are_regions_unverified: regions.is_unverified,
        failure: describe_failure(incident),
        is_challenged: incident.cause.as_deref() == Some(CHALLENGE_REASON),
        is_unconfirmed: is_unconfirmed(incident),
        ..GroupingAttributes::default()
    }
}

/// Describes an outage's error without the values that differ between monitors, such as timings.
fn describe_failure(incident: &Incident) -> Option<String> {
    if incident.verdict != Verdict::Down && !is_unconfirmed(incident) {
        return None;
    }
    let reason = incident.cause.as_deref()?;
    if Reason::parse(reason) != Some(Reason::Status) {
        return Some(reason_label(reason));
    }
    let status =
        incident.regions.iter().find_map(|region| match region.failure.as_ref()?.observed {
            Some(Observed::HttpStatus(status)) => Some(format!("HTTP {status}")),
            _ => None,
        });
    // Results that were stored without failure details only have the status in their message.
    status.or_else(|| incident.describe_cause())
}

fn to_time_delta(duration: Duration) -> TimeDelta {
    TimeDelta::from_std(duration)
}
