//! Starts and ends faults in agents, hosts and replicas. Target and link faults need no handling
//! here, because `truth` and `link` look them up on demand.

use super::World;
use crate::scenario::FaultKind;

impl World {
    pub(super) fn start_fault(&mut self, index: usize) {
        let effect = self.truth.effects[index].clone();
        let fault = self.scenario.faults[effect.fault_index].clone();
        match effect.kind {
            FaultKind::AgentCrash => {
                for agent in effect.agents {
                    self.agents[agent].crash(effect.kind, fault.reboot, self.now);
                    self.connected[agent] = false;
                }
            }
            FaultKind::AgentSuspend => {
                for agent in effect.agents {
                    let asleep_until = &mut self.agents[agent].asleep_until;
                    *asleep_until = (*asleep_until).max(Some(effect.end_ms));
                }
            }
            FaultKind::AgentEgress => {
                for agent in effect.agents {
                    let until = &mut self.agents[agent].fallback.unreachable_until;
                    *until = effect.end_ms.max(*until);
                }
            }
            FaultKind::ControlCrash => {
                for replica in self.affected_replicas(fault.replica) {
                    self.control.replicas[replica].crash();
                }
                self.refresh_connection_states();
            }
            FaultKind::ControlPause => {
                for replica in self.affected_replicas(fault.replica) {
                    let paused_until = &mut self.control.replicas[replica].paused_until;
                    *paused_until = (*paused_until).max(Some(effect.end_ms));
                }
            }
            FaultKind::Database => {
                let outage = &mut self.control.database_outage;
                let from = outage
                    .filter(|(_, until)| self.now < *until)
                    .map_or(self.now, |period| period.0);
                let until = outage.map_or(effect.end_ms, |(_, until)| until.max(effect.end_ms));
                *outage = Some((from, until));
            }
            FaultKind::ControlClock => {
                self.control.clock_offset_ms += fault.clock_step_ms().unwrap_or(0)
            }
            _ => {}
        }
    }

    pub(super) fn end_fault(&mut self, index: usize) {
        let effect = self.truth.effects[index].clone();
        let fault = self.scenario.faults[effect.fault_index].clone();
        match effect.kind {
            FaultKind::AgentCrash => {
                for agent in effect.agents {
                    if self.agents[agent].process.is_none()
                        && !self.has_other_active_fault(FaultKind::AgentCrash, index, Some(agent))
                    {
                        let actions = self.agents[agent].start(self.now);
                        self.perform_actions(agent, actions);
                    }
                }
            }
            FaultKind::ControlCrash
                if !self.has_other_active_fault(FaultKind::ControlCrash, index, None) =>
            {
                for replica in self.affected_replicas(fault.replica) {
                    if !self.control.replicas[replica].is_up {
                        self.control.replicas[replica].is_up = true;
                        self.start_tasks(replica);
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns `true` if another fault of the given kind is active.
    fn has_other_active_fault(
        &self,
        kind: FaultKind,
        excluded_index: usize,
        agent: Option<usize>,
    ) -> bool {
        self.truth.effects.iter().enumerate().any(|(index, effect)| {
            index != excluded_index
                && effect.kind == kind
                && (effect.start_ms..effect.end_ms).contains(&self.now)
                && agent.is_none_or(|agent| effect.agents.contains(&agent))
        })
    }

    /// Returns the replicas that a control plane fault affects.
    fn affected_replicas(&self, replica: Option<u32>) -> Vec<usize> {
        match replica {
            Some(number) => vec![number as usize - 1],
            None => (0..self.control.replicas.len()).collect(),
        }
    }

    fn refresh_connection_states(&mut self) {
        for agent in 0..self.connected.len() {
            let replicas = &self.control.replicas;
            self.connected[agent] =
                replicas.iter().any(|replica| replica.sessions.contains_key(&agent));
        }
    }
}
