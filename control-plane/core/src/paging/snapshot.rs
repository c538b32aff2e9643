//! Builds the input of [`super::plan`] from what is stored.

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

/// How long a job waits at most for its next run after its parent has recovered, ms.
const JOB_RECHECK_MS: TimeDelta = TimeDelta::from_mins(5);

/// How long a warning that people know makes others with its cause wait, ms.
pub const RECENT_WARNING_MS: TimeDelta = TimeDelta::from_mins(15);
/// How long a child waits at most for the confirmation of its parent, ms.
const CONFIRMING_MS: TimeDelta = TimeDelta::from_mins(1);
/// An outage that is shorter than this needs no notification if its incident is still open, ms.
const BLIP_MS: TimeDelta = TimeDelta::from_secs(5);
/// How long the last region may take to recover, besides its checks, ms.
const LAST_REGION_MS: TimeDelta = TimeDelta::from_secs(30);
/// How late its results may arrive besides, under load or after an absence, ms.
const LAG_MS: TimeDelta = TimeDelta::from_mins(5);
/// Reasons of failure that prove that the network works.
const ANSWERS: [&str; 6] = ["status", "body", "header", "response", "assertion", "tls_expired"];
/// How long an intent waits at most, ms; the group wait is at most 10 minutes. An intent further in
/// the future comes from before the clock was set back, and is due at once.
pub const INTENT_WAIT_MS: TimeDelta = TimeDelta::from_mins(11);

/// Everything of an organisation that waits for a notification or is down.
#[derive(Debug, Clone, Default)]
pub struct PagingSnapshot {
    /// Incidents with waiting intents, all that are down or recently degraded, and the leads of open groups.
    pub incidents: BTreeMap<IncidentId, Incident>,
    pub intents: Vec<WaitingIntent>,
    /// The monitors that these incidents are about.
    pub monitors: BTreeMap<MonitorId, MonitorFacts>,
    /// The objectives that these incidents are about, by subject.
    pub objectives: BTreeMap<String, ObjectiveSpec>,
    /// What the monitors depend on, by name.
    pub parents: BTreeMap<String, ParentFacts>,
    /// Open groups, each with its [`Group::unresolved`].
    pub groups: BTreeMap<GroupId, (StoredGroup, u32)>,
    /// What became of the alerts of parents.
    pub receptions: BTreeMap<IncidentId, Reception>,
    pub suppressions: Vec<Suppression>,
    /// Incidents that are over, and that suppressions covered from start to end.
    pub covered: BTreeSet<IncidentId>,
    /// When each region last saw any target healthy, by region name. Only loaded if a monitor with
    /// one region is down.
    pub regions_healthy: BTreeMap<String, Timestamp>,
    /// Names of the regions that have an incident because they are offline.
    pub silent_regions: BTreeSet<String>,
    /// The monitors of offline agents and regions, by incident.
    pub affected: BTreeMap<IncidentId, AffectedMonitors>,
    /// When an upgrade began to notify of monitors that are degraded or without data.
    pub upgraded_at: Option<Timestamp>,
}

/// What became of an alert, the best last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reception {
    /// Its messages are dead letters, or were discarded.
    Failed,
    Pending,
    /// A receiver has accepted it. Only this counts as notified.
    Accepted,
}

/// An intent that waits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WaitingIntent {
    pub incident_id: IncidentId,
    pub waiting: Waiting,
    /// Why it waited last.
    pub suppression_reason: Option<String>,
}

/// The monitor of an incident.
#[derive(Debug, Clone)]
pub struct MonitorFacts {
    pub spec: Arc<MonitorSpec>,
    pub verdict: Verdict,
    /// When the outage of its open incident ended.
    pub recovered_at: Option<Timestamp>,
    /// When it was last edited, which restarts the counting of its checks.
    pub revised_at: Option<Timestamp>,
    /// Its failures are scattered, so a recovery may be chance.
    pub is_in_doubt: bool,
    /// See [`Candidate::failed_at`].
    pub failed_at: Option<Timestamp>,
    /// Addresses that it was last reached at.
    pub addresses: BTreeSet<String>,
    /// SHA-256 of its certificate, if the failure is about it.
    pub certificate: Option<String>,
    /// The end of what a failed job wrote.
    pub output: Option<String>,
}

/// The last time that a monitor was down by its quorum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LastDown {
    /// Its incident is open and down by its quorum.
    pub pages_now: bool,
    /// When that incident resolved. `None` while it is open, even below the quorum.
    pub over_at: Option<Timestamp>,
}

/// A monitor that others depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ParentFacts {
    pub verdict: Verdict,
    pub since: Timestamp,
    pub confirmation: Option<Last>,
    pub down: Option<LastDown>,
    /// When a region last saw it healthy.
    pub seen_at: Option<Timestamp>,
}

impl ParentFacts {
    /// The state of the monitor, for those that depend on it.
    pub fn state(&self) -> ParentState {
        match (
            self.verdict,
            self.down,
            self.confirmation.filter(|confirmation| confirmation.active),
        ) {
            (Verdict::Down, ..) => ParentState::Down,
            // Its results are too old, but nobody has seen it healthy since.
            (Verdict::Unknown, Some(down), _) if down.pages_now => {
                ParentState::Lost { since: self.since }
            }
            (Verdict::Unknown, ..) => ParentState::Unknown,
            (_, _, Some(confirmation)) => ParentState::Confirming {
                until: confirmation.asked_at.saturating_add(CONFIRMING_MS),
            },
            // While its incident is open below the quorum, it is healthy since the verdict changed.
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
    /// The planner's input, without [`Input::population`].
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

    /// The monitor of an incident.
    pub fn monitor(&self, incident: &Incident) -> Option<&MonitorFacts> {
        self.monitors.get(&incident.monitor_id()?)
    }

    /// What routes and suppressions match.
    pub(super) fn facts(&self, incident: &Incident) -> Facts {
        let of_objective = || self.objectives.get(&incident.subject_id).map(|it| &it.labels);
        incident.facts(self.monitor(incident).map(|it| &it.spec.labels).or_else(of_objective))
    }

    /// The channels that the incident's monitor or objective names.
    pub(super) fn own_channels(&self, incident: &Incident) -> &[String] {
        let of_objective = || self.objectives.get(&incident.subject_id).map(|it| &*it.notify);
        self.monitor(incident).map(|it| &*it.spec.notify).or_else(of_objective).unwrap_or_default()
    }

    /// The severity with which an incident is notified. An outage keeps it while it narrows.
    pub(super) fn severity(&self, incident: &Incident, is_outage: bool) -> Severity {
        match self.monitor(incident).filter(|_| is_outage) {
            Some(monitor) => severity(Verdict::Down, Scope::Global, &monitor.spec.labels),
            None => incident.severity,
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
        // A silence that begins after an outage does not suppress its late notification.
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

    /// Whether every region that has no data of the monitor is offline.
    fn is_notified_by_region(&self, incident: &Incident) -> bool {
        let mut without_data = incident.regions.iter().filter(|region| region.state == "unknown");
        incident.monitor_id().is_some()
            && Finding::stored(incident.verdict, incident.scope) == Finding::NoData
            && incident.cause.as_deref() != Some(TOO_FEW_REGIONS)
            && without_data.all(|region| self.silent_regions.contains(&region.region))
    }
}

/// Whether it is a warning that began a short time ago.
pub fn is_recent_warning(incident: &Incident, now: Timestamp) -> bool {
    (incident.verdict, incident.track, incident.resolved_at)
        == (Verdict::Degraded, Track::Verdict, None)
        && incident.started_at > now - RECENT_WARNING_MS
}

/// Whether the certificate of the target is worth looking up.
pub fn is_about_certificate(incident: &Incident) -> bool {
    let cause = incident.cause.as_deref().unwrap_or_default();
    cause.starts_with("tls_") || cause.starts_with("certificate")
}

/// An outage that is over had failed for certain until the checks began that ended it.
fn last_failed_at(monitor: &MonitorFacts, incident: &Incident) -> Option<Timestamp> {
    match incident.ended_at() {
        _ if incident.verdict != Verdict::Down || monitor.spec.kind == Kind::Heartbeat => None,
        Some(ended_at) => Some(ended_at - recheck_ms(&monitor.spec)),
        None => monitor.failed_at,
    }
}

fn recovers(monitor: &MonitorFacts, incident: &Incident, now: Timestamp) -> bool {
    // An incident that flaps stays open for another reason than its last region.
    let longest = LAST_REGION_MS + if incident.flaps { TimeDelta::ZERO } else { LAG_MS };
    let is_within = |at: Timestamp, ms: TimeDelta| {
        (TimeDelta::ZERO..recheck_ms(&monitor.spec) + ms).contains(&(now - at))
    };
    monitor.is_in_doubt
        // After an edit, only the record knows how long the outage was.
        || monitor.revised_at.is_some_and(|at| is_within(at, LAST_REGION_MS))
        || monitor.recovered_at.is_some_and(|at| {
            at - incident.started_at >= BLIP_MS && is_within(at, longest)
        })
}

fn traits(monitor: &MonitorFacts, incident: &Incident) -> Traits {
    // A job runs in no region, and its target is only a description.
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
        host: Some(monitor.spec.asked_host().to_lowercase()),
        addresses: monitor.addresses.clone(),
        networks: monitor.addresses.iter().filter_map(|address| network_of(address)).collect(),
        certificate: monitor.certificate.clone().filter(|_| is_about_certificate(incident)),
        regions: failing_regions(incident),
    }
}

/// Regions that see it down, if others see it healthy or there are no others. With a single region,
/// nobody knows whether the target or the region's network fails, unless the target answered.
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

/// All monitors of an organisation, to count how many share a cause.
#[derive(Debug, Clone, Default)]
pub struct Neighbours {
    /// If they are a sample: how many monitors each stands for.
    pub weight: Option<u32>,
    /// When each monitor was last seen healthy.
    pub healthy: BTreeMap<MonitorId, Timestamp>,
    /// Addresses that each was last reached at.
    pub addresses: BTreeMap<MonitorId, BTreeSet<String>>,
    /// The regions that check each.
    pub regions: BTreeMap<MonitorId, BTreeSet<String>>,
}

/// The causes whose population matters. For each, how many incidents share it and when the first of
/// them began.
pub fn causes_to_count(input: &Input) -> BTreeMap<Cause, (u32, Timestamp)> {
    // Only an opening can form a group.
    let mut waiting = input.candidates.iter().flat_map(|one| &one.waiting);
    if waiting.any(|one| one.kind == NoticeKind::Opened) {
        shared(&input.candidates)
    } else {
        BTreeMap::new()
    }
}

/// How many monitors share each cause: those that fail, and those that were seen healthy since the
/// first of them failed. A monitor without a check since then does not count. In the first seconds
/// of an outage, that is nearly every monitor.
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
