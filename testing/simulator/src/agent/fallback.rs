//! Runs the production fallback state machine, with a receiver that accepts every message that reaches it.
//!
//! The plan arrives with the assignments, and a region's first agent is always its primary.

use super::AgentAssignments;
use crate::world::topology::{AgentIndex, Topology};
use hyperverge_agent_core::fallback::{Fallback, SavedState, SendError};
use hyperverge_agent_core::schedule::Now;
use hyperverge_control_core::fallback::{
    ChannelTemplates, FallbackSettings, MonitorRules, global_maintenance,
};
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::notification::{ChannelConfig, WebhookConfig};
use hyperverge_control_core::paging::RecipientResolver;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::wire::{FallbackPlan, ResultRow};
use serde::Serialize;
use std::collections::BTreeMap;
use uuid::Uuid;

/// A fallback message that an agent sent.
#[derive(Debug, Clone, Serialize)]
pub struct FallbackRecord {
    pub at_ms: i64,
    pub agent: String,
    pub kind: String,
    pub text: String,
}

/// An agent's fallback alerts.
#[derive(Debug, Default)]
pub struct AgentFallback {
    /// `None` while the process is stopped, and outside the fallback regions.
    machine: Option<Fallback>,
    saved: SavedState,
    name: String,
    pub sent: Vec<FallbackRecord>,
    /// The virtual time until which the agent can't reach the receiver.
    pub unreachable_until: i64,
}

impl AgentFallback {
    pub(super) fn crash(&mut self) {
        self.machine = None;
    }

    pub(super) fn apply_assignments(
        &mut self,
        topology: &Topology,
        agent: AgentIndex,
        set: &AgentAssignments,
        now: Now,
    ) {
        let Some(plan) = build_plan(topology, agent, set) else { return };
        self.name.clone_from(&topology.agents[agent].name);
        if let Some(machine) = &mut self.machine {
            machine.handle_plan(plan, now);
        } else {
            let seed = Uuid::from_u64_pair(agent as u64, now.control_ms.unsigned_abs());
            self.machine = Some(Fallback::new(plan, self.saved.clone(), seed, now));
        }
    }

    pub(super) fn handle_result(&mut self, name: &str, row: &ResultRow, now: Now) {
        if let Some(machine) = &mut self.machine {
            machine.handle_result(name, row, now);
        }
    }

    pub(super) fn handle_committed(&mut self, boot_ms: i64) {
        if let Some(machine) = &mut self.machine {
            machine.handle_committed(boot_ms);
        }
    }

    pub(super) fn is_awaiting_commit(&self, boot_ms: i64) -> bool {
        self.machine.as_ref().is_some_and(|machine| machine.is_awaiting_commit(boot_ms))
    }

    /// Sends the messages that are due. `at_ms` is the virtual time.
    pub(super) fn tick(&mut self, now: Now, at_ms: i64) {
        let Some(machine) = &mut self.machine else { return };
        machine.handle_timeout(now);
        while let Some(delivery) = machine.poll_delivery() {
            if at_ms < self.unreachable_until {
                machine.handle_sent(delivery, Err(SendError::default()), now);
                continue;
            }

            let message = &delivery.message;
            let text = format!("{}. {}", message.title, message.text);
            if !delivery.is_connection_test {
                self.sent.push(FallbackRecord {
                    at_ms,
                    agent: self.name.clone(),
                    kind: message.kind.clone(),
                    text,
                });
            }
            machine.handle_sent(delivery, Ok(()), now);
        }
        if let Some(state) = machine.poll_save() {
            self.saved = state;
        }
    }
}

fn build_plan(
    topology: &Topology,
    agent: AgentIndex,
    set: &AgentAssignments,
) -> Option<FallbackPlan> {
    let config = &topology.agents[agent];
    let region = &topology.regions[config.region];
    let settings = FallbackSettings {
        after: region.fallback_after?,
        regions: vec![region.name.clone()],
        all_monitors: true,
    };
    let templates = ChannelTemplates {
        id: ChannelId::nil(),
        name: "fallback",
        config: &ChannelConfig::Webhook(WebhookConfig { url: String::new() }),
        settings: &settings,
        send_resolved: true,
        time_zone: None,
        region: &region.name,
        agent_id: &config.name,
    };
    let rules = MonitorRules {
        channels: BTreeMap::from([(templates.id, &settings)]),
        resolver: &RecipientResolver::default(),
        suppressions: &topology.suppressions,
        incident_silences: &BTreeMap::new(),
    };

    let monitors = set.assignments.iter().map(|entry| &topology.monitors[entry.monitor]);
    Some(FallbackPlan {
        region: region.name.clone(),
        is_primary: topology.agents[..agent].iter().all(|other| other.region != config.region),
        receivers: templates.render(&[], Timestamp::from_millis(set.issued_at)),
        monitors: rules.group(monitors.map(|monitor| (monitor.id, &*monitor.spec))),
        maintenance: global_maintenance(&topology.suppressions),
        ..FallbackPlan::default()
    })
}
