//! Drives an agent process in response to timers, check results and messages.

use super::process::Process;
use super::spool::SealContext;
use super::{Action, Agent, AgentSet, Boot, Check, Disk, DownlinkMessage, UplinkMessage};
use crate::world::topology::{MonitorIndex, Topology};
use crate::world::truth::CheckResponse;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::limits::CLOCK_JUMP_THRESHOLD_MS;
use hyperverge_agent_core::missed::MissedRange;
use hyperverge_agent_core::schedule::{AssignedMonitor, Effect, Ticket};
use hyperverge_agent_core::session::Effect as Asked;
use result_row::to_result_row;
use std::sync::Arc;

mod result_row;

/// How often the clock offset is saved to disk.
const PERSIST_INTERVAL_MS: i64 = 30_000;
/// How long an assignment set stays valid.
const SET_LIFETIME_MS: i64 = 24 * 3_600_000;

/// The host state that a process can access while handling an event, and the actions it emits.
struct HostContext<'a> {
    disk: &'a mut Disk,
    boot: Boot,
    topology: &'a Topology,
    now: i64,
    actions: Vec<Action>,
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
            let length = prost::Message::encoded_len(&row);
            process.batcher.handle_row(row, length, check.undated, clocks.boot_ms);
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
            boot: self.boot,
            topology,
            now,
            actions: Vec::new(),
        };
        if !process.started {
            process.started = true;
            if let Some(set) = host.disk.set.clone() {
                process.apply_set(&set, &mut host);
            }
        }

        handler(process, &mut host);
        let wake = process.next_wake(host.boot, now);
        (host.actions, Some(wake))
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

        self.seal_if_due(host);
        if clocks.boot_ms - self.persisted_ms >= PERSIST_INTERVAL_MS {
            self.persist_clock_offset(host);
        }

        self.session.handle_timeout(clocks.boot_ms);
        self.drain_session_effects(host);
    }

    fn drain_schedule_effects(&mut self, host: &mut HostContext<'_>) {
        let boot_ms = host.boot.uptime_ms(host.now);
        let dated = self.clock.is_synced();
        while let Some(effect) = self.schedule.poll_effect() {
            match effect {
                Effect::Start(due) => {
                    let started = self.clock.control_us(boot_ms * 1_000).unwrap_or(boot_ms * 1_000);
                    let check = Check {
                        monitor: due.check,
                        revision: due.revision,
                        slot: due.slot,
                        confirmation: due.confirmation,
                        due_ms: due.due_ms,
                        started_us: started,
                        undated: !dated,
                    };
                    host.actions.push(Action::Probe { ticket: due.ticket, check });
                }
                // Only report missed checks once the clock is synchronised, because the control
                // plane can't interpret times relative to the agent's boot.
                Effect::Missed(missed) if dated => self.batcher.handle_missed(missed, boot_ms),
                Effect::Missed(_) => {}
            }
        }
    }

    fn seal_if_due(&mut self, host: &mut HostContext<'_>) {
        let clocks = self.now(host.boot, host.now);
        if clocks.boot_ms < self.batcher.next_seal_ms() {
            return;
        }

        let dated = self.clock.is_synced();
        let complete_through = self.schedule.complete_through(clocks.control_ms).filter(|_| dated);
        let context = SealContext {
            boot_id: host.boot.id,
            set_version: self.set_version,
            now_ms: dated.then_some(clocks.control_ms),
            established: self.session.is_established(),
        };

        let mut requeued: Vec<MissedRange> = Vec::new();
        let mut dropped_batch = false;
        for mut draft in self.batcher.take(complete_through, clocks.boot_ms) {
            // As in the real spool, don't claim that results are complete once a batch has been
            // dropped.
            if dropped_batch {
                draft.complete_through_ms = None;
            }
            let (sealed, gaps) = host.disk.seal(draft, &context);
            requeued.extend(gaps);
            match sealed {
                Some((lane, number)) => self.session.handle_sealed(lane, number),
                None => dropped_batch = true,
            }
        }
        requeued.into_iter().for_each(|missed| self.batcher.handle_missed(missed, clocks.boot_ms));
    }

    fn persist_clock_offset(&mut self, host: &mut HostContext<'_>) {
        let boot_ms = host.boot.uptime_ms(host.now);
        self.persisted_ms = boot_ms;
        host.disk.offset = self.clock.to_saved(host.boot.id, boot_ms * 1_000);
    }

    /// Performs the effects requested by the session.
    fn drain_session_effects(&mut self, host: &mut HostContext<'_>) {
        let boot_ms = host.boot.uptime_ms(host.now);
        while let Some(effect) = self.session.poll_effect(boot_ms, true) {
            match effect {
                Asked::SendHello { boot_ms } => {
                    let set_version = self.set_version;
                    host.actions.push(Action::Send(UplinkMessage::Hello { boot_ms, set_version }));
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
                Asked::Reconcile { live, backlog } => {
                    let reconciled = host.disk.reconcile(Lane::Live, live)
                        && host.disk.reconcile(Lane::Backlog, backlog);
                    if reconciled {
                        self.session.handle_reconciled(boot_ms);
                    }
                }
                Asked::Established { .. } => self.reconnects.handle_established(boot_ms),
                Asked::Acknowledged { lane, number, .. } => {
                    self.reconnects.handle_acknowledged();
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
        self.reconnects.handle_disconnected(boot_ms);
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
            DownlinkMessage::Rejected(refusal) => self.session.handle_rejection(refusal, boot_ms),
            DownlinkMessage::AssignmentSet(set) => {
                if set.version > self.set_version {
                    host.disk.set = Some(set.clone());
                    self.set_version = set.version;
                    self.apply_set(set, host);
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
                self.schedule.reset(self.resume.clone());
                if let Some(set) = host.disk.set.clone() {
                    self.apply_set(&set, host);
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
    fn apply_set(&mut self, set: &Arc<AgentSet>, host: &mut HostContext<'_>) {
        let dated = self.clock.is_synced();
        let clocks = self.now(host.boot, host.now);
        let assigned: Vec<AssignedMonitor<MonitorIndex>> = set
            .assignments
            .iter()
            .map(|entry| {
                let monitor = &host.topology.monitors[entry.monitor];
                let phase = entry.anchor_ms.rem_euclid(entry.interval_ms);
                let (anchor_ms, first_slot) = if dated {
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
                    check: entry.monitor,
                    first_due_ms: if dated { entry.first_due_ms } else { None },
                }
            })
            .collect();

        let issued = if dated { set.issued_at } else { i64::MIN };
        self.schedule.set_assignments(assigned, issued, clocks.boot_ms + SET_LIFETIME_MS, clocks);
        self.drain_schedule_effects(host);
    }
}
