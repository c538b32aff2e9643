//! Finds the common cause of incidents that start at about the same time.

use crate::correlation::{Scope, Verdict};
use crate::ids::IncidentId;
use crate::paging::waits::{BASE_GROUPING_WINDOW, MAX_GROUPING_WINDOW};
use crate::paging::{Audience, Candidate, Input};
use crate::time::{TimeDelta, Timestamp};
use crate::words::string_enum;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const UPGRADE_CAUSE_TEXT: &str = "degraded or without data";
/// Starts the value of a [`CauseKind::Failure`] that groups lasting failures below the quorum. These
/// have no kind of their own, because replicas of the previous release couldn't read it.
const LASTING_PREFIX: &str = "failing only in ";
/// The error shared by monitors that no agent can check.
const NO_AGENT: &str = "no agent";

/// The kinds of cause that incidents can share, ordered from most to least specific.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum CauseKind {
    /// The monitors all depend on the same parent monitor.
    Parent,
    /// The monitors can't be checked because their token server isn't issuing tokens.
    TokenServer,
    Certificate,
    Host,
    Address,
    Network,
    /// The monitors are down in the same regions, and not failing in the other regions.
    Region,
    /// An upgrade introduced notifications for degraded monitors and missing data, and these
    /// monitors were already in one of those states.
    Upgrade,
    /// The monitors only share their error. This is a last resort, and implies no root cause.
    Failure,
}
string_enum!(
    CauseKind,
    "valid cause type",
    Parent = "parent",
    TokenServer = "token_server",
    Certificate = "certificate",
    Host = "host",
    Address = "address",
    Network = "network",
    Region = "region",
    Upgrade = "upgrade",
    Failure = "failure"
);

impl CauseKind {
    /// Returns `true` if unrelated outages can share this kind of cause by coincidence. Such a cause
    /// only groups incidents that have the same [`Audience`] and [failed together](failed_together).
    pub(crate) fn is_guess(self) -> bool {
        matches!(self, Self::Network | Self::Region | Self::Failure)
    }
}

/// The most likely common cause of a group of incidents.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cause {
    pub kind: CauseKind,
    pub value: String,
    /// The recipients to whom a guess is limited. Only the planner sets it.
    #[serde(default, skip_serializing_if = "Audience::is_unset")]
    pub audience: Audience,
}

impl Cause {
    pub fn new(kind: CauseKind, value: impl Into<String>) -> Self {
        Self { kind, value: value.into(), audience: Audience::default() }
    }

    /// Limits a guess to the incidents of one audience. A known cause applies to every audience.
    pub(crate) fn for_audience(mut self, audience: Audience) -> Self {
        if self.kind.is_guess() {
            self.audience = audience;
        }
        self
    }

    /// Returns the failing regions, if the cause is a lasting failure below the quorum.
    pub(crate) fn lasting_regions(&self) -> Option<&str> {
        self.value.strip_prefix(LASTING_PREFIX).filter(|_| self.kind == CauseKind::Failure)
    }

    /// Returns the number of incidents that must share this cause to form a group.
    ///
    /// If the cause is a region, the minimum is three, because two failures there may be a
    /// coincidence. For a token server or a lasting failure, the first incident already identifies
    /// the cause, so the minimum is one. Later incidents join that alert.
    pub(crate) fn min_group_size(&self) -> usize {
        match self.kind {
            CauseKind::TokenServer => 1,
            _ if self.lasting_regions().is_some() => 1,
            CauseKind::Region => 3,
            _ => 2,
        }
    }

    /// Describes the affected monitors, for example `42 monitors on the host edge.example.com`.
    pub fn describe_members(&self, member_count: usize) -> String {
        let value = &self.value;
        let qualifier = match self.kind {
            _ if let Some(regions) = self.lasting_regions() => format!("checked from {regions}"),
            CauseKind::Parent => format!("that depend on {value}"),
            CauseKind::TokenServer => format!("that use the OAuth server {value}"),
            CauseKind::Certificate => "that share a certificate".to_owned(),
            CauseKind::Host => format!("on the host {value}"),
            CauseKind::Address => format!("at IP address {value}"),
            CauseKind::Network => format!("in the network {value}"),
            CauseKind::Region => format!("checked from {value}"),
            CauseKind::Failure if value == NO_AGENT => "without an agent".to_owned(),
            CauseKind::Failure => "with the same error".to_owned(),
            CauseKind::Upgrade => {
                "that were degraded or without data before the upgrade".to_owned()
            }
        };
        format!("{member_count} monitor{} {qualifier}", if member_count == 1 { "" } else { "s" })
    }

    /// Describes a parent's outage, for example
    /// `gateway is down, affecting 2 dependent monitors`.
    pub(crate) fn describe_parent_outage(&self, count: usize) -> String {
        format!("{} is down, affecting {}", self.value, format_dependants(count))
    }

    /// Describes an ongoing failure, for example
    /// `42 monitors on the host edge.example.com are down`. Pass `Up` as the `verdict` if too few
    /// regions are failing for the monitors to count as down. A region's network is only blamed if
    /// `is_region_implicated` by the checks of at least one member.
    pub fn summary(
        &self,
        member_count: usize,
        verdict: Verdict,
        is_region_implicated: bool,
    ) -> String {
        let state = match verdict {
            Verdict::Down => "are down",
            Verdict::Degraded => "are degraded",
            Verdict::Unknown => "cannot be checked",
            Verdict::Up => "are failing",
        };

        let sentence = format!("{} {state}", self.describe_members(member_count));
        match self.kind {
            CauseKind::Certificate if verdict == Verdict::Degraded => {
                format!(
                    "{} will fail soon unless the certificate is renewed",
                    self.describe_members(member_count)
                )
            }
            CauseKind::TokenServer => {
                format!(
                    "{} cannot be checked, because the token request failed",
                    self.describe_members(member_count)
                )
            }
            _ if self.lasting_regions().is_some() => {
                let verb = if member_count == 1 { "is" } else { "are" };
                format!("{} {verb} failing only there", self.describe_members(member_count))
            }
            CauseKind::Failure if member_count == 1 && self.value != NO_AGENT => {
                "1 monitor is down with the same error as other recent alerts".to_owned()
            }
            CauseKind::Upgrade => format!("{member_count} monitors are {}", self.value),
            CauseKind::Region if is_region_implicated && !self.value.contains(',') => {
                format!("{sentence}; the likely cause is a network problem in {}", self.value)
            }
            _ => sentence,
        }
    }

    /// Describes the failure in the past tense, for a group whose members are all resolved.
    pub(crate) fn resolved_summary(&self, member_count: usize, verdict: Verdict) -> String {
        let state = match verdict {
            _ if self.kind == CauseKind::TokenServer => "could not be checked",
            Verdict::Down => "were down",
            Verdict::Degraded => "were degraded",
            Verdict::Unknown => "could not be checked",
            Verdict::Up => "failed",
        };
        format!("{} {state}", self.describe_members(member_count))
    }
}

/// Formats a count of dependent monitors, for example `2 dependent monitors`.
pub(crate) fn format_dependants(count: usize) -> String {
    match count {
        1 => "1 dependent monitor".to_owned(),
        _ => format!("{count} dependent monitors"),
    }
}

/// Returns every cause that `candidate` could share with other incidents.
pub(crate) fn possible_causes(candidate: &Candidate) -> BTreeSet<Cause> {
    let attributes = &candidate.attributes;
    if candidate.is_sent_certificate_warning() {
        return attributes
            .certificate
            .iter()
            .map(|value| Cause::new(CauseKind::Certificate, value))
            .collect();
    }
    if let Some(regions) = &attributes.lasting_regions {
        let cause = Cause::new(CauseKind::Failure, format!("{LASTING_PREFIX}{regions}"));
        return [cause.for_audience(attributes.audience)].into();
    }
    if attributes.has_no_agent {
        return [Cause::new(CauseKind::Failure, NO_AGENT).for_audience(attributes.audience)].into();
    }
    if candidate.predates_upgrade {
        return [Cause::new(CauseKind::Upgrade, UPGRADE_CAUSE_TEXT)].into();
    }

    let parents = candidate.parents.iter().map(|parent| &parent.name);

    // An outage alerts without waiting for the other regions, so it must be grouped without them.
    let may_share_region = !attributes.are_regions_unverified || candidate.verdict == Verdict::Down;

    let to_cause = |kind| {
        move |value: &String| Cause::new(kind, value.clone()).for_audience(attributes.audience)
    };
    parents
        .map(to_cause(CauseKind::Parent))
        .chain(attributes.token_server.iter().map(to_cause(CauseKind::TokenServer)))
        .chain(attributes.certificate.iter().map(to_cause(CauseKind::Certificate)))
        .chain(attributes.host.iter().map(to_cause(CauseKind::Host)))
        .chain(attributes.addresses.iter().map(to_cause(CauseKind::Address)))
        .chain(attributes.networks.iter().map(to_cause(CauseKind::Network)))
        .chain(region_cause(candidate).filter(|_| may_share_region))
        .collect()
}

/// Returns the causes of the open groups that `candidate` may join.
///
/// A region's outage can exhaust the budget for confirmation checks. The remaining incidents must
/// still join its group rather than each send an alert.
pub(crate) fn joinable_causes(candidate: &Candidate) -> BTreeSet<Cause> {
    let mut causes = possible_causes(candidate);
    causes.extend(region_cause(candidate).filter(|_| !candidate.predates_upgrade));
    causes.extend(failure_cause(candidate));
    causes
}

/// Returns the error of an outage that is ongoing or about to be reported late. It isn't among the
/// [`possible_causes`], because it only groups the alerts that remain after those have been applied.
pub(crate) fn failure_cause(candidate: &Candidate) -> Option<Cause> {
    let failure = candidate.attributes.failure.as_ref()?;
    let is_ongoing = !candidate.resolved
        && (candidate.verdict == Verdict::Down || candidate.attributes.is_unconfirmed);
    (is_ongoing || (candidate.detected_late && !candidate.paged)).then(|| {
        Cause::new(CauseKind::Failure, failure).for_audience(candidate.attributes.audience)
    })
}

fn region_cause(candidate: &Candidate) -> Option<Cause> {
    let regions = Vec::from_iter(candidate.attributes.regions.iter().map(String::as_str));
    (!regions.is_empty()).then(|| {
        Cause::new(CauseKind::Region, regions.join(", "))
            .for_audience(candidate.attributes.audience)
    })
}

/// Returns the addresses, networks and regions shared by several `candidates`, each with its
/// incident count and earliest start time.
///
/// Only incidents that started at about the same time as the latest incident are counted.
pub fn shared_causes(candidates: &[Candidate]) -> BTreeMap<Cause, (u32, Timestamp)> {
    let mut starts_by_cause: BTreeMap<Cause, Vec<(Timestamp, TimeDelta)>> = BTreeMap::new();
    for candidate in candidates.iter().filter(|candidate| !candidate.resolved) {
        for cause in possible_causes(candidate).into_iter().filter(is_widely_shared) {
            starts_by_cause
                .entry(cause)
                .or_default()
                .push((candidate.started_at, candidate.interval));
        }
    }

    let summarise_latest = |(cause, mut starts): (Cause, Vec<(Timestamp, TimeDelta)>)| {
        starts.sort_unstable();
        let latest_start = *starts.last()?;
        let mut concurrent_starts =
            starts.iter().filter(|start| started_together(**start, latest_start)).peekable();
        let started_at = concurrent_starts.peek()?.0;
        let count = u32::try_from(concurrent_starts.count()).unwrap_or(u32::MAX);
        (count > 1).then_some((cause, (count, started_at)))
    };
    starts_by_cause.into_iter().filter_map(summarise_latest).collect()
}

/// Returns `true` if many healthy monitors may share the cause, which makes a few failures weak
/// evidence.
fn is_widely_shared(cause: &Cause) -> bool {
    matches!(cause.kind, CauseKind::Address | CauseKind::Network | CauseKind::Region)
}

/// Returns `true` if two incidents started close enough together to share a cause. Each argument is
/// a start time and a check interval.
pub(crate) fn started_together(a: (Timestamp, TimeDelta), b: (Timestamp, TimeDelta)) -> bool {
    let max_gap = BASE_GROUPING_WINDOW.saturating_add(a.1.max(b.1)).min(MAX_GROUPING_WINDOW);
    (a.0 - b.0).abs() <= max_gap
}

/// Returns `true` if the candidate's monitor still worked when the alert was due for a failure that
/// started at `started_at`.
pub(crate) fn is_new_problem(input: &Input, candidate: &Candidate, started_at: Timestamp) -> bool {
    candidate.attributes.last_passed_at > Some(started_at.saturating_add(input.group_wait))
}

/// Returns `true` if two incidents started together, and neither monitor outlasted the other's
/// failure.
pub(crate) fn failed_together(input: &Input, a: &Candidate, b: &Candidate) -> bool {
    started_together((a.started_at, a.interval), (b.started_at, b.interval))
        && !is_new_problem(input, a, b.started_at)
        && !is_new_problem(input, b, a.started_at)
}

/// Returns `true` if a failed dependency explains the candidate's outage, and there is no evidence
/// for `kind`. Only a healthy check from another region is evidence against a region.
pub(crate) fn is_overruled_by_dependency(
    kind: CauseKind,
    candidate: &Candidate,
    dependency_outages: &BTreeSet<IncidentId>,
) -> bool {
    let lacks_evidence = kind == CauseKind::Failure
        || (kind == CauseKind::Region && candidate.scope == Scope::Global);
    lacks_evidence && dependency_outages.contains(&candidate.incident_id)
}

/// Incidents with a common cause.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) cause: Cause,
    /// Indices into [`Input::candidates`], sorted by start time.
    pub(crate) members: Vec<usize>,
}

/// Partitions the candidates indexed by `pool` into clusters, largest first.
///
/// Ties go to the more specific cause. Candidates that share no cause are omitted.
pub(crate) fn find_clusters(
    input: &Input,
    pool: &[usize],
    dependency_outages: &BTreeSet<IncidentId>,
) -> Vec<Cluster> {
    let mut by_cause: BTreeMap<Cause, Vec<usize>> = BTreeMap::new();
    for position in pool {
        let candidate = &input.candidates[*position];
        for cause in possible_causes(candidate) {
            if !is_overruled_by_dependency(cause.kind, candidate, dependency_outages) {
                by_cause.entry(cause).or_default().push(*position);
            }
        }
    }
    by_cause.retain(|cause, members| {
        members.sort_by_key(|position| start_sort_key(&input.candidates[*position]));
        members.len() >= cause.min_group_size()
    });

    let mut clusters = Vec::new();
    let mut clustered_indices: BTreeSet<usize> = BTreeSet::new();
    loop {
        let best_cluster = by_cause
            .iter()
            .map(|(cause, members)| (cause, earliest_concurrent_members(input, cause, members)))
            .filter(|(cause, members)| {
                count_subjects(input, members) >= cause.min_group_size()
                    && is_likely_cause(input, cause, members.len())
                    && !is_likely_coincidence(input, cause, members)
            })
            .max_by(|(a, left), (b, right)| left.len().cmp(&right.len()).then_with(|| b.cmp(a)));
        let Some((cause, members)) = best_cluster else { return clusters };

        let cause = cause.clone();
        clustered_indices.extend(members.iter().copied());
        by_cause.retain(|cause, members| {
            members.retain(|member| !clustered_indices.contains(member));
            members.len() >= cause.min_group_size()
        });
        clusters.push(Cluster { cause, members });
    }
}

/// Counts the distinct monitors or other resources that these incidents affect. Counting incidents
/// instead would let two outages of one monitor form a group.
fn count_subjects(input: &Input, members: &[usize]) -> usize {
    members.iter().map(|index| &input.candidates[*index].name).collect::<BTreeSet<_>>().len()
}

/// Finds the earliest incidents that started at about the same time and are numerous enough to be
/// grouped. Incidents that started long before them are skipped.
fn earliest_concurrent_members(input: &Input, cause: &Cause, members: &[usize]) -> Vec<usize> {
    // An expiry is the same problem whenever each monitor notices it.
    let is_expiry = cause.kind == CauseKind::Certificate
        && members.iter().all(|index| input.candidates[*index].is_certificate_warning());
    if cause.kind == CauseKind::Upgrade || is_expiry || cause.lasting_regions().is_some() {
        return members.to_vec();
    }

    let is_concurrent = |a: &Candidate, b: &Candidate| {
        if cause.kind.is_guess() {
            return failed_together(input, a, b);
        }
        started_together((a.started_at, a.interval), (b.started_at, b.interval))
    };
    let runs = members.iter().enumerate().map(|(index, first)| {
        let concurrent_members = members[index..]
            .iter()
            .filter(|member| is_concurrent(&input.candidates[*first], &input.candidates[**member]));
        concurrent_members.copied().collect::<Vec<_>>()
    });
    runs.into_iter().find(|run| run.len() >= cause.min_group_size()).unwrap_or_default()
}

/// Returns `true` if the incidents are probably unrelated and should get separate notifications.
/// All of the following must hold:
///
/// - There are exactly two incidents.
/// - They share only an address or network.
/// - One has already had its own notification.
fn is_likely_coincidence(input: &Input, cause: &Cause, members: &[usize]) -> bool {
    let is_network_cause = matches!(cause.kind, CauseKind::Address | CauseKind::Network);
    is_network_cause
        && members.len() == 2
        && members.iter().any(|index| input.candidates[*index].paged)
}

/// Returns `true` if enough of the monitors that share `cause` are failing. A network or region
/// whose monitors are mostly healthy is not the cause.
pub(crate) fn is_likely_cause(input: &Input, cause: &Cause, failing_count: usize) -> bool {
    let population = input.population.get(cause).copied().unwrap_or(0) as usize;
    !is_widely_shared(cause) || failing_count * 2 >= population
}

pub(crate) fn start_sort_key(candidate: &Candidate) -> (Timestamp, IncidentId) {
    (candidate.started_at, candidate.incident_id)
}

/// Returns the verdict to use in a group's summary.
pub(crate) fn group_verdict(
    low_priority: bool,
    all_degraded: bool,
    all_without_data: bool,
) -> Verdict {
    match low_priority {
        false => Verdict::Down,
        true if all_degraded => Verdict::Degraded,
        true if all_without_data => Verdict::Unknown,
        true => Verdict::Up,
    }
}
