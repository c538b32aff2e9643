//! Drives an agent process in response to timers, check results and messages.

use super::process::Process;
use super::spool::SealContext;
use super::{
    Action, Agent, AgentAssignments, AgentFallback, Boot, Check, Disk, DownlinkMessage,
    UplinkMessage,
};
use crate::control::EPOCH_MS;
use crate::world::topology::{AgentIndex, MonitorIndex, Topology};
use crate::world::truth::CheckResponse;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::limits::CLOCK_JUMP_THRESHOLD_MS;
use hyperverge_agent_core::missed::MissedRange;
use hyperverge_agent_core::schedule::{AssignedMonitor, Effect, Now, Ticket};
use hyperverge_agent_core::session::Effect as Asked;
use hyperverge_protocol::pacing::check_cost;
use result_row::to_result_row;
use std::sync::Arc;

mod result_row;

/// How often the clock offset is saved to disk.
const PERSIST_INTERVAL_MS: i64 = 900_000;
/// How long an assignment set stays valid.
const ASSIGNMENTS_LIFETIME_MS: i64 = 24 * 3_600_000;

/// The host state that a process can access while handling an event, and the actions it emits.
struct HostContext<'a> {
    disk: &'a mut Disk,
    agent: AgentIndex,
    fallback: &'a mut AgentFallback,
    boot: Boot,
    topology: &'a Topology,
    now: i64,
    actions: Vec<Action>,
}

impl HostContext<'_> {
    /// Returns the host's own clocks, which also work after a reboot without the control plane.
    fn clocks(&self) -> Now {
        Now { control_ms: EPOCH_MS + self.now, boot_ms: self.boot.uptime_ms(self.now) }
    }
}

impl Agent {
    /// Handles a timer, and returns the resulting actions and the next wakeup time.
    pub fn wake(&mut self, topology: &Topology, now: i64) -> (Vec<Action>, Option<i64>) {
        self.with_process(topology, now, |process, host| process.tick(host))
    }

    /// Handles a completed check.
    pub fn handle_check_result(
        &mut self,
        topology: &Topology,
        ticket: Ticket,
        check: &Check,
        response: &CheckResponse,
        now: i64,
    ) -> (Vec<Action>, Option<i64>) {
        self.with_process(topology, now, |process, host| {
            let clocks = process.now(host.boot, host.now);
            let row = to_result_row(topology, check, response);
            host.fallback.handle_result(
                topology.monitors[check.monitor].name(),
                &row,
                host.clocks(),
            );
            let length = prost::Message::encoded_len(&row);
            let is_undated = check.uses_boot_clock;
            if process.schedule.is_routine(ticket, response.outcome) {
                process.batcher.handle_routine_row(row, length, is_undated, clocks.boot_ms);
            } else {
                process.batcher.handle_row(row, length, is_undated, clocks.boot_ms);
            }
            if process.schedule.is_urgent(ticket, response.outcome) {
                process.batcher.mark_urgent(clocks.boot_ms);
            }
            process.schedule.handle_finished(ticket, response.outcome, clocks);
            process.tick(host);
        })
    }

    /// Handles a newly established connection.
    pub fn handle_connected(
        &mut self,
        topology: &Topology,
        connection: u64,
        now: i64,
    ) -> (Vec<Action>, Option<i64>) {
        self.with_process(topology, now, |process, host| {
            process.connection = Some(connection);
            process.session.handle_connected(host.boot.uptime_ms(host.now));
            process.tick(host);
        })
    }

    /// Handles a message from the control plane.
    pub fn handle_message(
        &mut self,
        topology: &Topology,
        message: &DownlinkMessage,
        now: i64,
    ) -> (Vec<Action>, Option<i64>) {
        self.with_process(topology, now, |process, host| {
            process.receive(message, host);
            process.tick(host);
        })
    }

    /// Handles the loss of the connection.
    pub fn handle_disconnected(
        &mut self,
        topology: &Topology,
        now: i64,
    ) -> (Vec<Action>, Option<i64>) {
        self.with_process(topology, now, |process, host| {
            process.handle_connection_lost(host);
            process.tick(host);
        })
    }

    fn with_process(
        &mut self,
        topology: &Topology,
        now: i64,
        handler: impl FnOnce(&mut Process, &mut HostContext<'_>),
    ) -> (Vec<Action>, Option<i64>) {
        let Some(process) = &mut self.process else { return (Vec::new(), None) };
        let mut host = HostContext {
            disk: &mut self.disk,
            agent: self.index,
            fallback: &mut self.fallback,
            boot: self.boot,
            topology,
            now,
            actions: Vec::new(),
        };
        if !process.has_loaded_assignments {
            process.has_loaded_assignments = true;
            if let Some(set) = host.disk.assignments.clone() {
                process.apply_assignments(&set, &mut host);
            }
        }

        handler(process, &mut host);
        let wake_at = process.next_wake(host.boot, now);
        (host.actions, Some(wake_at))
    }
}

impl Process {
    /// Runs one iteration of the agent's check scheduling loop and its connection loop.
    fn tick(&mut self, host: &mut HostContext<'_>) {
        let clocks = self.now(host.boot, host.now);
        self.schedule.handle_timeout(clocks);
        self.drain_schedule_effects(host);
        while self.schedule.is_throttled() {
            self.schedule.record_tick_duration(1_000);
            self.schedule.handle_timeout(clocks);
            self.drain_schedule_effects(host);
        }

        self.seal_batches_if_due(host);
        if clocks.boot_ms - self.offset_saved_at_ms >= PERSIST_INTERVAL_MS {
            self.persist_clock_offset(host);
        }

        self.session.handle_timeout(clocks.boot_ms);
        self.drain_session_effects(host);
        host.fallback.tick(host.clocks(), host.now);
        if host.fallback.is_awaiting_commit(clocks.boot_ms) && self.connect_at > Some(host.now) {
            host.actions.push(Action::Connect { delay_ms: 0 });
        }
    }

    fn drain_schedule_effects(&mut self, host: &mut HostContext<'_>) {
        let boot_ms = host.boot.uptime_ms(host.now);
        let is_clock_synced = self.clock.is_synced();
        while let Some(effect) = self.schedule.poll_effect() {
            match effect {
                Effect::Start(due_check) => {
                    let started_us =
                        self.clock.to_control_plane_us(boot_ms * 1_000).unwrap_or(boot_ms * 1_000);
                    let check = Check {
                        monitor: due_check.check,
                        revision: due_check.revision,
                        slot: due_check.slot,
                        confirmation: due_check.confirmation,
                        due_ms: due_check.due_ms,
                        started_us,
                        uses_boot_clock: !is_clock_synced,
                    };
                    host.actions.push(Action::Probe { ticket: due_check.ticket, check });
                }
                // Only report missed checks once the clock is synchronised, because the control
                // plane can't interpret times relative to the agent's boot.
                Effect::Missed(missed) if is_clock_synced => {
                    self.batcher.handle_missed(missed, boot_ms)
                }
                Effect::Missed(_) => {}
            }
        }
    }

    fn seal_batches_if_due(&mut self, host: &mut HostContext<'_>) {
        let clocks = self.now(host.boot, host.now);
        if clocks.boot_ms < self.batcher.next_seal_ms() {
            return;
        }

        let is_clock_synced = self.clock.is_synced();
        let complete_through =
            self.schedule.complete_through(clocks.control_ms).filter(|_| is_clock_synced);
        let context = SealContext {
            boot_id: host.boot.id,
            assignments_version: self.assignments_version,
            now_ms: is_clock_synced.then_some(clocks.control_ms),
            is_session_established: self.session.is_established(),
        };

        let mut requeued_ranges: Vec<MissedRange> = Vec::new();
        let mut dropped_batch = false;
        for mut draft in self.batcher.take(complete_through, clocks) {
            // As in the real spool, don't claim that results are complete once a batch has been
            // dropped.
            if dropped_batch {
                draft.complete_through_ms = None;
            }
            let (sealed_batch, gaps) = host.disk.seal(draft, &context);
            requeued_ranges.extend(gaps);
            match sealed_batch {
                Some((lane, number)) => self.session.enqueue_batch(lane, number),
                None => dropped_batch = true,
            }
        }
        requeued_ranges
            .into_iter()
            .for_each(|missed| self.batcher.handle_missed(missed, clocks.boot_ms));
    }

    fn persist_clock_offset(&mut self, host: &mut HostContext<'_>) {
        let boot_ms = host.boot.uptime_ms(host.now);
        self.offset_saved_at_ms = boot_ms;
        host.disk.clock_offset = self.clock.to_saved(host.boot.id, boot_ms * 1_000);
    }

    /// Performs the effects requested by the session.
    fn drain_session_effects(&mut self, host: &mut HostContext<'_>) {
        let boot_ms = host.boot.uptime_ms(host.now);
        while let Some(effect) = self.session.poll_effect(boot_ms, true) {
            match effect {
                Asked::SendHello { boot_ms } => {
                    let assignments_version = self.assignments_version;
                    host.actions
                        .push(Action::Send(UplinkMessage::Hello { boot_ms, assignments_version }));
                }
                Asked::SendHeartbeat { boot_ms } => {
                    host.actions.push(Action::Send(UplinkMessage::Heartbeat { boot_ms }));
                }
                Asked::SendBatch { lane, number } => match host.disk.batches.get(&(lane, number)) {
                    Some(batch) => {
                        host.actions.push(Action::Send(UplinkMessage::Batch(batch.clone())))
                    }
                    None => self.session.handle_batch_lost(lane, number),
                },
                Asked::ClockSample { sent_boot_ms, control_ms } => {
                    self.handle_clock_sample(sent_boot_ms, control_ms, host)
                }
                Asked::Reconcile { next_live_number, next_backlog_number } => {
                    let reconciled = host.disk.reconcile(Lane::Live, next_live_number)
                        && host.disk.reconcile(Lane::Backlog, next_backlog_number);
                    if reconciled {
                        self.session.handle_reconciled(boot_ms);
                    }
                }
                Asked::Established { .. } => self.reconnect_backoff.handle_established(boot_ms),
                Asked::Acknowledged { lane, number, .. } => {
                    self.reconnect_backoff.handle_acknowledged();
                    host.fallback.handle_committed(boot_ms);
                    let batch = host.disk.take_acknowledged(lane, number);
                    host.actions.extend(batch.map(|batch| Action::Acknowledged { lane, batch }));
                }
                Asked::BatchRejected { .. } => {}
                Asked::Disconnect(_) => {
                    host.actions.push(Action::Close);
                    self.handle_connection_lost(host);
                }
            }
        }
    }

    fn handle_connection_lost(&mut self, host: &mut HostContext<'_>) {
        let boot_ms = host.boot.uptime_ms(host.now);
        self.connection = None;
        self.session.handle_disconnected();
        self.reconnect_backoff.handle_disconnected(boot_ms);
        host.actions.push(Action::Connect { delay_ms: -1 });
    }

    fn receive(&mut self, message: &DownlinkMessage, host: &mut HostContext<'_>) {
        let boot_ms = host.boot.uptime_ms(host.now);
        match message {
            DownlinkMessage::Welcome(welcome) => self.session.handle_welcome(welcome),
            DownlinkMessage::HeartbeatReply(reply) => self.session.handle_heartbeat_reply(reply),
            DownlinkMessage::BatchAcknowledged(acknowledged) => {
                self.session.handle_acknowledged(acknowledged)
            }
            DownlinkMessage::Rejected(rejection) => {
                self.session.handle_rejection(rejection, boot_ms)
            }
            DownlinkMessage::AssignmentSet(set) => {
                if set.version > self.assignments_version {
                    host.disk.assignments = Some(set.clone());
                    self.assignments_version = set.version;
                    self.apply_assignments(set, host);
                }
            }
            // A rejected confirmation request can be ignored, because the scheduled checks still
            // confirm the failure.
            DownlinkMessage::ConfirmationRequest(request) => {
                let _rejected =
                    self.schedule.handle_confirmation(*request, self.now(host.boot, host.now));
            }
            DownlinkMessage::Closed => self.handle_connection_lost(host),
        }
    }

    fn handle_clock_sample(
        &mut self,
        sent_boot_ms: i64,
        control_ms: i64,
        host: &mut HostContext<'_>,
    ) {
        let received_ms = host.boot.uptime_ms(host.now);
        let old_offset = self.clock.offset_us();
        self.clock.handle_sample(sent_boot_ms * 1_000, received_ms * 1_000, control_ms);
        let Some(new_offset) = self.clock.offset_us() else { return };

        match old_offset {
            None => {
                self.schedule.reset(self.resume_state.clone());
                if let Some(set) = host.disk.assignments.clone() {
                    self.apply_assignments(&set, host);
                }
                self.persist_clock_offset(host);
            }
            Some(old_offset)
                if old_offset.abs_diff(new_offset)
                    > CLOCK_JUMP_THRESHOLD_MS.unsigned_abs() * 1_000 =>
            {
                self.persist_clock_offset(host);
            }
            Some(_) => {}
        }
    }

    /// Replaces the scheduled assignments with those in `set`.
    fn apply_assignments(&mut self, set: &Arc<AgentAssignments>, host: &mut HostContext<'_>) {
        let is_clock_synced = self.clock.is_synced();
        let clocks = self.now(host.boot, host.now);
        let assigned_monitors: Vec<AssignedMonitor<MonitorIndex>> = set
            .assignments
            .iter()
            .map(|entry| {
                let monitor = &host.topology.monitors[entry.monitor];
                let phase = entry.anchor_ms.rem_euclid(entry.interval_ms);
                let (anchor_ms, first_slot) = if is_clock_synced {
                    (entry.anchor_ms, entry.first_slot)
                } else {
                    (phase, (clocks.boot_ms - phase).div_euclid(entry.interval_ms) + 1)
                };
                AssignedMonitor {
                    monitor: monitor.id.as_uuid(),
                    revision: entry.revision.unsigned_abs(),
                    anchor_ms,
                    interval_ms: entry.interval_ms,
                    first_slot,
                    target: monitor.monitor.host.as_str().into(),
                    paced_host: monitor.monitor.host.as_str().into(),
                    cost: check_cost(&monitor.spec),
                    check: entry.monitor,
                    first_due_ms: if is_clock_synced { entry.first_due_ms } else { None },
                }
            })
            .collect();

        host.fallback.apply_assignments(host.topology, host.agent, set, host.clocks());
        let issued_at = if is_clock_synced { set.issued_at } else { i64::MIN };
        self.schedule.set_assignments(
            assigned_monitors,
            issued_at,
            clocks.boot_ms + ASSIGNMENTS_LIFETIME_MS,
            clocks,
        );
        self.drain_schedule_effects(host);
    }
}
