//! Compares each agent's observations with the other agents' observations.

use super::{
    AgentObservation, CONFIRMATION_GRACE, MAX_SUDDEN_FAILURE_AGE, MIN_UNRELATED_TARGETS,
    ObservedTarget, RECENT_OBSERVATION_WINDOW, TrustInput,
};
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// An agent's observation of a target, and how it compares with other agents' observations.
#[derive(Debug)]
pub(super) struct ComparedResult<'a> {
    pub(super) target: &'a ObservedTarget,
    pub(super) observation: &'a AgentObservation,
    /// Whether a trusted agent also checks the target.
    has_trusted_peer: bool,
    /// Whether another agent has a result to compare with this one. If this result is a failure,
    /// only checks made since the failure started count.
    has_peer_evidence: bool,
    pub(super) is_contradicted: bool,
}

/// Another agent's observation of the same target, and whether that agent is trusted.
type PeerObservation<'a> = (&'a AgentObservation, bool);

impl<'a> ComparedResult<'a> {
    /// Compares `observation` with the other agents' observations of `target`.
    fn new(
        target: &'a ObservedTarget,
        observation: &'a AgentObservation,
        trusted_agents: &BTreeSet<&str>,
        now: Timestamp,
    ) -> Self {
        let is_trusted = |peer: &AgentObservation| trusted_agents.contains(peer.agent.as_str());
        let peers = || target.observations.iter().filter(|peer| peer.agent != observation.agent);
        // Missing results don't end an outage, but say nothing about one that starts later.
        let stale_peers = target.stale_failures.iter().filter(|peer| {
            let since = observation.failing_since;
            since.is_some_and(|since| since - peer.observed_at <= target.peer_wait)
        });
        let count = |expected: PeerResult| {
            peers()
                .chain(stale_peers.clone())
                .map(|peer| classify_peer(target, observation, (peer, is_trusted(peer)), now))
                .filter(|result| *result == expected)
                .count()
        };
        let failing_peers = count(PeerResult::Failing);
        let healthy_peers = count(PeerResult::Healthy);

        // Don't blame the agent if enough regions see the failure to mark the monitor as down. This
        // doesn't apply if one region is enough, because a faulty agent would meet that threshold
        // alone.
        let quorum = target.quorum as usize;
        let reaches_quorum = quorum > 1 && failing_peers + 1 >= quorum;
        let most_peers_are_healthy = healthy_peers > failing_peers + count(PeerResult::Pending);

        Self {
            target,
            observation,
            has_trusted_peer: peers().any(is_trusted),
            has_peer_evidence: failing_peers + healthy_peers > 0,
            is_contradicted: observation.failing_since.is_some()
                && most_peers_are_healthy
                && !reaches_quorum,
        }
    }

    /// Returns `true` if this result shows that the agent is still faulty. `distrusted_at` is when
    /// it was marked as faulty.
    ///
    /// Only failures that no other agent sees count. Failures that started before the agent's fault
    /// are ignored, because they have another cause, such as a target that blocks this agent.
    fn indicates_fault(&self, distrusted_at: Timestamp) -> bool {
        let failing_since = self.observation.failing_since;
        (self.is_contradicted || !self.has_peer_evidence)
            && failing_since.is_some_and(|at| at >= distrusted_at - MAX_SUDDEN_FAILURE_AGE)
    }
}

/// The evidence that another agent's observation provides about a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PeerResult {
    Failing,
    Healthy,
    /// Another check is needed to tell whether the other agent agrees or disagrees.
    Pending,
    Inconclusive,
}

fn classify_peer(
    target: &ObservedTarget,
    observation: &AgentObservation,
    (peer, is_trusted): PeerObservation<'_>,
    now: Timestamp,
) -> PeerResult {
    let Some(failing_since) = observation.failing_since else {
        return if is_trusted { PeerResult::Healthy } else { PeerResult::Inconclusive };
    };

    // Just after a new failure, a peer's success is its confirmation check rather than a recovery.
    let is_new_failure = observation.observed_at <= failing_since + CONFIRMATION_GRACE;
    let grace = if is_new_failure { CONFIRMATION_GRACE } else { TimeDelta::ZERO };
    match (peer.failing_since, peer.healthy_since) {
        (Some(_), _) if is_trusted => PeerResult::Failing,
        // Both agents started failing at about the same time, so the peer confirms the failure.
        // This holds even for a peer marked as faulty, which may simply have seen the outage first.
        // If such a peer started failing much earlier, its own fault is assumed to be the cause.
        (Some(since), _) if (since - failing_since).abs() <= target.peer_wait => {
            PeerResult::Failing
        }
        _ if !is_trusted => PeerResult::Inconclusive,
        // The peer hasn't checked since the failure started, so wait for its next check. Don't wait
        // if one region is enough to trigger an alert, because a faulty agent would cause alerts in
        // the meantime.
        _ if peer.observed_at < failing_since
            && target.quorum > 1
            && now <= failing_since + target.peer_wait =>
        {
            PeerResult::Pending
        }
        _ if peer.observed_at < failing_since => PeerResult::Inconclusive,
        // The peer saw a recovery after this agent's latest check, so this agent's next check may
        // succeed too.
        (_, Some(healthy_since)) if healthy_since > observation.observed_at + grace => {
            PeerResult::Pending
        }
        _ => PeerResult::Healthy,
    }
}

/// One agent's observations, most recent first.
#[derive(Debug, Default)]
pub(super) struct AgentResults<'a>(Vec<ComparedResult<'a>>);

impl<'a> AgentResults<'a> {
    pub(super) fn comparable_results(&self) -> impl Iterator<Item = &ComparedResult<'a>> + Clone {
        self.0.iter().filter(|result| result.has_trusted_peer)
    }

    /// Returns `true` if nearly all of the agent's latest checks failed on targets that other
    /// agents find healthy. A small number of checks is enough.
    fn has_sudden_fault(&self, now: Timestamp, criterion: DistinctBy) -> bool {
        let mut unrelated_targets = UnrelatedTargetCounter::new(criterion);
        let mut contradicted_count = 0;
        let recent_results = self
            .comparable_results()
            .take_while(|result| now - result.observation.observed_at <= RECENT_OBSERVATION_WINDOW);
        let recent_results = recent_results.filter(|result| result.has_peer_evidence);
        recent_results.enumerate().any(|(index, result)| {
            let is_new_failure = result
                .observation
                .failing_since
                .is_some_and(|since| now - since <= MAX_SUDDEN_FAILURE_AGE);
            if result.is_contradicted && is_new_failure {
                contradicted_count += 1;
                unrelated_targets.add(result.target);
            }
            contradicted_count * 5 >= (index + 1) * 4
                && unrelated_targets.count() >= MIN_UNRELATED_TARGETS
        })
    }

    /// Returns `true` if at least half of the agent's results are failures on targets that other
    /// agents find healthy.
    fn has_widespread_failures(&self, criterion: DistinctBy) -> bool {
        let contradicted_results =
            || self.comparable_results().filter(|result| result.is_contradicted);
        contradicted_results().count() * 2 >= self.comparable_results().count()
            && count_unrelated(contradicted_results().map(|result| result.target), criterion)
                >= MIN_UNRELATED_TARGETS
    }
}

/// Every agent's observations, compared with the trusted agents' observations.
#[derive(Debug)]
pub(super) struct FleetComparison<'a> {
    pub(super) results_by_agent: BTreeMap<&'a str, AgentResults<'a>>,
    pub(super) criterion: DistinctBy,
    /// The trusted agents, or all agents if none is trusted.
    reference_agents: BTreeSet<&'a str>,
    now: Timestamp,
}

impl<'a> FleetComparison<'a> {
    pub(super) fn new(
        input: &'a TrustInput,
        trusted_agents: &BTreeSet<&'a str>,
        now: Timestamp,
    ) -> Self {
        let mut results_by_agent: BTreeMap<&str, AgentResults<'_>> = BTreeMap::new();
        let reference_agents = if trusted_agents.is_empty() {
            input.agents.iter().map(|agent| agent.id.as_str()).collect()
        } else {
            trusted_agents.clone()
        };

        for target in &input.targets {
            for observation in &target.observations {
                let result = ComparedResult::new(target, observation, &reference_agents, now);
                results_by_agent.entry(&observation.agent).or_default().0.push(result);
            }
        }

        for results in results_by_agent.values_mut() {
            results.0.sort_by_key(|result| std::cmp::Reverse(result.observation.observed_at));
        }
        Self { results_by_agent, criterion: DistinctBy::for_input(input), reference_agents, now }
    }

    pub(super) fn is_faulty(&self, agent: &str) -> bool {
        let Some(results) = self.results_by_agent.get(agent) else { return false };
        let looks_faulty = results.has_sudden_fault(self.now, self.criterion)
            || results.has_widespread_failures(self.criterion);
        looks_faulty && self.are_peers_healthy(agent)
    }

    /// Returns `true` if most of the other agents' recent observations are healthy.
    fn are_peers_healthy(&self, agent: &str) -> bool {
        let peers = self
            .results_by_agent
            .iter()
            .filter(|(id, _)| **id != agent && self.reference_agents.contains(*id));
        let observations =
            peers.flat_map(|(_, results)| &results.0).map(|result| result.observation);
        let recent_observations = observations
            .filter(|observation| self.now - observation.observed_at <= RECENT_OBSERVATION_WINDOW);
        let (total, failing) = recent_observations.fold((0, 0), |(total, failing), observation| {
            (total + 1, failing + usize::from(observation.failing_since.is_some()))
        });
        failing * 2 <= total
    }

    /// Returns `true` if the agent's observations since `distrusted_at` show that it is working
    /// again.
    pub(super) fn has_recovered(&self, agent: &str, distrusted_at: Timestamp) -> bool {
        let Some(results) = self.results_by_agent.get(agent) else { return false };
        let is_newer =
            |result: &&ComparedResult<'_>| result.observation.observed_at > distrusted_at;
        let (total, new_count, faulty_count) = match results.comparable_results().count() {
            // No other agent checks the same targets, so evaluate all of this agent's observations.
            0 => {
                let newer_results = results.0.iter().filter(is_newer);
                let faulty_results = newer_results
                    .clone()
                    .filter(|result| result.observation.failing_since.is_some());
                (results.0.len(), newer_results.count(), faulty_results.count())
            }
            comparable_count => {
                let newer_results = results.comparable_results().filter(is_newer);
                let faulty_results =
                    newer_results.clone().filter(|result| result.indicates_fault(distrusted_at));
                (comparable_count, newer_results.count(), faulty_results.count())
            }
        };

        let is_mostly_healthy = new_count >= MIN_UNRELATED_TARGETS.min(total)
            && new_count > 0
            && faulty_count * 4 <= new_count;
        is_mostly_healthy
            && !results.has_sudden_fault(self.now, self.criterion)
            && !results.has_widespread_failures(self.criterion)
    }
}

/// The property, in addition to the network, that must differ for targets to count as unrelated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DistinctBy {
    /// Compare registered domains. A target whose network is unknown is assumed to be in its own
    /// network.
    RegisteredDomain,
    /// Tell targets apart by host name. Used when all of the organisation's monitors belong to one
    /// or two domains. A different name alone is weak evidence that targets are unrelated, so their
    /// networks must also be known.
    HostName,
}

impl DistinctBy {
    fn for_input(input: &TrustInput) -> Self {
        let domains: BTreeSet<&str> =
            input.targets.iter().map(|target| registered_domain(&target.host)).collect();
        if domains.len() < MIN_UNRELATED_TARGETS { Self::HostName } else { Self::RegisteredDomain }
    }
}

/// Counts targets that share neither a name nor a network.
struct UnrelatedTargetCounter<'a> {
    criterion: DistinctBy,
    names: BTreeSet<&'a str>,
    networks: BTreeSet<&'a str>,
}

impl<'a> UnrelatedTargetCounter<'a> {
    fn new(criterion: DistinctBy) -> Self {
        Self { criterion, names: BTreeSet::new(), networks: BTreeSet::new() }
    }

    fn add(&mut self, target: &'a ObservedTarget) {
        let (name, network) = match (self.criterion, target.network.as_deref()) {
            (DistinctBy::RegisteredDomain, network) => {
                (registered_domain(&target.host), network.unwrap_or(&target.host))
            }
            (DistinctBy::HostName, Some(network)) => (target.host.as_str(), network),
            (DistinctBy::HostName, None) => return,
        };
        self.names.insert(name);
        self.networks.insert(network);
    }

    fn count(&self) -> usize {
        self.names.len().min(self.networks.len())
    }
}

/// Counts the `targets` that are unrelated to each other.
pub(super) fn count_unrelated<'a>(
    targets: impl Iterator<Item = &'a ObservedTarget>,
    criterion: DistinctBy,
) -> usize {
    let mut counter = UnrelatedTargetCounter::new(criterion);
    targets.for_each(|target| counter.add(target));
    counter.count()
}

/// Returns the registered domain of `host`, such as `shop.co.uk` for `www.shop.co.uk`. IP addresses
/// and names without a registered domain are returned unchanged.
fn registered_domain(host: &str) -> &str {
    if host.parse::<std::net::IpAddr>().is_ok() {
        return host;
    }
    psl::domain_str(host).unwrap_or(host)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn registered_domain_handles_public_suffixes_and_addresses() {
        assert_eq!(registered_domain("api.shop.example"), "shop.example");
        assert_eq!(registered_domain("shop.example"), "shop.example");
        assert_eq!(registered_domain("www.shop.co.uk"), "shop.co.uk");
        assert_ne!(registered_domain("one.co.uk"), registered_domain("two.co.uk"));
        assert_ne!(registered_domain("one.github.io"), registered_domain("two.github.io"));
        assert_eq!(registered_domain("localhost"), "localhost");
        assert_eq!(registered_domain("192.0.2.7"), "192.0.2.7");
    }
}
