//! Reduces a snapshot to the planner's input, which is also stored as evidence.

use super::decision::{OutageTimes, current_period, released_at};
use super::grouping::{Audiences, is_detected_late, is_unconfirmed};
use super::waits::{
    FRESH_CHECK_TIMEOUT, MAX_GROUPING_WINDOW, MAX_NOTIFICATION_DELAY, MAX_START_WAIT,
};
use super::{
    Cause, Group, GroupingAttributes, PagingSnapshot, Parent, PendingNotification, PeriodReason,
    QueuedNotification, RecipientResolver, StoredReason, SuppressedPeriod,
};
use crate::correlation::{FAILURE_RATE, Scope, TOO_FEW_REGIONS, Verdict};
use crate::ids::{GroupId, IncidentId};
use crate::incident::{Finding, Incident, RecordedOutage, Track};
use crate::notification::NoticeKind;
use crate::overload::is_late;
use crate::severity::Severity;
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use crate::vantage::REASONS_WITHOUT_RESPONSE;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The state needed to decide which incidents to notify users about.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// Incidents with pending notifications, and the open incidents that they may be grouped with.
    pub candidates: Vec<Candidate>,
    /// The groups that are currently open.
    pub groups: Vec<Group>,
    /// Number of enabled monitors that share each cause, where known.
    #[serde(with = "pairs")]
    pub population: BTreeMap<Cause, u32>,
    /// How long a new outage's alert waits for related outages.
    pub group_wait: TimeDelta,
}

/// An incident that may need a notification, or may be grouped with others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Candidate {
    pub incident_id: IncidentId,
    pub subject: SubjectKind,
    /// The name of the monitor or other resource that the incident is about.
    pub name: String,
    /// The monitor's current verdict, or `unknown` if the incident isn't about a monitor.
    pub verdict: Verdict,
    pub scope: Scope,
    /// The notification's severity. Incidents are only grouped if their severities match.
    pub severity: Severity,
    pub started_at: Timestamp,
    /// The monitor's check interval. Two regions may detect the same failure up to this far apart.
    pub interval: TimeDelta,
    pub resolved: bool,
    /// Whether an outage notification has been issued for the incident.
    pub paged: bool,
    /// The ID of the open group that the incident belongs to, if any.
    pub group: Option<GroupId>,
    /// The incident's pending notifications, in event order.
    pub pending: Vec<PendingNotification>,
    pub outage: OutageTimes,
    pub periods: Vec<SuppressedPeriod>,
    /// When the planner first saw that the last of the `periods` had ended.
    pub awaits_check_since: Option<Timestamp>,
    pub attributes: GroupingAttributes,
    pub parents: Vec<Parent>,
    /// Whether the incident will resolve as soon as its last regions have recovered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_recovering: bool,
    /// Whether a backlog of results may show that the outage started earlier.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_start: bool,
    /// Whether one of the monitor's regions is about to have data again, because it is reconnecting
    /// after control plane downtime or confirming its first failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_region: bool,
    /// Whether late results are about to reveal outages that this finished one may be grouped with.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_related: bool,
    /// Whether this is a warning that has already waited for related warnings.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_waited_for_group: bool,
    /// Whether the monitor has no data only because regions are offline, which have their own alert.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub notified_by_region: bool,
    /// Whether the monitor was already degraded or had no data when an upgrade introduced
    /// notifications for those states.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub predates_upgrade: bool,
    /// Whether the outage had already ended by the time that late results revealed it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub detected_late: bool,
}

impl Candidate {
    /// Returns a monitor's ongoing outage that nothing suppresses, groups or delays.
    pub fn new(
        incident_id: IncidentId,
        name: String,
        started_at: Timestamp,
        now: Timestamp,
    ) -> Self {
        Self {
            incident_id,
            subject: SubjectKind::Monitor,
            name,
            verdict: Verdict::Down,
            scope: Scope::Global,
            severity: Severity::Critical,
            started_at,
            interval: TimeDelta::ZERO,
            resolved: false,
            paged: false,
            group: None,
            pending: Vec::new(),
            outage: OutageTimes::certain(now),
            periods: Vec::new(),
            awaits_check_since: None,
            attributes: GroupingAttributes::default(),
            parents: Vec::new(),
            is_recovering: false,
            awaits_start: false,
            awaits_region: false,
            awaits_related: false,
            has_waited_for_group: false,
            notified_by_region: false,
            predates_upgrade: false,
            detected_late: false,
        }
    }

    pub(super) fn resolution(&self) -> Option<PendingNotification> {
        self.pending.iter().copied().rfind(|pending| pending.kind == NoticeKind::Resolved)
    }

    /// Returns when the alert's suppression ended, if no result has arrived since.
    pub(super) fn unchecked_since(&self, now: Timestamp) -> Option<Timestamp> {
        let OutageTimes::Ongoing { last_result_at, .. } = self.outage else { return None };
        let released_at = released_at(&self.periods, now)?;
        last_result_at.is_none_or(|at| at < released_at).then_some(released_at)
    }

    /// Returns the failed dependency that suppresses the alert at `now`.
    pub(super) fn down_parent(&self, now: Timestamp) -> Option<&Parent> {
        match &current_period(&self.periods, now)?.reason {
            PeriodReason::DependencyDown(name) | PeriodReason::DependencyStale(name) => {
                self.parents.iter().find(|parent| parent.name == *name)
            }
            _ => None,
        }
    }
}

impl PagingSnapshot {
    /// Builds the planner's input, leaving [`Input::population`] empty.
    pub fn planner_input(&self, recipients: &RecipientResolver, now: Timestamp) -> Input {
        let mut by_incident: BTreeMap<IncidentId, Vec<&QueuedNotification>> = BTreeMap::new();
        for notification in &self.pending_notifications {
            by_incident.entry(notification.incident_id).or_default().push(notification);
        }
        let has_pending = by_incident.keys().any(|id| self.incidents.contains_key(id));
        let is_discovering = self.is_discovering_outages(now);

        let mut audiences = Audiences::new(recipients);
        let mut candidates = Vec::new();
        for incident in self.incidents.values() {
            let mut notifications = by_incident.remove(&incident.id).unwrap_or_default();
            notifications.sort_by_key(|notification| notification.pending.event_number);
            if notifications.is_empty() && !may_be_joined(incident, now) {
                continue;
            }

            let mut candidate = self.build_candidate(incident, &notifications, now);
            candidate.awaits_related =
                is_discovering && (self.has_history_backlog || candidate.detected_late);
            if has_pending {
                candidate.attributes = self.grouping_attributes(incident, &mut audiences);
            }
            candidates.push(candidate);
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
        let group_wait = self.group_wait;
        Input { candidates, groups: groups.collect(), population: BTreeMap::new(), group_wait }
    }

    fn build_candidate(
        &self,
        incident: &Incident,
        notifications: &[&QueuedNotification],
        now: Timestamp,
    ) -> Candidate {
        let monitor = self.monitor(incident);
        let spec = monitor.map(|monitor| &*monitor.spec);
        let is_outage = incident.paged
            || notifications.iter().any(|notification| !notification.pending.is_low_priority);
        let severity = self.notification_severity(incident, is_outage);
        let alerts = notifications.iter().copied().filter(|request| request.is_alert());
        let alert = alerts.min_by_key(|request| request.pending.is_low_priority);

        let stored_wait =
            notifications.iter().filter_map(|request| request.awaits_check_since).max();
        // Cap the stored time, in case the clock was set back.
        let waiting_since = stored_wait.unwrap_or(now).min(now);

        let mut periods = match alert {
            _ if notifications.is_empty() => Vec::from_iter(self.muted_period(incident, now)),
            Some(_) => self.suppressed_periods(incident, Some(severity), now),
            None => self.suppressed_periods(incident, None, now),
        };
        let mut awaits_check_since = None;
        if incident.resolved_at.is_none() {
            periods.extend(alert.and_then(|alert| self.late_results_period(incident, alert)));
            // A period can vanish, for example when a dependency turns out to be healthy.
            if periods.is_empty() && notifications.iter().any(|request| request.was_suppressed()) {
                let span = incident.started_at..waiting_since;
                periods.push(SuppressedPeriod { span, reason: PeriodReason::Past });
            }
            awaits_check_since = released_at(&periods, now).map(|at| at.max(waiting_since));
        }

        // Suppressed alerts are polled at different times. All are due as soon as their suppression
        // ends, so that their monitors are checked and announced together.
        let is_just_released = stored_wait.is_none() && awaits_check_since.is_some();
        let pending = notifications.iter().map(|request| {
            let is_due = (is_just_released && request.was_suppressed())
                || request.pending.due_at - now > MAX_NOTIFICATION_DELAY;
            let due_at = if is_due { now } else { request.pending.due_at };
            PendingNotification { due_at, ..request.pending }
        });

        Candidate {
            incident_id: incident.id,
            subject: incident.subject_kind,
            // The planner identifies monitors by name, but a resolved incident keeps its old one.
            name: spec.map_or(&incident.subject_name, |spec| &spec.name).clone(),
            verdict: monitor.map_or(Verdict::Unknown, |monitor| monitor.verdict),
            scope: incident.scope,
            severity,
            started_at: incident.started_at,
            interval: spec.map_or(TimeDelta::ZERO, |spec| TimeDelta::from_std(spec.interval.0)),
            resolved: incident.resolved_at.is_some(),
            paged: incident.paged,
            group: incident.group_id.filter(|id| self.groups.contains_key(id)),
            pending: pending.collect(),
            outage: match (incident.resolved_at.and(incident.ended_at()), alert) {
                (Some(ended_at), Some(alert)) => self.finished_outage(incident, ended_at, alert),
                _ => self.ongoing_outage(incident, awaits_check_since, now),
            },
            periods,
            awaits_check_since,
            attributes: GroupingAttributes::default(),
            parents: self.possible_parents(incident, now),
            // A flapping incident or a partial outage stays open for long, and its next outage must
            // not inherit this one's start time.
            is_recovering: monitor.is_some_and(|monitor| {
                monitor.is_intermittent || (monitor.settle_until.is_none() && !is_partial(incident))
            }),
            awaits_start: alert.is_some_and(|alert| self.awaits_start_time(alert, now)),
            awaits_region: self.awaits_reconnection(incident, now)
                || self.has_data_again(incident, now),
            awaits_related: false,
            has_waited_for_group: notifications.iter().any(|request| {
                request.suppression_reason == Some(StoredReason::AwaitingRelatedWarnings)
            }),
            notified_by_region: self.is_covered_by_region_alert(incident),
            predates_upgrade: self.upgraded_at.is_some_and(|at| incident.started_at < at)
                && incident.monitor_id().is_some()
                && matches!(incident.finding(), Finding::Degraded | Finding::NoData),
            detected_late: is_detected_late(incident),
        }
    }

    fn ongoing_outage(
        &self,
        incident: &Incident,
        awaits_check_since: Option<Timestamp>,
        now: Timestamp,
    ) -> OutageTimes {
        let Some(results) = self.latest_results(incident) else { return OutageTimes::certain(now) };
        let check_started_at = awaits_check_since.max(results.fresh_check_at).unwrap_or(now);
        OutageTimes::Ongoing {
            last_failed_at: results.failed_at,
            last_result_at: results.failed_at.max(results.passed_at),
            check_deadline: check_started_at + FRESH_CHECK_TIMEOUT,
        }
    }

    fn finished_outage(
        &self,
        incident: &Incident,
        ended_at: Timestamp,
        alert: &QueuedNotification,
    ) -> OutageTimes {
        let spec = self.monitor(incident).map(|monitor| &*monitor.spec);
        let last_failed_at = match incident.details.recorded {
            Some(RecordedOutage::Confirmed { last_failed_at, .. }) => last_failed_at,
            Some(RecordedOutage::Distrusted) => {
                return OutageTimes::Unconfirmed(StoredReason::UnreliableAgent);
            }
            // The history only recomputes checks. A job is down until its next ping.
            None if spec.is_none_or(|spec| spec.kind == Kind::Heartbeat) => {
                ended_at - TimeDelta::MILLISECOND
            }
            // If the history finds an outage later, it requests the alert again.
            None => return OutageTimes::Unconfirmed(StoredReason::ResolvedEarly),
        };

        // Intermittent failures start long before they can be detected.
        let mut detected_at = alert.created_at;
        if let Some(spec) = spec
            && !incident.flaps
            && !is_partial(incident)
        {
            detected_at =
                detected_at.min(incident.started_at.saturating_add(max_detection_time(spec)));
        }
        OutageTimes::Finished {
            due_at: detected_at.saturating_add(self.group_wait).min(ended_at),
            last_failed_at,
            interval: spec.map_or(FRESH_CHECK_TIMEOUT, |spec| TimeDelta::from_std(spec.interval.0)),
        }
    }

    /// Returns the period whose failures don't count, for the reason in [`PeriodReason::LateResults`].
    fn late_results_period(
        &self,
        incident: &Incident,
        alert: &QueuedNotification,
    ) -> Option<SuppressedPeriod> {
        let detected_by = incident.started_at + max_detection_time(&self.monitor(incident)?.spec);
        let count = |state| incident.regions.iter().filter(|region| region.state == state).count();
        let cause = incident.cause.as_deref().unwrap_or_default();
        let may_have_lost_uplink =
            incident.regions.len() == 1 && REASONS_WITHOUT_RESPONSE.contains(&cause);
        let is_doubtful = incident.finding().is_outage()
            && !is_partial(incident)
            && is_late(detected_by, alert.created_at)
            && count("down") == 1
            && (count("up") > 0 || may_have_lost_uplink);
        let span = incident.started_at..alert.created_at;
        is_doubtful.then_some(SuppressedPeriod { span, reason: PeriodReason::LateResults })
    }

    /// An alert that has already been postponed for another reason doesn't wait again.
    fn awaits_start_time(&self, alert: &QueuedNotification, now: Timestamp) -> bool {
        self.uncertain_starts.contains(&alert.incident_id)
            && alert.suppression_reason.is_none()
            && now.abs_diff(alert.pending.due_at) < MAX_START_WAIT
    }

    /// Returns `true` if the monitor has no data only because regions are offline, which is
    /// reported by the regions' own incidents.
    fn is_covered_by_region_alert(&self, incident: &Incident) -> bool {
        let mut regions_without_data =
            incident.regions.iter().filter(|region| region.state == "unknown");
        incident.monitor_id().is_some()
            && incident.finding() == Finding::NoData
            && incident.cause.as_deref() != Some(TOO_FEW_REGIONS)
            && !incident.regions.is_empty()
            && regions_without_data.all(|region| self.offline_regions.contains(&region.region))
    }
}

/// Returns `true` if another incident's notification may be grouped with this open incident.
fn may_be_joined(incident: &Incident, now: Timestamp) -> bool {
    let is_certificate_alert = incident.track == Track::Certificate
        && incident.group_id.is_none()
        && incident.is_announced();
    incident.resolved_at.is_none()
        && (incident.verdict == Verdict::Down
            || is_recent_warning(incident, now)
            || (is_unconfirmed(incident) && incident.announcement.is_some())
            || is_certificate_alert)
}

/// Returns `true` if the incident is an open warning that started recently.
pub fn is_recent_warning(incident: &Incident, now: Timestamp) -> bool {
    (incident.verdict, incident.track, incident.resolved_at)
        == (Verdict::Degraded, Track::Verdict, None)
        && incident.started_at > now - MAX_GROUPING_WINDOW
}

fn is_partial(incident: &Incident) -> bool {
    incident.cause.as_deref() == Some(FAILURE_RATE)
}

/// Returns how long a region can take to confirm a failure if its results arrive on time.
fn max_detection_time(spec: &MonitorSpec) -> TimeDelta {
    let timeout = TimeDelta::from_std(spec.timeout().0);
    let interval = TimeDelta::from_std(spec.interval.0);
    let time_per_check = if spec.policy.confirm { timeout } else { interval.max(timeout) };
    time_per_check.saturating_mul(i64::from(spec.policy.fail_after))
}

/// Serialises a map as a list of pairs, because JSON object keys must be strings.
mod pairs {
    use super::Cause;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use std::collections::BTreeMap;

    pub(super) fn serialize<S: Serializer>(
        map: &BTreeMap<Cause, u32>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        map.iter().collect::<Vec<_>>().serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<Cause, u32>, D::Error> {
        Ok(Vec::<(Cause, u32)>::deserialize(deserializer)?.into_iter().collect())
    }
}
