//! Models the latency of the links between agents and the control plane.
//!
//! Links behave like QUIC: messages within a connection are never lost or reordered, and packet
//! loss only delays them. A partition that outlasts the idle timeout closes the connection.

use super::topology::{AgentIndex, Topology};
use super::truth::GroundTruth;
use crate::random::{Random, Stream};
use crate::scenario::{FaultKind, Scenario, to_millis};

/// The QUIC idle timeout of both endpoints, in milliseconds.
pub const IDLE_TIMEOUT_MS: i64 = 45_000;
/// Maximum delay before a packet is retransmitted, for example after a partition, in milliseconds.
const MAX_RETRANSMIT_DELAY_MS: i64 = 3_000;
/// Number of retransmissions after which a packet is assumed to be delivered.
const MAX_RETRANSMITS: u32 = 8;

/// The direction in which a message travels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    ToControlPlane,
    ToAgent,
}

/// The network links between the agents and the control plane.
#[derive(Debug)]
pub struct Links {
    random: Random,
    /// Arrival time of each agent's latest message in each direction, used to keep messages in
    /// order.
    last_arrival: Vec<[i64; 2]>,
    /// The extra delay and packet loss of each fault in the scenario.
    impairments: Vec<(i64, f64)>,
}

impl Links {
    /// Creates links with no messages in flight.
    pub fn new(scenario: &Scenario, topology: &Topology) -> Self {
        let impairments = scenario
            .faults
            .iter()
            .map(|fault| (fault.delay.map_or(0, to_millis), fault.loss.unwrap_or(0.0)));
        Self {
            random: Random::new(topology.seed, Stream::Links),
            last_arrival: vec![[0; 2]; topology.agents.len()],
            impairments: impairments.collect(),
        }
    }

    /// Returns the arrival time of a message sent at `now`, or `None` if it never arrives.
    pub fn arrival_time(
        &mut self,
        topology: &Topology,
        truth: &GroundTruth,
        agent: AgentIndex,
        direction: Direction,
        now: i64,
    ) -> Option<i64> {
        let sent_at = match Self::partitioned_until(truth, agent, now) {
            Some(until) if until - now > IDLE_TIMEOUT_MS => return None,
            Some(until) => until + self.random.between(0, MAX_RETRANSMIT_DELAY_MS.min(until - now)),
            None => now,
        };
        let arrival = sent_at + self.sample_delay(topology, truth, agent, now);
        let last_arrival =
            &mut self.last_arrival[agent][usize::from(direction == Direction::ToAgent)];
        *last_arrival = arrival.max(*last_arrival);
        Some(*last_arrival)
    }

    /// Returns when the agent's current partition ends, or `None` if it is not partitioned.
    pub fn partitioned_until(truth: &GroundTruth, agent: AgentIndex, now: i64) -> Option<i64> {
        let partitions = truth
            .active_agent_faults(agent, now)
            .filter(|fault| fault.kind == FaultKind::Partition);
        let until = partitions.map(|fault| fault.end_ms).max()?;
        // Another partition may start just as this one ends.
        Self::partitioned_until(truth, agent, until).or(Some(until))
    }

    fn sample_delay(
        &mut self,
        topology: &Topology,
        truth: &GroundTruth,
        agent: AgentIndex,
        now: i64,
    ) -> i64 {
        let region = &topology.regions[topology.agents[agent].region];
        let mut delivery_rate = 1.0 - region.loss;
        let mut delay = region.delay;
        for effect in truth.active_agent_faults(agent, now) {
            let (extra_delay, loss) = self.impairments[effect.fault_index];
            delay += extra_delay;
            delivery_rate *= 1.0 - loss;
        }

        let mut total = delay + self.random.between(0, (delay / 4).max(1));
        let mut retransmit_delay = 3 * delay + 25;
        for _ in 0..MAX_RETRANSMITS {
            if !self.random.chance(1.0 - delivery_rate) {
                break;
            }
            total += retransmit_delay;
            retransmit_delay = (retransmit_delay * 2).min(MAX_RETRANSMIT_DELAY_MS);
        }
        total
    }
}
