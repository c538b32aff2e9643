//! Applies a new assignment set, preparing only the monitors that changed.
//!
//! Compiling patterns, expressions and TLS configurations for thousands of monitors is slow, so it
//! runs in the background while the main loop continues with the current set. The new set is then
//! applied atomically.

use super::Engine;
use crate::assignments::store::AssignmentsAge;
use crate::assignments::{VerifiedAssignment, VerifiedAssignmentSet};
use crate::clock;
use crate::runner::{Check, Prober};
use hyperverge_agent_core::schedule::AssignedMonitor;
use hyperverge_protocol::pacing::check_cost;
use hyperverge_protocol::trace_context::TraceSeed;
use hyperverge_protocol::wire::ResultRow;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::{error, info, warn};
use uuid::Uuid;

/// Prepared checks, keyed by monitor ID and revision.
pub(super) type PreparedChecks<P> = BTreeMap<(Uuid, u64), Arc<PreparedCheck<P>>>;

/// A check that is ready to run, with the properties that the schedule needs.
pub(super) struct PreparedCheck<P: Prober> {
    pub(super) check: Arc<Check<P::Prepared>>,
    connection_host: Arc<str>,
    /// Differs from `connection_host` if the check uses a proxy.
    target_host: Arc<str>,
    cost: i64,
    spec_hash: u64,
}

/// The scheduling data of an assignment set. Monitor specs are dropped after preparation.
#[derive(Debug, Clone)]
pub(super) struct ActiveAssignments {
    pub(super) version: u64,
    issued_ms: i64,
    lifetime_ms: u64,
    timings: Vec<SlotTiming>,
}

/// When one monitor's checks are scheduled.
#[derive(Debug, Clone)]
struct SlotTiming {
    monitor: Uuid,
    revision: u64,
    anchor_ms: i64,
    interval_ms: i64,
    first_slot: i64,
    first_due_ms: Option<i64>,
}

impl SlotTiming {
    fn from_assignment(assignment: &VerifiedAssignment) -> Self {
        Self {
            monitor: assignment.monitor,
            revision: assignment.revision,
            anchor_ms: assignment.anchor_ms,
            interval_ms: assignment.interval_ms,
            first_slot: assignment.first_slot,
            first_due_ms: assignment.first_due_ms,
        }
    }
}

/// An assignment set that is ready to apply.
pub(super) struct PreparedAssignments<P: Prober> {
    active_assignments: ActiveAssignments,
    age: AssignmentsAge,
    checks: PreparedChecks<P>,
}

/// A background task that prepares an assignment set. Cancelled on drop.
pub(super) struct PrepareTask<P: Prober> {
    task: JoinHandle<Option<PreparedAssignments<P>>>,
    _cancel_on_drop: DropGuard,
}

impl<P: Prober> PrepareTask<P> {
    /// Starts preparing the monitors in `set` that aren't already in `checks`.
    fn spawn(
        prober: Arc<P>,
        checks: Arc<PreparedChecks<P>>,
        set: Arc<VerifiedAssignmentSet>,
        age: AssignmentsAge,
    ) -> Self {
        let cancel = CancellationToken::new();
        let task_cancel = cancel.clone();
        let task = spawn_blocking(move || {
            let checks = prepare_all(&*prober, &checks, &set, &task_cancel)?;
            let timings = set.assignments.iter().map(SlotTiming::from_assignment).collect();
            let VerifiedAssignmentSet { version, issued_ms, lifetime_ms, .. } = *set;
            let active_assignments = ActiveAssignments { version, issued_ms, lifetime_ms, timings };
            Some(PreparedAssignments { active_assignments, age, checks })
        });
        Self { task, _cancel_on_drop: cancel.drop_guard() }
    }
}

/// Waits for new assignments to be prepared, returning `None` if that failed. Never resolves if no
/// assignments are being prepared.
pub(super) async fn wait_for_prepared<P: Prober>(
    prepare_task: &mut Option<PrepareTask<P>>,
) -> Option<Box<PreparedAssignments<P>>> {
    let Some(prepare_task) = prepare_task else { return std::future::pending().await };
    match (&mut prepare_task.task).await {
        Ok(ready) => ready.map(Box::new),
        Err(error) => {
            error!(%error, "cannot apply the new monitor assignments");
            None
        }
    }
}

/// Prepares the checks for `set`, reusing those in `existing`. Returns `None` if cancelled.
pub(super) fn prepare_all<P: Prober>(
    prober: &P,
    existing: &PreparedChecks<P>,
    set: &VerifiedAssignmentSet,
    cancel: &CancellationToken,
) -> Option<PreparedChecks<P>> {
    let region: Arc<str> = set.region.as_str().into();
    let mut checks = PreparedChecks::<P>::new();
    for assignment in &set.assignments {
        if cancel.is_cancelled() {
            return None;
        }
        let key = (assignment.monitor, assignment.revision);
        // A database that was rolled back can reuse a revision for a different spec.
        let check = match existing.get(&key).filter(|old| old.spec_hash == hash_spec(assignment)) {
            Some(check) => check.clone(),
            None => Arc::new(prepare(prober, assignment, &region)),
        };
        checks.insert(key, check);
    }
    Some(checks)
}

fn hash_spec(assignment: &VerifiedAssignment) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(&assignment.spec_json)
}

pub(super) fn prepare<P: Prober>(
    prober: &P,
    assignment: &VerifiedAssignment,
    region: &Arc<str>,
) -> PreparedCheck<P> {
    match assignment.parse_spec() {
        Ok(spec) => {
            let check = Check::Ready {
                name: spec.name.clone(),
                region: region.clone(),
                timeout: spec.max_check_duration(),
                trace_seed: assignment.traceparent.then(|| {
                    TraceSeed::new(assignment.monitor, assignment.revision, region.as_bytes())
                }),
                prepared: prober.prepare(&spec),
            };
            PreparedCheck {
                check: Arc::new(check),
                connection_host: spec.connection_host().into(),
                target_host: spec.target_host().into(),
                cost: check_cost(&spec),
                spec_hash: hash_spec(assignment),
            }
        }
        Err(rule) => {
            warn!(monitor = %assignment.monitor, revision = assignment.revision, rule, "cannot parse the monitor configuration");
            let placeholder_host: Arc<str> = assignment.monitor.to_string().into();
            PreparedCheck {
                check: Arc::new(Check::Unsupported(rule)),
                connection_host: placeholder_host.clone(),
                target_host: placeholder_host,
                cost: 1,
                spec_hash: hash_spec(assignment),
            }
        }
    }
}

impl<P: Prober> Engine<P> {
    /// Starts preparing new assignments. If earlier assignments are still being prepared, queues
    /// the new ones instead, replacing any that are already queued.
    pub(super) fn handle_assignment_set(
        &mut self,
        set: Arc<VerifiedAssignmentSet>,
        age: AssignmentsAge,
    ) {
        self.context.status.link().region.clone_from(&set.region);
        if self.prepare_task.is_some() {
            self.queued_assignments = Some((set, age));
            return;
        }
        let prober = self.prober.clone();
        let checks = self.checks.clone();
        self.prepare_task = Some(PrepareTask::spawn(prober, checks, set, age));
    }

    /// Applies the prepared assignments, then starts preparing the queued assignments, if any.
    pub(super) fn handle_assignments_prepared(
        &mut self,
        prepared_assignments: Option<Box<PreparedAssignments<P>>>,
    ) {
        self.prepare_task = None;
        if let Some(ready) = prepared_assignments {
            let PreparedAssignments { active_assignments, age, checks } = *ready;
            let old_checks = std::mem::replace(&mut self.checks, Arc::new(checks));
            self.active_assignments = Some((active_assignments, age));
            self.apply_assignments();
            // Dropping thousands of checks is slow, so do it off the main loop.
            spawn_blocking(move || drop(old_checks));
        }

        if let Some((set, age)) = self.queued_assignments.take() {
            self.handle_assignment_set(set, age);
        }
        let deferred_requests = std::mem::take(&mut self.deferred_confirmations);
        deferred_requests.into_iter().for_each(|round| self.handle_confirmation(round));
    }

    /// Returns the name of the row's monitor, if that revision is still assigned.
    pub(super) fn monitor_name(&self, row: &ResultRow) -> Option<&str> {
        let prepared = self.checks.get(&(Uuid::from_slice(&row.monitor_id).ok()?, row.revision))?;
        match &*prepared.check {
            Check::Ready { name, .. } => Some(name),
            Check::Unsupported(_) => None,
        }
    }

    /// Discards the active assignments and any that are waiting to be applied.
    pub(super) fn clear_assignments(&mut self) {
        self.active_assignments = None;
        self.prepare_task = None;
        self.queued_assignments = None;
        self.deferred_confirmations.clear();
        self.schedule.set_assignments(Vec::new(), i64::MIN, i64::MIN, self.now());
        self.checks = Arc::default();
        self.context.status.assignments_version.store(0, Relaxed);
        self.context.status.monitor_count.store(0, Relaxed);
        self.context.metrics.assignments.set(0);
    }

    /// Passes the active assignments to the schedule, using control plane time if the clock is
    /// synchronised.
    pub(super) fn apply_assignments(&mut self) {
        let Some((set, age)) = &self.active_assignments else { return };
        let is_synced = self.clock.is_synced();
        let find_check = |timing: &SlotTiming| self.checks.get(&(timing.monitor, timing.revision));
        let assignments: Vec<_> = set
            .timings
            .iter()
            .filter_map(|timing| {
                Some(to_schedule_assignment(timing, find_check(timing)?, is_synced))
            })
            .collect();

        let version = set.version;
        let now = self.now();
        let expires_boot_ms = age
            .advanced_to(self.context.boot_id, clock::boot_ms())
            .expires_boot_ms(set.lifetime_ms);
        info!(version, assignments = assignments.len(), "applied monitor assignments");
        // Until the clock is synchronised, stop unassigned monitors immediately, because no other
        // agent can continue a schedule that is based on this host's boot time.
        let issued_ms = if is_synced { set.issued_ms } else { i64::MIN };
        self.schedule.set_assignments(assignments, issued_ms, expires_boot_ms, now);
        self.drain_effects(now);

        self.context.fallback.lock().handle_assignments(expires_boot_ms);
        self.context.status.assignments_version.store(version, Relaxed);
        self.context.status.assignments_expiry_boot_ms.store(expires_boot_ms, Relaxed);
        self.context.metrics.assignment_set_version.set(version as i64);
        let monitors = self.schedule.assignment_count();
        self.context.metrics.assignments.set(monitors as i64);
        self.context.status.monitor_count.store(monitors as u64, Relaxed);
    }
}

/// Builds an assignment for the schedule.
///
/// If the clock is not synchronised, checks are numbered from boot time, at the same offset within
/// their interval, and this agent runs all of them.
fn to_schedule_assignment<P: Prober>(
    timing: &SlotTiming,
    prepared: &PreparedCheck<P>,
    is_synced: bool,
) -> AssignedMonitor<Arc<Check<P::Prepared>>> {
    let phase = timing.anchor_ms.rem_euclid(timing.interval_ms);
    let (anchor_ms, first_slot) = if is_synced {
        (timing.anchor_ms, timing.first_slot)
    } else {
        let elapsed = clock::boot_ms() - phase;
        (phase, elapsed.div_euclid(timing.interval_ms) + 1)
    };
    AssignedMonitor {
        monitor: timing.monitor,
        revision: timing.revision,
        anchor_ms,
        interval_ms: timing.interval_ms,
        first_slot,
        first_due_ms: timing.first_due_ms.filter(|_| is_synced),
        target: prepared.connection_host.clone(),
        paced_host: prepared.target_host.clone(),
        cost: prepared.cost,
        check: prepared.check.clone(),
    }
}
