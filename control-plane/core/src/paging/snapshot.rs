//! Builds the input to [`super::plan`] from stored state.

use super::parents::UNSEEN_MS;
use super::warnings::GATHERS;
use super::{
    AffectedMonitors, Candidate, Cause, CauseKind, Group, Input, Parent, ParentState, StoredGroup,
    Traits, Waiting, network_of, shared,
};
use crate::correlation::TOKEN_SERVER;
use crate::correlation::confirmation::Last;
use crate::correlation::{RegionState, Scope, TOO_FEW_REGIONS, Verdict};
use crate::ids::{GroupId, IncidentId, MonitorId};
use crate::incident::{Finding, Incident, Track, recheck_ms, severity};
use crate::notification::NoticeKind;
use crate::notification::route::Facts;
use crate::notification::suppression::{Suppression, incident_suppression};
use crate::objective::ObjectiveSpec;
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Maximum time to wait for a heartbeat monitor's next run after its parent has recovered.
const JOB_RECHECK_MS: TimeDelta = TimeDelta::from_mins(5);

/// How long an announced warning continues to delay new warnings with the same cause, so that they
/// can be grouped.
pub const RECENT_WARNING_MS: TimeDelta = TimeDelta::from_mins(15);
/// Maximum time that a child waits for its parent's confirmation checks.
const CONFIRMING_MS: TimeDelta = TimeDelta::from_mins(1);
/// An outage shorter than this triggers no notification while its incident is still open.
const BLIP_MS: TimeDelta = TimeDelta::from_secs(5);
/// Time allowed for the last region to recover, in addition to the time that its checks take.
const LAST_REGION_MS: TimeDelta = TimeDelta::from_secs(30);
/// Extra time allowed for a region's results to arrive, under load or after being offline.
const LAG_MS: TimeDelta = TimeDelta::from_mins(5);
/// Failure reasons that imply a response from the target, and therefore a working network.
const ANSWERS: [&str; 6] = ["status", "body", "header", "response", "assertion", "tls_expired"];
/// Maximum delay of an intent, slightly above the 10-minute limit on the group wait. An intent
/// scheduled further ahead means that the clock was set back, so it becomes due immediately.
pub const INTENT_WAIT_MS: TimeDelta = TimeDelta::from_mins(11);

/// An organisation's outages and pending notifications, with the context needed to plan them.
#[derive(Debug, Clone, Default)]
pub struct PagingSnapshot {
    /// Incidents that have pending intents, are down, were recently degraded or lead an open group.
    pub incidents: BTreeMap<IncidentId, Incident>,
    pub intents: Vec<WaitingIntent>,
    /// The monitors that `incidents` refer to, keyed by monitor ID.
    pub monitors: BTreeMap<MonitorId, MonitorFacts>,
    /// The SLOs that `incidents` refer to, keyed by subject ID.
    pub objectives: BTreeMap<String, ObjectiveSpec>,
    /// The dependencies of `monitors`, keyed by name.
    pub parents: BTreeMap<String, ParentFacts>,
    /// Open groups, each with its number of unresolved members.
    pub groups: BTreeMap<GroupId, (StoredGroup, u32)>,
    /// Delivery status of the parents' alerts, keyed by incident ID.
    pub receptions: BTreeMap<IncidentId, Reception>,
    pub suppressions: Vec<Suppression>,
    /// Resolved incidents that were suppressed for their entire duration.
    pub covered: BTreeSet<IncidentId>,
    /// When each region last reported any target as healthy, keyed by region name. Loaded only if a
    /// single-region monitor is down.
    pub regions_healthy: BTreeMap<String, Timestamp>,
    /// Names of the regions that have an incident because they are offline.
    pub silent_regions: BTreeSet<String>,
    /// The monitors affected by each offline agent or region, keyed by incident ID.
    pub affected: BTreeMap<IncidentId, AffectedMonitors>,
    /// When an upgrade enabled notifications for monitors that are degraded or have no data.
    pub upgraded_at: Option<Timestamp>,
}

/// The delivery status of an alert, ordered from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reception {
    /// The alert's messages became dead letters or were discarded.
    Failed,
    Pending,
    /// A receiver accepted the alert. This is the only status that counts as notified.
    Accepted,
}

/// A pending notification intent and the incident that it belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WaitingIntent {
    pub incident_id: IncidentId,
    pub waiting: Waiting,
    /// The reason that the intent was most recently postponed.
    pub suppression_reason: Option<String>,
}

/// The configuration and current state of an incident's monitor.
#[derive(Debug, Clone)]
pub struct MonitorFacts {
    pub spec: Arc<MonitorSpec>,
    pub verdict: Verdict,
    /// When the outage in the monitor's open incident ended.
    pub recovered_at: Option<Timestamp>,
    /// When the monitor was last edited. An edit resets its check counters.
    pub revised_at: Option<Timestamp>,
    /// Whether failures are intermittent, in which case an apparent recovery may be a coincidence.
    pub is_in_doubt: bool,
    /// See [`Candidate::failed_at`].
    pub failed_at: Option<Timestamp>,
    /// The IP addresses at which the target was last reached.
    pub addresses: BTreeSet<String>,
    /// SHA-256 fingerprint of the target's certificate, if the failure concerns the certificate.
    pub certificate: Option<String>,
    /// The tail of a failed job's output.
    pub output: Option<String>,
}

/// A monitor's most recent outage that reached the quorum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LastDown {
    /// Whether the incident is open and a quorum of regions still reports the monitor as down.
    pub pages_now: bool,
    /// When the incident was resolved, or `None` while it is open, even if below the quorum.
    pub over_at: Option<Timestamp>,
}

/// The stored state of a monitor that other monitors depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ParentFacts {
    pub verdict: Verdict,
    pub since: Timestamp,
    pub confirmation: Option<Last>,
    pub down: Option<LastDown>,
    /// When a region last reported the monitor as healthy.
    pub seen_at: Option<Timestamp>,
}

impl ParentFacts {
    /// Returns the monitor's state as it affects dependent monitors.
    pub fn state(&self) -> ParentState {
        match (
            self.verdict,
            self.down,
            self.confirmation.filter(|confirmation| confirmation.active),
        ) {
            (Verdict::Down, ..) => ParentState::Down,
            // The results went stale during an outage, and no region has reported a recovery since.
            (Verdict::Unknown, Some(down), _) if down.pages_now => {
                ParentState::Lost { since: self.since }
            }
            (Verdict::Unknown, ..) => ParentState::Unknown,
            (_, _, Some(confirmation)) => ParentState::Confirming {
                until: confirmation.asked_at.saturating_add(CONFIRMING_MS),
            },
            // If the incident is still open below the quorum, treat the verdict change as the
            // recovery time.
            (_, Some(down), None) => ParentState::Well {
                since: down.over_at.unwrap_or(self.since),
                seen_at: self.seen_at,
            },
            (_, None, None) => {
                ParentState::Well { since: Timestamp::UNIX_EPOCH, seen_at: self.seen_at }
            }
        }
    }
}

impl PagingSnapshot {
    /// Builds the planner's input, leaving [`Input::population`] empty.
    pub fn input(&self, now: Timestamp) -> Input {
        let mut waiting: BTreeMap<IncidentId, Vec<Waiting>> = BTreeMap::new();
        for intent in &self.intents {
            let Waiting { due_at, .. } = intent.waiting;
            let due_at = if due_at - now > INTENT_WAIT_MS { now } else { due_at };
            let of_incident = waiting.entry(intent.incident_id).or_default();
            of_incident.push(Waiting { due_at, ..intent.waiting });
        }

        let collected =
            (self.intents.iter()).filter(|it| it.suppression_reason.as_deref() == Some(GATHERS));
        let collected: BTreeSet<IncidentId> = collected.map(|it| it.incident_id).collect();
        let has_waiting = waiting.keys().any(|id| self.incidents.contains_key(id));

        let mut candidates = Vec::new();
        for incident in self.incidents.values() {
            let mut waiting = waiting.remove(&incident.id).unwrap_or_default();
            waiting.sort_by_key(|waiting| waiting.event_number);
            let is_down = incident.resolved_at.is_none() && incident.verdict == Verdict::Down;
            if is_down || !waiting.is_empty() || is_recent_warning(incident, now) {
                let is_collected = collected.contains(&incident.id);
                candidates.push(Candidate {
                    is_collected,
                    ..self.candidate(incident, waiting, has_waiting, now)
                });
            }
        }

        let groups = self.groups.values().map(|(group, unresolved)| {
            let lead = self.incidents.get(&group.lead_incident_id);
            Group {
                severity: lead.map(|lead| self.severity(lead, !group.quiet)),
                ..group.known(*unresolved)
            }
        });
        Input { candidates, groups: groups.collect(), ..Input::default() }
    }

    /// Returns the incident's monitor, if its subject is a monitor.
    pub fn monitor(&self, incident: &Incident) -> Option<&MonitorFacts> {
        self.monitors.get(&incident.monitor_id()?)
    }

    /// Returns the incident attributes that routes and suppressions are matched against.
    pub(super) fn facts(&self, incident: &Incident) -> Facts {
        let of_objective = || self.objectives.get(&incident.subject_id).map(|it| &it.labels);
        incident.facts(self.monitor(incident).map(|it| &it.spec.labels).or_else(of_objective))
    }

    /// Returns the channel names configured on the incident's monitor or SLO.
    pub(super) fn own_channels(&self, incident: &Incident) -> &[String] {
        let of_objective = || self.objectives.get(&incident.subject_id).map(|it| &*it.notify);
        self.monitor(incident).map(|it| &*it.spec.notify).or_else(of_objective).unwrap_or_default()
    }

    /// Returns the severity to use in notifications. An outage keeps its severity as it narrows in
    /// scope.
    pub(super) fn severity(&self, incident: &Incident, is_outage: bool) -> Severity {
        match self.monitor(incident) {
            Some(monitor) if is_outage => {
                severity(Verdict::Down, Scope::Global, &monitor.spec.labels)
            }
            _ => incident.severity,
        }
    }

    fn candidate(
        &self,
        incident: &Incident,
        waiting: Vec<Waiting>,
        has_waiting: bool,
        now: Timestamp,
    ) -> Candidate {
        let monitor = self.monitor(incident);
        let spec = monitor.map(|monitor| &*monitor.spec);
        let parents = spec.into_iter().flat_map(|spec| &spec.depends_on).map(|name| Parent {
            name: name.clone(),
            state: self.parents.get(name).map_or(ParentState::Unknown, ParentFacts::state),
        });
        let facts = self.facts(incident);
        let is_outage = incident.paged || waiting.iter().any(|waiting| !waiting.quiet);
        let notify_after = spec.map(|spec| spec.policy.notify_after_ms());

        // Match suppressions at the time of the failure, so that a silence starting after an outage
        // doesn't suppress its late notification.
        let failed_at = incident.resolved_at.and(incident.ended_at()).map_or(now, |at| at.min(now));
        let group = incident.group_id.and_then(|id| self.groups.get(&id)).map(|(group, _)| group);
        let group = group.filter(|group| group.has_member(incident));
        let ids = [incident.id, group.map_or(incident.id, |group| group.lead_incident_id)];

        Candidate {
            severity: Some(self.severity(incident, is_outage)),
            notify_at: notify_after
                .map(TimeDelta::from_millis)
                .filter(|ms| ms.is_positive() && incident.track != Track::Certificate)
                .map(|ms| incident.started_at.saturating_add(ms)),
            ended_at: incident.ended_at(),
            incident_id: incident.id,
            subject: incident.subject_kind,
            name: incident.subject_name.clone(),
            verdict: monitor.map_or(Verdict::Unknown, |monitor| monitor.verdict),
            scope: incident.scope,
            started_at: incident.started_at,
            resolved: incident.resolved_at.is_some(),
            paged: incident.paged,
            is_unheard: self.is_unheard(incident, now),
            failed_at: monitor.and_then(|monitor| last_failed_at(monitor, incident)),
            group: incident.group_id.filter(|id| self.groups.contains_key(id)),
            waiting,
            traits: monitor
                .filter(|_| has_waiting)
                .map(|monitor| traits(monitor, incident))
                .unwrap_or_default(),
            parents: parents.collect(),
            interval_ms: spec.map_or(TimeDelta::ZERO, |spec| ms(spec.interval.0)),
            recheck_ms: spec.map_or(TimeDelta::ZERO, |spec| match spec.kind {
                Kind::Heartbeat => recheck_ms(spec).min(JOB_RECHECK_MS),
                _ => recheck_ms(spec),
            }),
            suppression: incident_suppression(&self.suppressions, &facts, &ids, failed_at),
            others_healthy_at: self.others_healthy_at(incident),
            notified_by_region: self.is_notified_by_region(incident),
            found_late: incident.resolved_at == Some(incident.opened_at),
            recovers: monitor.is_some_and(|monitor| recovers(monitor, incident, now)),
            is_collected: false,
            was_covered: self.covered.contains(&incident.id),
            before_upgrade: self.upgraded_at.is_some_and(|at| incident.started_at < at)
                && incident.monitor_id().is_some()
                && matches!(
                    Finding::stored(incident.verdict, incident.scope),
                    Finding::Degraded | Finding::NoData
                ),
        }
    }

    fn is_unheard(&self, incident: &Incident, now: Timestamp) -> bool {
        let Some(announcement) = incident.announcement.filter(|_| incident.paged) else {
            return false;
        };
        match self.receptions.get(&incident.id) {
            Some(Reception::Accepted) | None => false,
            Some(Reception::Pending) => (now - announcement.at).abs() >= UNSEEN_MS,
            Some(Reception::Failed) => true,
        }
    }

    fn others_healthy_at(&self, incident: &Incident) -> Option<Timestamp> {
        match incident.regions.as_slice() {
            [only] if incident.monitor_id().is_some() => {
                self.regions_healthy.get(&only.region).copied()
            }
            _ => None,
        }
    }

    /// Returns `true` if the monitor has no data only because regions are offline, which is
    /// reported by the regions' own incidents.
    fn is_notified_by_region(&self, incident: &Incident) -> bool {
        let mut without_data = incident.regions.iter().filter(|region| region.state == "unknown");
        incident.monitor_id().is_some()
            && Finding::stored(incident.verdict, incident.scope) == Finding::NoData
            && incident.cause.as_deref() != Some(TOO_FEW_REGIONS)
            && without_data.all(|region| self.silent_regions.contains(&region.region))
    }
}

/// Returns `true` if the incident is an open warning that started recently.
pub fn is_recent_warning(incident: &Incident, now: Timestamp) -> bool {
    (incident.verdict, incident.track, incident.resolved_at)
        == (Verdict::Degraded, Track::Verdict, None)
        && incident.started_at > now - RECENT_WARNING_MS
}

/// Returns `true` if the incident's cause involves TLS, so the target's certificate should be
/// looked up.
pub fn is_about_certificate(incident: &Incident) -> bool {
    let cause = incident.cause.as_deref().unwrap_or_default();
    cause.starts_with("tls_") || cause.starts_with("certificate")
}

/// Returns the last time at which the monitor is known to have been failing. For a finished outage,
/// this is when the checks that ended it started.
fn last_failed_at(monitor: &MonitorFacts, incident: &Incident) -> Option<Timestamp> {
    match incident.ended_at() {
        _ if incident.verdict != Verdict::Down || monitor.spec.kind == Kind::Heartbeat => None,
        Some(ended_at) => Some(ended_at - recheck_ms(&monitor.spec)),
        None => monitor.failed_at,
    }
}

fn recovers(monitor: &MonitorFacts, incident: &Incident, now: Timestamp) -> bool {
    // Allow no time for late results if the incident is flapping, because it isn't being kept open
    // by a slow region.
    let longest = LAST_REGION_MS + if incident.flaps { TimeDelta::ZERO } else { LAG_MS };
    let is_within = |at: Timestamp, ms: TimeDelta| {
        (TimeDelta::ZERO..recheck_ms(&monitor.spec) + ms).contains(&(now - at))
    };
    monitor.is_in_doubt
        // After an edit, the outage's duration is only known from the verdict history.
        || monitor.revised_at.is_some_and(|at| is_within(at, LAST_REGION_MS))
        || monitor.recovered_at.is_some_and(|at| {
            at - incident.started_at >= BLIP_MS && is_within(at, longest)
        })
}

fn traits(monitor: &MonitorFacts, incident: &Incident) -> Traits {
    // Heartbeat monitors have nothing to group by: they run in no region, and their target is only
    // a description.
    if monitor.spec.kind == Kind::Heartbeat {
        return Traits::default();
    }
    if incident.track == Track::Certificate {
        return Traits { certificate: monitor.certificate.clone(), ..Traits::default() };
    }
    if incident.cause.as_deref() == Some(TOKEN_SERVER) {
        return Traits { token_server: monitor.spec.token_server(), ..Traits::default() };
    }
    Traits {
        token_server: None,
        host: Some(monitor.spec.connection_host().to_lowercase()),
        addresses: monitor.addresses.clone(),
        networks: monitor.addresses.iter().filter_map(|address| network_of(address)).collect(),
        certificate: monitor.certificate.clone().filter(|_| is_about_certificate(incident)),
        regions: failing_regions(incident),
    }
}

/// Returns the regions that report the monitor as down, provided that other regions report it as
/// healthy or there is only one region.
///
/// With a single region, a target failure can't be distinguished from a failure of the region's
/// network, unless the target responded.
fn failing_regions(incident: &Incident) -> BTreeSet<String> {
    let has_answered = incident.cause.as_deref().is_some_and(|it| ANSWERS.contains(&it));
    if incident.scope == Scope::Global && (incident.regions.len() > 1 || has_answered) {
        return BTreeSet::new();
    }
    let down = RegionState::Down.as_str();
    let down = incident.regions.iter().filter(|region| region.state == down);
    down.map(|region| region.region.clone()).collect()
}

fn ms(span: Duration) -> TimeDelta {
    TimeDelta::from_std(span)
}

/// Data on all of an organisation's monitors, used to count how many share a cause.
#[derive(Debug, Clone, Default)]
pub struct Neighbours {
    /// The number of monitors that each entry represents, if the data is a sample.
    pub weight: Option<u32>,
    /// When each monitor was last seen healthy.
    pub healthy: BTreeMap<MonitorId, Timestamp>,
    /// The IP addresses at which each monitor's target was last reached.
    pub addresses: BTreeMap<MonitorId, BTreeSet<String>>,
    /// The regions that check each monitor.
    pub regions: BTreeMap<MonitorId, BTreeSet<String>>,
}

/// Returns the causes whose monitors need to be counted, each with its incident count and earliest
/// start time.
pub fn causes_to_count(input: &Input) -> BTreeMap<Cause, (u32, Timestamp)> {
    // Skip the counting unless an incident is opening, because nothing else can form a group.
    let mut waiting = input.candidates.iter().flat_map(|one| &one.waiting);
    if waiting.any(|one| one.kind == NoticeKind::Opened) {
        shared(&input.candidates)
    } else {
        BTreeMap::new()
    }
}

/// Counts the monitors that share each cause, and are either failing or have been healthy since the
/// first failure.
///
/// Monitors that haven't been checked since then are excluded. In the first seconds of an outage,
/// that is nearly every monitor.
pub fn population(
    wanted: &BTreeMap<Cause, (u32, Timestamp)>,
    neighbours: &Neighbours,
    failing: &BTreeSet<MonitorId>,
) -> BTreeMap<Cause, u32> {
    let mut counts: BTreeMap<Cause, u32> =
        wanted.iter().map(|(cause, (count, _))| (cause.clone(), *count)).collect();
    let mut count = |cause: &Cause, monitor: &MonitorId| {
        let Some((_, began)) = wanted.get(cause) else { return };
        let healthy = neighbours.healthy.get(monitor).filter(|_| !failing.contains(monitor));
        if healthy.is_some_and(|at| at >= began) {
            *counts.entry(cause.clone()).or_default() += neighbours.weight.unwrap_or(1);
        }
    };

    for (monitor, addresses) in &neighbours.addresses {
        let networks: BTreeSet<String> =
            addresses.iter().filter_map(|address| network_of(address)).collect();
        let of = |kind| move |value: &String| Cause::new(kind, value.clone());
        let addresses = addresses.iter().map(of(CauseKind::Address));
        for cause in addresses.chain(networks.iter().map(of(CauseKind::Network))) {
            count(&cause, monitor);
        }
    }

    let regional = wanted.keys().filter(|cause| cause.kind == CauseKind::Region);
    for cause in regional {
        for (monitor, regions) in &neighbours.regions {
            if cause.value.split(", ").all(|region| regions.contains(region)) {
                count(cause, monitor);
            }
        }
    }
    counts
}
