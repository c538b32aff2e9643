//! Delivers events to agents and performs the actions that they request.

use super::link::{Direction, Links};
use super::{Connection, Event, World};
use crate::agent::{Action, DownlinkMessage, UplinkMessage};
use crate::reference::CheckContext;
use crate::world::topology::AgentIndex;
use hyperverge_protocol::backoff::Backoff;
use std::time::Duration;

/// The reconnection backoff used by production agents.
const RECONNECT_BACKOFF: Backoff =
    Backoff { first: Duration::from_millis(200), cap: Duration::from_secs(15) };
/// Handshake timeout, in milliseconds.
const CONNECT_TIMEOUT_MS: i64 = 5_000;

impl World {
    pub(super) fn handle_agent_event(&mut self, event: Event) {
        let (agent, epoch) = match &event {
            Event::Wake { agent, epoch }
            | Event::CheckCompleted { agent, epoch, .. }
            | Event::Connect { agent, epoch }
            | Event::Connected { agent, epoch, .. } => (*agent, Some(*epoch)),
            Event::MessageToAgent { connection, .. } => match self.connection(*connection) {
                Some(connection) => (connection.agent, None),
                None => return,
            },
            _ => return,
        };

        let state = &self.agents[agent];
        if epoch.is_some_and(|epoch| epoch != state.epoch) || state.process.is_none() {
            return;
        }
        if let Some(until) = state.asleep_until.filter(|until| self.now < *until) {
            if let (Event::Wake { .. }, Some(process)) = (&event, &mut self.agents[agent].process) {
                process.wake_at = Some(until);
            }
            self.queue.push(until, event);
            return;
        }

        match event {
            Event::Wake { .. } => self.wake(agent),
            Event::CheckCompleted { ticket, check, response, .. } => {
                let output = self.agents[agent].handle_check_result(
                    &self.topology,
                    ticket,
                    &check,
                    &response,
                    self.now,
                );
                self.apply_agent_output(agent, output);
            }
            Event::Connect { .. } => self.connect(agent),
            Event::Connected { connection, .. } => self.on_connected(agent, connection),
            Event::MessageToAgent { connection, message } => {
                self.deliver_to_agent(agent, connection, &message)
            }
            _ => {}
        }
    }

    fn wake(&mut self, agent: AgentIndex) {
        let process = self.agents[agent].process.as_mut();
        let Some(process) = process.filter(|process| process.wake_at == Some(self.now)) else {
            return;
        };
        process.wake_at = None;
        let output = self.agents[agent].wake(&self.topology, self.now);
        self.apply_agent_output(agent, output);
    }

    fn deliver_to_agent(&mut self, agent: AgentIndex, connection: u64, message: &DownlinkMessage) {
        let current_connection =
            self.agents[agent].process.as_ref().and_then(|process| process.connection);
        if current_connection == Some(connection) {
            let output = self.agents[agent].handle_message(&self.topology, message, self.now);
            self.apply_agent_output(agent, output);
        }
    }

    fn on_connected(&mut self, agent: AgentIndex, connection: u64) {
        let output = self.agents[agent].handle_connected(&self.topology, connection, self.now);
        self.apply_agent_output(agent, output);
    }

    /// Performs an agent's actions and schedules its next wake-up.
    fn apply_agent_output(
        &mut self,
        agent: AgentIndex,
        (actions, wake_at): (Vec<Action>, Option<i64>),
    ) {
        self.perform_actions(agent, actions);
        let epoch = self.agents[agent].epoch;
        let Some(process) = self.agents[agent].process.as_mut() else { return };
        let Some(wake_at) = wake_at else { return };
        if process.wake_at.is_none_or(|at| wake_at < at || at <= self.now) {
            process.wake_at = Some(wake_at);
            self.queue.push(wake_at, Event::Wake { agent, epoch });
        }
    }

    pub(super) fn perform_actions(&mut self, agent: AgentIndex, actions: Vec<Action>) {
        for action in actions {
            match action {
                Action::Send(message) => self.send_to_control_plane(agent, message),
                Action::Probe { ticket, check } => {
                    let response = self.run_check(&check, agent);
                    self.reference.on_request(check.monitor, self.now, &response);
                    self.counts.confirmation_checks += u64::from(check.confirmation.is_some());
                    let epoch = self.agents[agent].epoch;
                    let completes_at = self.now + response.duration_ms.max(1);
                    self.queue.push(
                        completes_at,
                        Event::CheckCompleted { agent, epoch, ticket, check, response },
                    );
                }
                Action::Connect { delay_ms } => self.connect_after(agent, delay_ms),
                Action::Close => self.connected[agent] = false,
                Action::Acknowledged { lane, batch } => {
                    let ctx = CheckContext {
                        topology: &self.topology,
                        truth: &self.truth,
                        control: &self.control,
                        now: self.now,
                    };
                    self.reference.on_batch_acknowledged(&ctx, agent, lane, &batch);
                }
            }
        }
    }

    fn send_to_control_plane(&mut self, agent: AgentIndex, message: UplinkMessage) {
        let process = self.agents[agent].process.as_ref();
        let Some(connection) = process.and_then(|process| process.connection) else { return };
        let arrival = self.links.arrival_time(
            &self.topology,
            &self.truth,
            agent,
            Direction::ToControlPlane,
            self.now,
        );
        if let Some(arrival) = arrival {
            self.queue.push(arrival, Event::MessageFromAgent { connection, message });
        }
    }

    pub(super) fn send_to_agent(&mut self, connection: u64, message: DownlinkMessage) {
        let Some(peer) = self.connection(connection) else { return };
        let arrival = self.links.arrival_time(
            &self.topology,
            &self.truth,
            peer.agent,
            Direction::ToAgent,
            self.now,
        );
        if let Some(arrival) = arrival {
            self.queue.push(arrival, Event::MessageToAgent { connection, message });
        }
    }

    /// Schedules a connection attempt after `delay_ms`, or after the next backoff delay if
    /// `delay_ms` is negative.
    fn connect_after(&mut self, agent: AgentIndex, delay_ms: i64) {
        let epoch = self.agents[agent].epoch;
        let Some(process) = self.agents[agent].process.as_mut() else { return };
        let attempt = process.reconnect_backoff.next_attempt();
        let wait = if delay_ms >= 0 {
            delay_ms
        } else {
            let wait = RECONNECT_BACKOFF.delay(attempt, self.reconnect_rng.rng());
            i64::try_from(wait.as_millis()).unwrap_or(i64::MAX)
        };
        let connect_at = self.now + wait.max(1);
        process.connect_at = Some(connect_at);
        self.queue.push(connect_at, Event::Connect { agent, epoch });
    }

    fn connect(&mut self, agent: AgentIndex) {
        let Some(process) = self.agents[agent].process.as_mut() else { return };
        // Skip an attempt that has been rescheduled.
        if process.connect_at.take_if(|at| *at <= self.now).is_none() {
            return;
        }

        let epoch = self.agents[agent].epoch;
        self.counts.connection_attempts += 1;
        let is_partitioned = Links::partitioned_until(&self.truth, agent, self.now).is_some();
        let replica = if is_partitioned { None } else { self.control.pick_replica(self.now) };
        let Some(replica) = replica else {
            self.connect_after(agent, -1);
            let Some(process) = self.agents[agent].process.as_mut() else { return };
            process.connection = None;
            // The agent only notices the failure when the handshake times out.
            let timeout_at = self.now + CONNECT_TIMEOUT_MS;
            self.queue.push(timeout_at, Event::Wake { agent, epoch });
            return;
        };

        let connection = self.connections.len() as u64;
        let new_connection =
            Connection { agent, replica, epoch: self.control.replicas[replica].epoch };
        self.connections.push(new_connection);

        let uplink_arrival = self.links.arrival_time(
            &self.topology,
            &self.truth,
            agent,
            Direction::ToControlPlane,
            self.now,
        );
        let downlink_arrival = self.links.arrival_time(
            &self.topology,
            &self.truth,
            agent,
            Direction::ToAgent,
            self.now,
        );
        let round_trip = uplink_arrival
            .zip(downlink_arrival)
            .map_or(CONNECT_TIMEOUT_MS, |(up, down)| up + down - 2 * self.now);
        self.queue.push(self.now + round_trip, Event::Connected { agent, epoch, connection });
    }
}
