//! Delivers events to control plane replicas and runs their work.

use super::{Event, World};
use crate::agent::{DownlinkMessage, UplinkMessage};
use crate::control::ingest::BatchResponse;
use crate::control::note::ControlEvent;
use crate::control::{Session, Task, Work};
use crate::world::topology::AgentIndex;
use hyperverge_agent_core::Lane;
use hyperverge_protocol::wire::{HeartbeatReply, LaneState, Welcome};

const HEARTBEAT_INTERVAL_MS: u32 = 10_000;
const BACKLOG_CREDIT: u32 = 4;

impl World {
    pub(super) fn start_tasks(&mut self, replica: usize) {
        let epoch = self.control.replicas[replica].epoch;
        // Stagger the replicas so that their tasks don't run at the same instant.
        let offset = 7 * i64::try_from(replica).unwrap_or(0);
        for task in Task::ALL {
            self.queue.push(self.now + 20 + offset, Event::Task { replica, epoch, task });
        }
    }

    pub(super) fn handle_control_event(&mut self, event: Event) {
        let (replica, epoch) = match &event {
            Event::MessageFromAgent { connection, .. } => match self.connection(*connection) {
                Some(connection) => (connection.replica, connection.epoch),
                None => return,
            },
            Event::Task { replica, epoch, .. } | Event::Retry { replica, epoch, .. } => {
                (*replica, *epoch)
            }
            Event::Commit(pending) => (pending.replica, pending.epoch),
            _ => return,
        };

        let state = &self.control.replicas[replica];
        if !state.is_up || state.epoch != epoch {
            if let Event::MessageFromAgent { connection, .. } = event
                && state.is_up
            {
                // A restarted replica doesn't recognise the connection, so it closes it.
                self.send_to_agent(connection, DownlinkMessage::Closed);
            } else if let Event::Commit(pending) = event {
                let events = self.control.finish_orphaned(*pending, self.now);
                self.record_events(events);
            }
            return;
        }
        if let Some(until) = state.paused_until.filter(|until| self.now < *until) {
            self.queue.push(until, event);
            return;
        }

        match event {
            Event::MessageFromAgent { connection, message } => {
                self.handle_agent_message(replica, connection, message)
            }
            Event::Task { task, .. } => {
                self.queue.push(self.now + task.period(), Event::Task { replica, epoch, task });
                self.run_periodic_task(replica, task);
                // The scheduler polls for held rounds as often as the correlator runs.
                if task == Task::Correlator && self.control.has_held_rounds(self.now) {
                    self.start_work(replica, Work::SignConfirmations, 1);
                }
            }
            Event::Retry { work, attempt, .. } => self.start_work(replica, work, attempt),
            Event::Commit(pending) => {
                self.counts.transactions += 1;
                let outcome = self.control.commit(*pending, self.now);
                if let Some((work, attempt, delay)) = outcome.retry {
                    // Retries to acquire a lease or sign confirmation requests don't count as
                    // transaction conflicts.
                    let is_waiting =
                        matches!(work, Work::AcquireLease(_) | Work::SignConfirmations);
                    self.counts.conflicts += u64::from(!is_waiting);
                    let retry = Event::Retry { replica, epoch, work, attempt };
                    self.queue.push(self.now + delay, retry);
                }

                for (_, connection, response) in outcome.responses {
                    let message = match response {
                        BatchResponse::Acknowledged(acknowledged) => {
                            DownlinkMessage::BatchAcknowledged(acknowledged)
                        }
                        BatchResponse::Rejected(rejection) => DownlinkMessage::Rejected(rejection),
                    };
                    self.send_to_agent(connection, message);
                }

                if !outcome.ack_lost {
                    self.trigger_follow_up_work(replica, &outcome.events);
                }
                self.record_events(outcome.events);
                outcome.next_work.into_iter().for_each(|work| self.start_work(replica, work, 1));
            }
            _ => {}
        }
    }

    /// Wakes the tasks that have new work as a result of `events`.
    pub(super) fn trigger_follow_up_work(&mut self, replica: usize, events: &[ControlEvent]) {
        let has_new_notifications = events.iter().any(|event| {
            matches!(event, ControlEvent::NotificationRequestChanged { outcome: None, .. })
        });
        if events.iter().any(|event| matches!(event, ControlEvent::ConfirmationRequested { .. })) {
            self.start_work(replica, Work::SignConfirmations, 1);
        }
        if events.iter().any(|event| matches!(event, ControlEvent::ConfirmationsSigned)) {
            self.send_confirmation_requests(replica);
        }

        let agents_changed = events.iter().any(|event| {
            matches!(event, ControlEvent::AgentOffline(_) | ControlEvent::AgentOnline(_))
        });
        let assignments_changed =
            events.iter().any(|event| matches!(event, ControlEvent::AssignmentsChanged(_)));
        if agents_changed {
            self.wake_task(replica, Task::Planner);
        }
        if assignments_changed {
            self.wake_task(replica, Task::SyncSessions);
        }
        if has_new_notifications {
            self.wake_task(replica, Task::Correlator);
        }
    }

    pub(super) fn wake_task(&mut self, replica: usize, task: Task) {
        let work_items = self.control.start_task(replica, task, self.now);
        work_items.into_iter().for_each(|work| self.start_work(replica, work, 1));
        if task == Task::SyncSessions {
            self.send_assignment_sets(replica);
            self.send_confirmation_requests(replica);
        }
    }

    /// Sends any unsent confirmation requests to the agents connected to the replica.
    fn send_confirmation_requests(&mut self, replica: usize) {
        if self.control.is_database_reachable(self.now) {
            let requests =
                self.control.take_unsent_confirmations(&self.topology, replica, self.now);
            let send = |(connection, request)| {
                self.send_to_agent(connection, DownlinkMessage::ConfirmationRequest(request))
            };
            requests.into_iter().for_each(send);
        }
    }

    fn run_periodic_task(&mut self, replica: usize, task: Task) {
        if task == Task::SyncSessions {
            let idle_agents: Vec<AgentIndex> = self.control.replicas[replica]
                .sessions
                .iter()
                .filter(|(_, session)| {
                    self.now - session.last_seen_at > super::link::IDLE_TIMEOUT_MS
                })
                .map(|(agent, _)| *agent)
                .collect();
            for agent in idle_agents {
                self.control.replicas[replica].sessions.remove(&agent);
                self.connected[agent] = self.has_session(agent);
            }
        }
        self.wake_task(replica, task);
    }

    fn has_session(&self, agent: AgentIndex) -> bool {
        self.control.replicas.iter().any(|replica| replica.sessions.contains_key(&agent))
    }

    fn start_work(&mut self, replica: usize, work: Work, attempt: u32) {
        let pending = self.control.begin(&self.topology, replica, work, attempt, self.now);
        self.queue.push(self.now + pending.duration_ms, Event::Commit(Box::new(pending)));
    }

    /// Handles a message that a replica received from an agent.
    fn handle_agent_message(&mut self, replica: usize, connection: u64, message: UplinkMessage) {
        let Some(peer) = self.connection(connection) else { return };
        let agent = peer.agent;
        if let UplinkMessage::Hello { boot_ms, assignments_version } = message {
            return self.accept_session(replica, connection, agent, boot_ms, assignments_version);
        }

        let session = self.control.replicas[replica].sessions.get_mut(&agent);
        let Some(session) = session.filter(|session| session.connection == connection) else {
            return;
        };
        session.last_seen_at = self.now;
        match message {
            UplinkMessage::Hello { .. } => {}
            UplinkMessage::Heartbeat { boot_ms } => {
                session.has_pending_heartbeat = true;
                let reply = HeartbeatReply {
                    boot_time_ms: boot_ms,
                    control_time_ms: self.control.clock(self.now),
                    backlog_credit: BACKLOG_CREDIT,
                };
                self.send_to_agent(connection, DownlinkMessage::HeartbeatReply(reply));
            }
            UplinkMessage::Batch(batch) => {
                let pending = Self::pending_batch(connection, agent, batch);
                if let Some(work) = self.control.submit_batch(replica, pending) {
                    self.start_work(replica, work, 1);
                }
            }
        }
    }

    fn accept_session(
        &mut self,
        replica: usize,
        connection: u64,
        agent: AgentIndex,
        boot_ms: i64,
        assignments_version: i64,
    ) {
        if !self.control.is_database_reachable(self.now) {
            return self.send_to_agent(connection, DownlinkMessage::Closed);
        }

        // An agent has at most one session, so close any older ones.
        for other in &mut self.control.replicas {
            other.sessions.remove(&agent);
        }
        let session = Session {
            connection,
            assignments_version,
            has_pending_heartbeat: true,
            last_seen_at: self.now,
            ..Session::default()
        };
        self.control.replicas[replica].sessions.insert(agent, session);
        self.connected[agent] = true;

        let lanes = Lane::ALL.map(|lane| LaneState {
            lane: lane.to_wire().into(),
            next_number: self.control.db.lanes.get(&(agent, lane)).copied().unwrap_or(1),
            ..LaneState::default()
        });
        let welcome = Welcome {
            control_time_ms: self.control.clock(self.now),
            boot_time_ms: boot_ms,
            lanes: lanes.into(),
            region: self.topology.regions[self.topology.agents[agent].region].name.clone(),
            heartbeat_interval_ms: HEARTBEAT_INTERVAL_MS,
            ..Welcome::default()
        };
        self.send_to_agent(connection, DownlinkMessage::Welcome(welcome));
        self.send_assignment_sets(replica);
    }

    /// Sends the latest assignment set to each of the replica's sessions that is out of date.
    fn send_assignment_sets(&mut self, replica: usize) {
        if !self.control.is_database_reachable(self.now) {
            return;
        }
        let mut updates = Vec::new();
        for (agent, session) in &mut self.control.replicas[replica].sessions {
            let Some(set) = self.control.db.assignment_sets.get(agent) else { continue };
            if set.version > session.assignments_version {
                session.assignments_version = set.version;
                updates.push((session.connection, set.clone()));
            }
        }
        updates.into_iter().for_each(|(connection, set)| {
            self.send_to_agent(connection, DownlinkMessage::AssignmentSet(set))
        });
    }
}
