//! Models the latency of the links between agents and the control plane.
//!
//! Links behave like QUIC: messages within a connection are never lost or reordered, and packet
//! loss only delays them. A partition that outlasts the idle timeout closes the connection.

use super::cast::{AgentIndex, Cast};
use super::truth::Truth;
use crate::random::{Random, Stream};
use crate::scenario::{FaultKind, Scenario, ms};

/// The QUIC idle timeout of both endpoints, in milliseconds.
pub const IDLE_MS: i64 = 45_000;
/// Maximum delay before a packet is retransmitted, for example after a partition, in milliseconds.
const PROBE_MS: i64 = 3_000;
/// Number of retransmissions after which a packet is assumed to be delivered.
const RESENDS: u32 = 8;

/// The direction in which a message travels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    Up,
    Down,
}

/// The network links between the agents and the control plane.
#[derive(Debug)]
pub struct Links {
    random: Random,
    /// Arrival time of each agent's latest message in each direction, used to keep messages in
    /// order.
    newest: Vec<[i64; 2]>,
    /// The extra delay and packet loss of each fault in the scenario.
    added: Vec<(i64, f64)>,
}

impl Links {
    /// Creates links with no messages in flight.
    pub fn new(scenario: &Scenario, cast: &Cast) -> Self {
        let added =
            scenario.faults.iter().map(|it| (it.delay.map_or(0, ms), it.loss.unwrap_or(0.0)));
        Self {
            random: Random::new(cast.seed, Stream::Links),
            newest: vec![[0; 2]; cast.agents.len()],
            added: added.collect(),
        }
    }

    /// Returns the arrival time of a message sent at `now`, or `None` if it never arrives.
    pub fn arrival(
        &mut self,
        cast: &Cast,
        truth: &Truth,
        agent: AgentIndex,
        way: Way,
        now: i64,
    ) -> Option<i64> {
        let sent = match Self::cut_until(truth, agent, now) {
            Some(until) if until - now > IDLE_MS => return None,
            Some(until) => until + self.random.between(0, PROBE_MS.min(until - now)),
            None => now,
        };
        let at = sent + self.delay(cast, truth, agent, now);
        let newest = &mut self.newest[agent][usize::from(way == Way::Down)];
        *newest = at.max(*newest);
        Some(*newest)
    }

    /// Returns when the agent's current partition ends, or `None` if it is not partitioned.
    pub fn cut_until(truth: &Truth, agent: AgentIndex, now: i64) -> Option<i64> {
        let cuts = truth.of_agent(agent, now).filter(|it| it.kind == FaultKind::Partition);
        let until = cuts.map(|it| it.until).max()?;
        // Another partition may start just as this one ends.
        Self::cut_until(truth, agent, until).or(Some(until))
    }

    fn delay(&mut self, cast: &Cast, truth: &Truth, agent: AgentIndex, now: i64) -> i64 {
        let region = &cast.regions[cast.agents[agent].region];
        let mut passes = 1.0 - region.loss;
        let mut delay = region.delay;
        for extent in truth.of_agent(agent, now) {
            let (longer, loss) = self.added[extent.fault];
            delay += longer;
            passes *= 1.0 - loss;
        }

        let mut total = delay + self.random.between(0, (delay / 4).max(1));
        let mut wait = 3 * delay + 25;
        for _ in 0..RESENDS {
            if !self.random.chance(1.0 - passes) {
                break;
            }
            total += wait;
            wait = (wait * 2).min(PROBE_MS);
        }
        total
    }
}
