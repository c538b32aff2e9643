//! Compares each agent's observations with the other agents' observations.

use super::{ANSWER_MS, FRESH_MS, Input, Look, SUDDEN_MS, UNRELATED, Watch};
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// An agent's observation of a target, and how it compares with other agents' observations.
#[derive(Debug)]
pub(super) struct ComparedResult<'a> {
    pub(super) watch: &'a Watch,
    pub(super) look: &'a Look,
    /// Whether a trusted agent also checks the target.
    compared: bool,
    /// Whether another agent confirms or contradicts the observation. For a failure, the other
    /// agent must have checked since the failure started.
    witnessed: bool,
    pub(super) contradicted: bool,
}

/// Another agent's observation of the same target, and whether that agent is trusted.
type Other<'a> = (&'a Look, bool);

impl<'a> ComparedResult<'a> {
    /// Compares `observation` with the observations of `peers`.
    fn new(watch: &'a Watch, look: &'a Look, others: &[Other<'_>], now: Timestamp) -> Self {
        let count = |what: PeerResult| {
            let says = others.iter().map(|other| says(watch, look, *other, now));
            says.filter(|said| *said == what).count()
        };
        let (failing, well) = (count(PeerResult::Fails), count(PeerResult::Well));

        // A failure that reaches the monitor's quorum is never contradicted. A quorum of one
        // doesn't count, because every agent would confirm itself.
        let needed = watch.needed as usize;
        let is_quorum = needed > 1 && failing + 1 >= needed;
        let outvoted = well > failing + count(PeerResult::Waits);

        Self {
            watch,
            look,
            compared: others.iter().any(|(_, trusted)| *trusted),
            witnessed: failing + well > 0,
            contradicted: look.failing_since.is_some() && outvoted && !is_quorum,
        }
    }

    /// Returns `true` if this result shows that an agent distrusted at `distrusted_at` is still
    /// faulty.
    ///
    /// The result must be a failure that no other agent sees and that doesn't predate the fault. An
    /// older failure has another cause, such as a target that blocks this agent.
    fn is_wrong(&self, lost_at: Timestamp) -> bool {
        let since = self.look.failing_since;
        (self.contradicted || !self.witnessed) && since.is_some_and(|at| at >= lost_at - FRESH_MS)
    }
}

/// The evidence that another agent's observation provides about a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PeerResult {
    Fails,
    Well,
    /// Another check is needed before the observation can count either way.
    Waits,
    Nothing,
}

fn says(watch: &Watch, look: &Look, (other, trusted): Other<'_>, now: Timestamp) -> PeerResult {
    let Some(began) = look.failing_since else {
        return if trusted { PeerResult::Well } else { PeerResult::Nothing };
    };
    match (other.failing_since, other.well_since) {
        (Some(_), _) if trusted => PeerResult::Fails,
        // Count a distrusted peer's failure if it started at about the same time, because the peer
        // may simply have seen the same outage first. An older failure is due to the peer's own
        // fault.
        (Some(since), _) if (since - began).abs() <= watch.settles_ms => PeerResult::Fails,
        _ if !trusted => PeerResult::Nothing,
        // The peer's last check predates the failure, so wait for its next check. Don't wait with a
        // quorum of one, because a faulty agent would trigger notifications in the meantime.
        _ if other.at < began && watch.needed > 1 && now <= began + watch.settles_ms => {
            PeerResult::Waits
        }
        _ if other.at < began => PeerResult::Nothing,
        // The peer saw a recovery after this agent's latest check, so this agent's next check may
        // succeed too.
        (_, Some(well)) if well > look.at + ANSWER_MS => PeerResult::Waits,
        _ => PeerResult::Well,
    }
}

/// One agent's observations, most recent first.
#[derive(Debug, Default)]
pub(super) struct AgentResults<'a>(Vec<ComparedResult<'a>>);

impl<'a> AgentResults<'a> {
    pub(super) fn compared(&self) -> impl Iterator<Item = &ComparedResult<'a>> + Clone {
        self.0.iter().filter(|seen| seen.compared)
    }

    /// Returns `true` if nearly all of the most recent observations are contradicted, however few
    /// there are.
    fn broke_suddenly(&self, now: Timestamp, apart: Apart) -> bool {
        let mut unrelated = Unrelated::new(apart);
        let mut contradicted = 0;
        let recent = self.compared().take_while(|seen| now - seen.look.at <= SUDDEN_MS);
        let recent = recent.filter(|seen| seen.witnessed);
        recent.enumerate().any(|(index, seen)| {
            let fresh = seen.look.failing_since.is_some_and(|since| now - since <= FRESH_MS);
            if seen.contradicted && fresh {
                contradicted += 1;
                unrelated.add(seen.watch);
            }
            contradicted * 5 >= (index + 1) * 4 && unrelated.count() >= UNRELATED
        })
    }

    /// Returns `true` if at least half of all observations are contradicted.
    fn fails_widely(&self, apart: Apart) -> bool {
        let contradicted = || self.compared().filter(|seen| seen.contradicted);
        contradicted().count() * 2 >= self.compared().count()
            && unrelated(contradicted().map(|seen| seen.watch), apart) >= UNRELATED
    }
}

/// Every agent's observations, compared with the trusted agents' observations.
#[derive(Debug)]
pub(super) struct Comparison<'a> {
    pub(super) tallies: BTreeMap<&'a str, AgentResults<'a>>,
    pub(super) apart: Apart,
    /// The trusted agents, or all agents if none is trusted.
    heard: BTreeSet<&'a str>,
    now: Timestamp,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(input: &'a Input, trusted: &BTreeSet<&'a str>, now: Timestamp) -> Self {
        let mut tallies: BTreeMap<&str, AgentResults<'_>> = BTreeMap::new();
        let heard = match trusted.is_empty() {
            true => input.agents.iter().map(|agent| agent.id.as_str()).collect(),
            false => trusted.clone(),
        };

        for watch in &input.watches {
            for look in &watch.seats {
                let others = watch.seats.iter().filter(|other| other.agent != look.agent);
                let others = others.map(|other| (other, heard.contains(other.agent.as_str())));
                let seen = ComparedResult::new(watch, look, &others.collect::<Vec<_>>(), now);
                tallies.entry(&look.agent).or_default().0.push(seen);
            }
        }

        for tally in tallies.values_mut() {
            tally.0.sort_by_key(|seen| std::cmp::Reverse(seen.look.at));
        }
        Self { tallies, apart: Apart::of(input), heard, now }
    }

    pub(super) fn is_faulty(&self, agent: &str) -> bool {
        let Some(tally) = self.tallies.get(agent) else { return false };
        let fails = tally.broke_suddenly(self.now, self.apart) || tally.fails_widely(self.apart);
        fails && self.others_are_well(agent)
    }

    /// Returns `true` if most of the other agents' recent observations are healthy.
    fn others_are_well(&self, agent: &str) -> bool {
        let others =
            self.tallies.iter().filter(|(id, _)| **id != agent && self.heard.contains(*id));
        let looks = others.flat_map(|(_, tally)| &tally.0).map(|seen| seen.look);
        let recent = looks.filter(|look| self.now - look.at <= SUDDEN_MS);
        let (all, failing) = recent.fold((0, 0), |(all, failing), look| {
            (all + 1, failing + usize::from(look.failing_since.is_some()))
        });
        failing * 2 <= all
    }

    /// Returns `true` if the agent's observations since `distrusted_at` show that it is working
    /// again.
    pub(super) fn is_well(&self, agent: &str, lost_at: Timestamp) -> bool {
        let Some(tally) = self.tallies.get(agent) else { return false };
        let newer = |seen: &&ComparedResult<'_>| seen.look.at > lost_at;
        let (all, seen, wrong) = match tally.compared().count() {
            // No other agent checks the same targets, so evaluate all of this agent's observations.
            0 => {
                let newer = tally.0.iter().filter(newer);
                let wrong = newer.clone().filter(|seen| seen.look.failing_since.is_some());
                (tally.0.len(), newer.count(), wrong.count())
            }
            compared => {
                let newer = tally.compared().filter(newer);
                let wrong = newer.clone().filter(|seen| seen.is_wrong(lost_at));
                (compared, newer.count(), wrong.count())
            }
        };

        let enough = seen >= UNRELATED.min(all) && seen > 0 && wrong * 4 <= seen;
        enough && !tally.broke_suddenly(self.now, self.apart) && !tally.fails_widely(self.apart)
    }
}

/// The property, in addition to the network, that must differ for targets to count as unrelated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Apart {
    /// Compare registered domains. A target whose network is unknown is assumed to be in its own
    /// network.
    Sites,
    /// Compare host names, because all of the organisation's monitors belong to one or two domains.
    /// Only targets with a known network count, as a different name alone is weak evidence.
    Hosts,
}

impl Apart {
    fn of(input: &Input) -> Self {
        let sites: BTreeSet<&str> = input.watches.iter().map(|watch| site(&watch.host)).collect();
        if sites.len() < UNRELATED { Self::Hosts } else { Self::Sites }
    }
}

/// Counts targets that share neither a name nor a network.
struct Unrelated<'a> {
    apart: Apart,
    names: BTreeSet<&'a str>,
    networks: BTreeSet<&'a str>,
}

impl<'a> Unrelated<'a> {
    fn new(apart: Apart) -> Self {
        Self { apart, names: BTreeSet::new(), networks: BTreeSet::new() }
    }

    fn add(&mut self, watch: &'a Watch) {
        let (name, network) = match (self.apart, watch.network.as_deref()) {
            (Apart::Sites, network) => (site(&watch.host), network.unwrap_or(&watch.host)),
            (Apart::Hosts, Some(network)) => (watch.host.as_str(), network),
            (Apart::Hosts, None) => return,
        };
        self.names.insert(name);
        self.networks.insert(network);
    }

    fn count(&self) -> usize {
        self.names.len().min(self.networks.len())
    }
}

/// Counts the `targets` that are unrelated to each other.
pub(super) fn unrelated<'a>(watches: impl Iterator<Item = &'a Watch>, apart: Apart) -> usize {
    let mut unrelated = Unrelated::new(apart);
    watches.for_each(|watch| unrelated.add(watch));
    unrelated.count()
}

/// Returns the registered domain of `host`, such as `shop.co.uk` for `www.shop.co.uk`. IP addresses
/// and names without a registered domain are returned unchanged.
fn site(host: &str) -> &str {
    if host.parse::<std::net::IpAddr>().is_ok() {
        return host;
    }
    psl::domain_str(host).unwrap_or(host)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sites_are_what_somebody_registered_or_an_address() {
        assert_eq!(site("api.shop.example"), "shop.example");
        assert_eq!(site("shop.example"), "shop.example");
        assert_eq!(site("www.shop.co.uk"), "shop.co.uk");
        assert_ne!(site("one.co.uk"), site("two.co.uk"));
        assert_ne!(site("one.github.io"), site("two.github.io"));
        assert_eq!(site("localhost"), "localhost");
        assert_eq!(site("192.0.2.7"), "192.0.2.7");
    }
}
