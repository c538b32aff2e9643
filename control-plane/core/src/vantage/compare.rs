//! Compares the observations of each agent with those of the others.

use super::{ANSWER_MS, FRESH_MS, Input, Look, SUDDEN_MS, UNRELATED, Watch};
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// An agent's observation of a target, compared with those of other agents.
#[derive(Debug)]
pub(super) struct ComparedResult<'a> {
    pub(super) watch: &'a Watch,
    pub(super) look: &'a Look,
    /// Whether a trusted agent checks the target too.
    compared: bool,
    /// Whether another agent's observation confirms or contradicts it. Of a failure, it must be
    /// newer than the beginning.
    witnessed: bool,
    pub(super) contradicted: bool,
}

/// Another agent's observation of the same target, and whether that agent is trusted.
type Other<'a> = (&'a Look, bool);

impl<'a> ComparedResult<'a> {
    /// Compares `look` with those of `others`.
    fn new(watch: &'a Watch, look: &'a Look, others: &[Other<'_>], now: Timestamp) -> Self {
        let count = |what: PeerResult| {
            let says = others.iter().map(|other| says(watch, look, *other, now));
            says.filter(|said| *said == what).count()
        };
        let (failing, well) = (count(PeerResult::Fails), count(PeerResult::Well));
        // The quorum of the policy fails. A quorum of one proves nothing, because every agent would
        // confirm itself.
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

    /// Whether it shows that an agent distrusted since `lost_at` is still faulty: a failure that
    /// began with the fault or later, and that nobody else sees. An older failure has another
    /// reason, for example a target that blocks this agent.
    fn is_wrong(&self, lost_at: Timestamp) -> bool {
        let since = self.look.failing_since;
        (self.contradicted || !self.witnessed) && since.is_some_and(|at| at >= lost_at - FRESH_MS)
    }
}

/// What another agent's observation says about a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PeerResult {
    Fails,
    Well,
    /// Its next check decides.
    Waits,
    Nothing,
}

fn says(watch: &Watch, look: &Look, (other, trusted): Other<'_>, now: Timestamp) -> PeerResult {
    let Some(began) = look.failing_since else {
        return if trusted { PeerResult::Well } else { PeerResult::Nothing };
    };
    match (other.failing_since, other.well_since) {
        (Some(_), _) if trusted => PeerResult::Fails,
        // A distrusted agent may only have seen the same outage first. Its failure counts if it
        // began together with this one. An older one is its own fault.
        (Some(since), _) if (since - began).abs() <= watch.settles_ms => PeerResult::Fails,
        _ if !trusted => PeerResult::Nothing,
        // It saw the target healthy before this failure, and checks it again soon. With a quorum of
        // one nobody waits, because a faulty agent would cause notifications meanwhile.
        _ if other.at < began && watch.needed > 1 && now <= began + watch.settles_ms => {
            PeerResult::Waits
        }
        _ if other.at < began => PeerResult::Nothing,
        // It saw the recovery after this agent's newest check, whose next check may see it too.
        (_, Some(well)) if well > look.at + ANSWER_MS => PeerResult::Waits,
        _ => PeerResult::Well,
    }
}

/// One agent's observations, the newest first.
#[derive(Debug, Default)]
pub(super) struct AgentResults<'a>(Vec<ComparedResult<'a>>);

impl<'a> AgentResults<'a> {
    pub(super) fn compared(&self) -> impl Iterator<Item = &ComparedResult<'a>> + Clone {
        self.0.iter().filter(|seen| seen.compared)
    }

    /// Whether nearly all of the newest observations are contradicted, however few they are.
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

    /// Whether at least half of all observations are contradicted.
    fn fails_widely(&self, apart: Apart) -> bool {
        let contradicted = || self.compared().filter(|seen| seen.contradicted);
        contradicted().count() * 2 >= self.compared().count()
            && unrelated(contradicted().map(|seen| seen.watch), apart) >= UNRELATED
    }
}

/// The observations of every agent, compared with those of trusted agents.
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

    /// Whether most of the other agents' newest observations are healthy.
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

    /// Whether the agent's observations since `lost_at` show that it works again.
    pub(super) fn is_well(&self, agent: &str, lost_at: Timestamp) -> bool {
        let Some(tally) = self.tallies.get(agent) else { return false };
        let newer = |seen: &&ComparedResult<'_>| seen.look.at > lost_at;
        let (all, seen, wrong) = match tally.compared().count() {
            // No other agent checks the same targets, so all of its own observations count.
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

/// What unrelated targets differ in, besides their network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Apart {
    /// Their registered domains. A target without a known network counts as one of its own.
    Sites,
    /// Their host names, if all monitors of the organisation belong to one or two domains. Only
    /// targets with a known network count then, because a name alone says little.
    Hosts,
}

impl Apart {
    fn of(input: &Input) -> Self {
        let sites: BTreeSet<&str> = input.watches.iter().map(|watch| site(&watch.host)).collect();
        if sites.len() < UNRELATED { Self::Hosts } else { Self::Sites }
    }
}

/// Counts targets that have nothing in common.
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

/// How many of `watches` have nothing in common.
pub(super) fn unrelated<'a>(watches: impl Iterator<Item = &'a Watch>, apart: Apart) -> usize {
    let mut unrelated = Unrelated::new(apart);
    watches.for_each(|watch| unrelated.add(watch));
    unrelated.count()
}

/// The registered domain of a name, such as `shop.co.uk` of `www.shop.co.uk`. An address, or a name
/// without one, stands for itself.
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
