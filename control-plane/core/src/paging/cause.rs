//! Finds the common cause of incidents that start at about the same time.

use super::{Candidate, Input, Parent, ParentState};
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum gap between the starts of incidents with a common cause, before adding the check
/// interval.
const TOGETHER_MS: TimeDelta = TimeDelta::from_mins(1);
/// Upper limit on the grouping window after adding the check interval.
const TOGETHER_MOST_MS: TimeDelta = TimeDelta::from_mins(15);

const BEFORE_UPGRADE: &str = "degraded or without data";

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
    /// The monitors are down in the same regions, and healthy in the other regions.
    Region,
    /// The monitors were already degraded or without data before an upgrade from a version that
    /// sent no notifications for those states.
    Upgrade,
}
words!(
    CauseKind,
    "kind of cause",
    Parent = "parent",
    TokenServer = "token_server",
    Certificate = "certificate",
    Host = "host",
    Address = "address",
    Network = "network",
    Region = "region",
    Upgrade = "upgrade"
);

/// The most likely common cause of a group of incidents.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cause {
    pub kind: CauseKind,
    pub value: String,
}

impl Cause {
    pub(super) fn new(kind: CauseKind, value: impl Into<String>) -> Self {
        Self { kind, value: value.into() }
    }

    /// Returns the number of incidents that must share this cause to form a group.
    ///
    /// A region needs three, because two monitors failing in one region may be a coincidence. A
    /// token server needs one, because the first failure identifies the cause and later incidents
    /// join its alert.
    pub(super) fn least(&self) -> usize {
        match self.kind {
            CauseKind::TokenServer => 1,
            CauseKind::Region => 3,
            _ => 2,
        }
    }

    /// Describes the affected monitors, for example `42 monitors on the host edge.example.com`.
    pub fn phrase(&self, members: usize) -> String {
        let value = &self.value;
        let shared = match self.kind {
            CauseKind::Parent => format!("that depend on {value}"),
            CauseKind::TokenServer => format!("of the token server {value}"),
            CauseKind::Certificate => format!("that serve the certificate {value:.16}…"),
            CauseKind::Host => format!("on the host {value}"),
            CauseKind::Address => format!("at the address {value}"),
            CauseKind::Network => format!("in the network {value}"),
            CauseKind::Region => format!("seen from {value}"),
            CauseKind::Upgrade => {
                "that were degraded or without data before the upgrade".to_owned()
            }
        };
        format!("{members} monitor{} {shared}", if members == 1 { "" } else { "s" })
    }

    /// Describes a parent's outage, for example
    /// `gateway is down, and with it 2 monitors that depend on it`.
    pub(super) fn with_dependants(&self, count: usize) -> String {
        format!("{} is down, and with it {}", self.value, dependants(count))
    }

    /// Describes an ongoing failure, for example
    /// `42 monitors on the host edge.example.com are down`. Pass a `verdict` of `Up` for failures
    /// below the quorum.
    pub fn sentence(&self, members: usize, verdict: Verdict) -> String {
        let state = match verdict {
            Verdict::Down => "are down",
            Verdict::Degraded => "are degraded",
            Verdict::Up | Verdict::Unknown => "fail",
        };

        let sentence = format!("{} {state}", self.phrase(members));
        match self.kind {
            CauseKind::Certificate if verdict == Verdict::Degraded => {
                format!("{} need a new one soon", self.phrase(members))
            }
            CauseKind::TokenServer => {
                format!("{} cannot be checked, because it gives no token", self.phrase(members))
            }
            CauseKind::Upgrade => format!("{members} monitors are {}", self.value),
            CauseKind::Region if !self.value.contains(',') => {
                format!("{sentence}; the network of {} is the likely cause", self.value)
            }
            _ => sentence,
        }
    }

    /// Describes the failure in the past tense, for a group whose members are all resolved.
    pub(super) fn past_sentence(&self, members: usize, verdict: Verdict) -> String {
        let state = match verdict {
            _ if self.kind == CauseKind::TokenServer => "could not be checked",
            Verdict::Down => "were down",
            Verdict::Degraded => "were degraded",
            Verdict::Up | Verdict::Unknown => "failed",
        };
        format!("{} {state}", self.phrase(members))
    }
}

/// Formats a count of dependent monitors, for example `2 monitors that depend on it`.
pub(super) fn dependants(count: usize) -> String {
    match count {
        1 => "1 monitor that depends on it".to_owned(),
        _ => format!("{count} monitors that depend on it"),
    }
}

/// Returns every cause that `candidate` could share with other incidents.
pub(super) fn causes(candidate: &Candidate) -> BTreeSet<Cause> {
    if candidate.before_upgrade {
        return [Cause::new(CauseKind::Upgrade, BEFORE_UPGRADE)].into();
    }

    let traits = &candidate.traits;
    let parents = candidate.parents.iter().filter(|parent| may_cause(parent, candidate));
    let parents = parents.map(|parent| &parent.name);
    let regions = (!traits.regions.is_empty())
        .then(|| traits.regions.iter().map(String::as_str).collect::<Vec<_>>().join(", "));

    let of = |kind| move |value: &String| Cause::new(kind, value.clone());
    parents
        .map(of(CauseKind::Parent))
        .chain(traits.token_server.iter().map(of(CauseKind::TokenServer)))
        .chain(traits.certificate.iter().map(of(CauseKind::Certificate)))
        .chain(traits.host.iter().map(of(CauseKind::Host)))
        .chain(traits.addresses.iter().map(of(CauseKind::Address)))
        .chain(traits.networks.iter().map(of(CauseKind::Network)))
        .chain(regions.iter().map(of(CauseKind::Region)))
        .collect()
}

/// Returns `true` if any of the candidate's parents could have caused its failure.
pub(super) fn has_parent_as_cause(candidate: &Candidate) -> bool {
    candidate.parents.iter().any(|parent| may_cause(parent, candidate))
}

/// Returns `true` unless `parent` was healthy when `candidate` started failing, which rules the
/// parent out as the cause.
fn may_cause(parent: &Parent, candidate: &Candidate) -> bool {
    !matches!(parent.state, ParentState::Well { since, .. } if since <= candidate.started_at)
}

/// Returns the addresses, networks and regions shared by several `candidates`, each with its
/// incident count and earliest start time.
///
/// Only incidents that started at about the same time as the latest incident are counted.
pub fn shared(candidates: &[Candidate]) -> BTreeMap<Cause, (u32, Timestamp)> {
    let mut found: BTreeMap<Cause, Vec<(Timestamp, TimeDelta)>> = BTreeMap::new();
    for candidate in candidates.iter().filter(|candidate| !candidate.resolved) {
        for cause in causes(candidate).into_iter().filter(is_wide) {
            found.entry(cause).or_default().push((candidate.started_at, candidate.interval_ms));
        }
    }

    let newest_run = |(cause, mut starts): (Cause, Vec<(Timestamp, TimeDelta)>)| {
        starts.sort_unstable();
        let newest = *starts.last()?;
        let mut run = starts.iter().filter(|start| together(**start, newest)).peekable();
        let began = run.peek()?.0;
        let count = u32::try_from(run.count()).unwrap_or(u32::MAX);
        (count > 1).then_some((cause, (count, began)))
    };
    found.into_iter().filter_map(newest_run).collect()
}

/// Returns `true` if many healthy monitors may share the cause, which makes a few failures weak
/// evidence.
fn is_wide(cause: &Cause) -> bool {
    matches!(cause.kind, CauseKind::Address | CauseKind::Network | CauseKind::Region)
}

/// Returns `true` if two incidents started close enough together to share a cause. Each argument is
/// a start time and a check interval.
pub(super) fn together(a: (Timestamp, TimeDelta), b: (Timestamp, TimeDelta)) -> bool {
    let apart = TOGETHER_MS.saturating_add(a.1.max(b.1)).min(TOGETHER_MOST_MS);
    (a.0 - b.0).abs() <= apart
}

/// Incidents with a common cause.
#[derive(Debug)]
pub(super) struct Cluster {
    pub(super) cause: Cause,
    /// Indices into [`Input::candidates`], sorted by start time.
    pub(super) members: Vec<usize>,
}

/// Partitions the candidates indexed by `pool` into clusters, largest first.
///
/// Ties go to the more specific cause. Candidates that share no cause are omitted.
pub(super) fn clusters(input: &Input, pool: &[usize]) -> Vec<Cluster> {
    let mut by_cause: BTreeMap<Cause, Vec<usize>> = BTreeMap::new();
    for position in pool {
        for cause in causes(&input.candidates[*position]) {
            by_cause.entry(cause).or_default().push(*position);
        }
    }
    by_cause.retain(|cause, members| {
        members.sort_by_key(|position| began(&input.candidates[*position]));
        members.len() >= least(input, cause, members)
    });

    let mut clusters = Vec::new();
    let mut taken: BTreeSet<usize> = BTreeSet::new();
    loop {
        let best = by_cause
            .iter()
            .map(|(cause, members)| (cause, run(input, cause, members)))
            .filter(|(cause, members)| {
                subjects(input, members) >= least(input, cause, members)
                    && is_likely_cause(input, cause, members.len())
                    && !are_neighbours(input, cause, members)
            })
            .max_by(|(a, left), (b, right)| left.len().cmp(&right.len()).then_with(|| b.cmp(a)));
        let Some((cause, members)) = best else { return clusters };

        let cause = cause.clone();
        taken.extend(members.iter().copied());
        by_cause.retain(|cause, members| {
            members.retain(|member| !taken.contains(member));
            members.len() >= least(input, cause, members)
        });
        clusters.push(Cluster { cause, members });
    }
}

/// Counts the distinct subjects among `members`, so that two outages of one monitor don't form a
/// group.
fn subjects(input: &Input, members: &[usize]) -> usize {
    members.iter().map(|one| &input.candidates[*one].name).collect::<BTreeSet<_>>().len()
}

/// Returns the earliest set of members that started together and is large enough for a cluster.
/// Members that started long before that set are skipped.
fn run(input: &Input, cause: &Cause, members: &[usize]) -> Vec<usize> {
    if cause.kind == CauseKind::Upgrade {
        return members.to_vec();
    }

    let start = |position: &usize| {
        let candidate = &input.candidates[*position];
        (candidate.started_at, candidate.interval_ms)
    };
    let runs = members.iter().enumerate().map(|(index, first)| {
        let near = members[index..].iter().filter(|one| together(start(first), start(one)));
        near.copied().collect::<Vec<_>>()
    });
    runs.into_iter().find(|run| run.len() >= least(input, cause, run)).unwrap_or_default()
}

/// Returns the number of members needed to form a cluster for `cause`.
///
/// Two are enough if a single region checks them and has no other healthy monitor, because the
/// region's own network must then be failing.
fn least(input: &Input, cause: &Cause, members: &[usize]) -> usize {
    let is_all = input.population.get(cause).is_some_and(|all| *all as usize == members.len());
    let alone = |position: &usize| input.candidates[*position].is_global();
    match cause.kind {
        CauseKind::Region if is_all && members.iter().all(alone) => 2,
        _ => cause.least(),
    }
}

/// Returns `true` if exactly two incidents share only an address or network, and one was already
/// announced individually. They probably have different causes, so each gets its own notification.
fn are_neighbours(input: &Input, cause: &Cause, members: &[usize]) -> bool {
    let near = matches!(cause.kind, CauseKind::Address | CauseKind::Network);
    near && members.len() == 2 && members.iter().any(|one| input.candidates[*one].paged)
}

/// Returns `true` if enough of the monitors that share `cause` are failing. A network or region
/// whose monitors are mostly healthy is not the cause.
pub(super) fn is_likely_cause(input: &Input, cause: &Cause, failing: usize) -> bool {
    let population = input.population.get(cause).copied().unwrap_or(0) as usize;
    !is_wide(cause) || failing * 2 >= population
}

fn began(candidate: &Candidate) -> (Timestamp, IncidentId) {
    (candidate.started_at, candidate.incident_id)
}

/// Returns the verdict to use in a group's summary.
pub(super) fn shared_verdict(quiet: bool, are_degraded: bool) -> Verdict {
    match (quiet, are_degraded) {
        (false, _) => Verdict::Down,
        (true, true) => Verdict::Degraded,
        (true, false) => Verdict::Up,
    }
}
