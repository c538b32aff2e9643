//! An agent's in-memory state, which is lost in a crash.

use super::{Agent, Boot, Disk, saved_offset};
use crate::world::topology::MonitorIndex;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::batch::Batcher;
use hyperverge_agent_core::clock::ControlClock;
use hyperverge_agent_core::reconnects::ReconnectBackoff;
use hyperverge_agent_core::schedule::{ConcurrencyLimits, Now, ResumeState, Schedule};
use hyperverge_agent_core::session::Session;

/// The production agent's default concurrency limits.
const CONCURRENCY_LIMITS: ConcurrencyLimits =
    ConcurrencyLimits { in_flight: 2_000, per_target: 500 };

/// A running agent process.
#[derive(Debug)]
pub struct Process {
    pub(super) schedule: Schedule<MonitorIndex>,
    pub(super) batcher: Batcher,
    pub(super) clock: ControlClock,
    pub(super) session: Session,
    pub(super) assignments_version: i64,
    pub(super) offset_saved_at_ms: i64,
    /// The previous process's progress, which the schedule resumes from once the clock is
    /// synchronised.
    pub(super) resume_state: ResumeState,
    /// Whether the assignment set on disk, if any, has been applied since startup.
    pub(super) has_loaded_assignments: bool,
    pub reconnect_backoff: ReconnectBackoff,
    /// The ID of the current connection, if any.
    pub connection: Option<u64>,
    /// When the next connection attempt is due, while the agent is waiting for it.
    pub connect_at: Option<i64>,
    /// The scheduled wakeup time. Wakeups for any other time are stale and ignored.
    pub wake_at: Option<i64>,
}

impl Process {
    pub(super) fn new(disk: &Disk, boot: Boot, now: i64) -> Self {
        let clock = ControlClock::resume(saved_offset(disk), &boot.id);
        let resume_state = disk.resume_state();
        let initial_state =
            if clock.is_synced() { resume_state.clone() } else { ResumeState::default() };
        let pending_batches = |lane| disk.spool.unacked_numbers(lane).collect::<Vec<_>>();
        Self {
            schedule: Schedule::new(CONCURRENCY_LIMITS, initial_state),
            batcher: Batcher::new(boot.uptime_ms(now)),
            clock,
            session: Session::new(pending_batches(Lane::Live), pending_batches(Lane::Backlog)),
            assignments_version: disk.assignments.as_ref().map_or(0, |set| set.version),
            offset_saved_at_ms: boot.uptime_ms(now),
            resume_state,
            has_loaded_assignments: false,
            reconnect_backoff: ReconnectBackoff::default(),
            connection: None,
            connect_at: None,
            wake_at: None,
        }
    }

    /// Returns the current boot time and control plane time. Until the clock is synchronised, boot
    /// time is used for both.
    pub(super) fn now(&self, boot: Boot, now: i64) -> Now {
        let boot_ms = boot.uptime_ms(now);
        let control_us = self.clock.to_control_plane_us(boot_ms * 1_000).unwrap_or(boot_ms * 1_000);
        Now { control_ms: control_us.div_euclid(1_000), boot_ms }
    }

    /// Returns the virtual time of the process's next wakeup.
    pub(super) fn next_wake(&self, boot: Boot, now: i64) -> i64 {
        let clocks = self.now(boot, now);
        let check_delay = self
            .schedule
            .next_wakeup()
            .map_or(i64::MAX, |check_delay| check_delay - clocks.control_ms);
        let seal_delay = self.batcher.next_seal_ms().saturating_sub(clocks.boot_ms);
        let session_delay =
            self.session.next_wakeup(clocks.boot_ms).map_or(i64::MAX, |wake| wake - clocks.boot_ms);
        now + check_delay.min(seal_delay).min(session_delay).clamp(1, TICK_MS)
    }
}

/// Maximum time between iterations of the engine loop.
const TICK_MS: i64 = 1_000;

impl Agent {
    /// Returns `true` if the process is running and its host isn't suspended at `now`.
    pub fn is_awake(&self, now: i64) -> bool {
        self.process.is_some() && self.asleep_until.is_none_or(|until| now >= until)
    }
}
