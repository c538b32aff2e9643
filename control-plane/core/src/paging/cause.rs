//! Finds what incidents that begin together have in common.

use super::{Candidate, Input, Parent, ParentState};
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// How far apart incidents of one cause begin at most, besides an interval, ms.
const TOGETHER_MS: TimeDelta = TimeDelta::from_mins(1);
/// The limit including the interval, ms.
const TOGETHER_MOST_MS: TimeDelta = TimeDelta::from_mins(15);

const BEFORE_UPGRADE: &str = "degraded or without data";

/// What incidents can have in common, the most specific first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum CauseKind {
    /// A monitor that all of them depend on.
    Parent,
    /// It gives them no token, so they cannot be checked.
    TokenServer,
    Certificate,
    Host,
    Address,
    Network,
    /// The same regions see them down, while others see them healthy.
    Region,
    /// They were degraded or without data before an upgrade. The older version did not notify of
    /// that.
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

/// The likeliest common cause.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cause {
    pub kind: CauseKind,
    pub value: String,
}

impl Cause {
    pub(super) fn new(kind: CauseKind, value: impl Into<String>) -> Self {
        Self { kind, value: value.into() }
    }

    /// How many incidents must share it. Two monitors that fail in only one region may be chance.
    /// A token server is known as the cause from the first, and the others join its alert.
    pub(super) fn least(&self) -> usize {
        match self.kind {
            CauseKind::TokenServer => 1,
            CauseKind::Region => 3,
            _ => 2,
        }
    }

    /// `42 monitors on the host edge.example.com`.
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

    /// `gateway is down, and with it 2 monitors that depend on it`.
    pub(super) fn with_dependants(&self, count: usize) -> String {
        format!("{} is down, and with it {}", self.value, dependants(count))
    }

    /// The phrase as a sentence: `42 monitors on the host edge.example.com are down`. `verdict` is
    /// `up` for failures below the quorum.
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

    /// The same for members that are over.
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

/// `2 monitors that depend on it`.
pub(super) fn dependants(count: usize) -> String {
    match count {
        1 => "1 monitor that depends on it".to_owned(),
        _ => format!("{count} monitors that depend on it"),
    }
}

/// Everything that `candidate` may have in common with others.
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

/// Whether any of its parents can be the cause.
pub(super) fn has_parent_as_cause(candidate: &Candidate) -> bool {
    candidate.parents.iter().any(|parent| may_cause(parent, candidate))
}

/// Whether `parent` can be the cause. It is not if it was healthy when `candidate` began to fail.
fn may_cause(parent: &Parent, candidate: &Candidate) -> bool {
    !matches!(parent.state, ParentState::Well { since, .. } if since <= candidate.started_at)
}

/// The addresses, networks and regions that several of `candidates` share. For each, how many
/// incidents share it and when the first of them began. Only incidents that began together with the
/// newest one count.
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

/// Whether many healthy monitors may share it too, so that a few failures prove little.
fn is_wide(cause: &Cause) -> bool {
    matches!(cause.kind, CauseKind::Address | CauseKind::Network | CauseKind::Region)
}

/// Whether two incidents began close enough together to have one cause. Each has its start and its
/// interval, ms.
pub(super) fn together(a: (Timestamp, TimeDelta), b: (Timestamp, TimeDelta)) -> bool {
    let apart = TOGETHER_MS.saturating_add(a.1.max(b.1)).min(TOGETHER_MOST_MS);
    (a.0 - b.0).abs() <= apart
}

/// Incidents with a common cause.
#[derive(Debug)]
pub(super) struct Cluster {
    pub(super) cause: Cause,
    /// Positions in [`Input::candidates`], the earliest beginning first.
    pub(super) members: Vec<usize>,
}

/// Divides the candidates at `pool` into clusters, the largest first. Of equally large ones, the
/// one with the more specific cause comes first. Candidates that share nothing are left out.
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

/// How many different subjects these incidents have. Two outages of one monitor are no group.
fn subjects(input: &Input, members: &[usize]) -> usize {
    members.iter().map(|one| &input.candidates[*one].name).collect::<BTreeSet<_>>().len()
}

/// The earliest members that began together and are enough for a cluster. Members that began long
/// before them are left out.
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

/// How many of `members` are enough for a cluster. Two are enough if only one region checks them
/// and sees nothing else healthy, because then its own network fails.
fn least(input: &Input, cause: &Cause, members: &[usize]) -> usize {
    let is_all = input.population.get(cause).is_some_and(|all| *all as usize == members.len());
    let alone = |position: &usize| input.candidates[*position].is_global();
    match cause.kind {
        CauseKind::Region if is_all && members.iter().all(alone) => 2,
        _ => cause.least(),
    }
}

/// Whether two incidents share only an address or a network, and one of them was announced
/// alone. They probably have two causes, so each gets its own notification.
fn are_neighbours(input: &Input, cause: &Cause, members: &[usize]) -> bool {
    let near = matches!(cause.kind, CauseKind::Address | CauseKind::Network);
    near && members.len() == 2 && members.iter().any(|one| input.candidates[*one].paged)
}

/// Whether enough of the monitors that share the cause fail. A network or region with mostly
/// healthy monitors is not the cause.
pub(super) fn is_likely_cause(input: &Input, cause: &Cause, failing: usize) -> bool {
    let population = input.population.get(cause).copied().unwrap_or(0) as usize;
    !is_wide(cause) || failing * 2 >= population
}

fn began(candidate: &Candidate) -> (Timestamp, IncidentId) {
    (candidate.started_at, candidate.incident_id)
}

/// The verdict in the sentence about a group.
pub(super) fn shared_verdict(quiet: bool, are_degraded: bool) -> Verdict {
    match (quiet, are_degraded) {
        (false, _) => Verdict::Down,
        (true, true) => Verdict::Degraded,
        (true, false) => Verdict::Up,
    }
}
