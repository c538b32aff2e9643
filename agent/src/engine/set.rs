//! Applies a new assignment set, preparing only the monitors that changed.
//!
//! Compiling patterns, expressions and TLS configurations for thousands of monitors is slow, so it
//! runs in the background while the main loop continues with the current set. The new set is then
//! applied atomically.

use super::Engine;
use crate::assignments::store::Life;
use crate::assignments::{HeldAssignment, HeldSet};
use crate::clock;
use crate::runner::{Check, Prober};
use hyperverge_agent_core::schedule::AssignedMonitor;
use hyperverge_protocol::trace_context::TraceSeed;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::{error, info, warn};
use uuid::Uuid;

/// Prepared checks and their target hosts, keyed by monitor ID and revision.
pub(super) type Checks<P> = BTreeMap<(Uuid, u64), Prepared<P>>;
type Prepared<P> = (Arc<Check<<P as Prober>::Prepared>>, Arc<str>);

/// The scheduling data of an assignment set. Monitor specs are dropped after preparation.
#[derive(Debug, Clone)]
pub(super) struct InForce {
    pub(super) version: u64,
    issued_ms: i64,
    lifetime_ms: u64,
    places: Vec<Place>,
}

/// The slot timing of one monitor.
#[derive(Debug, Clone)]
struct Place {
    monitor: Uuid,
    revision: u64,
    anchor_ms: i64,
    interval_ms: i64,
    first_slot: i64,
    first_due_ms: Option<i64>,
}

impl Place {
    fn of(held: &HeldAssignment) -> Self {
        Self {
            monitor: held.monitor,
            revision: held.revision,
            anchor_ms: held.anchor_ms,
            interval_ms: held.interval_ms,
            first_slot: held.first_slot,
            first_due_ms: held.first_due_ms,
        }
    }
}

/// An assignment set that is ready to apply.
pub(super) struct Ready<P: Prober> {
    in_force: InForce,
    life: Life,
    checks: Checks<P>,
}

/// A background task that prepares an assignment set. Cancelled on drop.
pub(super) struct Preparing<P: Prober> {
    task: JoinHandle<Option<Ready<P>>>,
    _given_up: DropGuard,
}

impl<P: Prober> Preparing<P> {
    /// Starts preparing the monitors in `set` that aren't already in `checks`.
    fn begin(prober: Arc<P>, checks: Arc<Checks<P>>, set: Arc<HeldSet>, life: Life) -> Self {
        let given_up = CancellationToken::new();
        let asked = given_up.clone();
        let task = spawn_blocking(move || {
            let checks = prepare_all(&*prober, &checks, &set, &asked)?;
            let places = set.assignments.iter().map(Place::of).collect();
            let HeldSet { version, issued_ms, lifetime_ms, .. } = *set;
            let in_force = InForce { version, issued_ms, lifetime_ms, places };
            Some(Ready { in_force, life, checks })
        });
        Self { task, _given_up: given_up.drop_guard() }
    }
}

/// Waits for preparation to finish, returning `None` if it failed. Never resolves if no set is
/// being prepared.
pub(super) async fn prepared<P: Prober>(
    preparing: &mut Option<Preparing<P>>,
) -> Option<Box<Ready<P>>> {
    let Some(preparing) = preparing else { return std::future::pending().await };
    match (&mut preparing.task).await {
        Ok(ready) => ready.map(Box::new),
        Err(error) => {
            error!(%error, "cannot prepare an assignment set, so it is not applied");
            None
        }
    }
}

/// Prepares the checks for `set`, reusing those in `existing`. Returns `None` if cancelled.
fn prepare_all<P: Prober>(
    prober: &P,
    held: &Checks<P>,
    set: &HeldSet,
    given_up: &CancellationToken,
) -> Option<Checks<P>> {
    let region: Arc<str> = set.region.as_str().into();
    let mut checks = Checks::<P>::new();
    for assignment in &set.assignments {
        if given_up.is_cancelled() {
            return None;
        }
        let key = (assignment.monitor, assignment.revision);
        let check = match held.get(&key) {
            Some(check) => check.clone(),
            None => prepare(prober, assignment, &region),
        };
        checks.insert(key, check);
    }
    Some(checks)
}

pub(super) fn prepare<P: Prober>(
    prober: &P,
    held: &HeldAssignment,
    region: &Arc<str>,
) -> Prepared<P> {
    match held.spec() {
        Ok(spec) => {
            let check = Check::Ready {
                name: spec.name.clone(),
                region: region.clone(),
                timeout: spec.max_check_duration(),
                trace_seed: held
                    .traceparent
                    .then(|| TraceSeed::new(held.monitor, held.revision, region.as_bytes())),
                prepared: prober.prepare(&spec),
            };
            (Arc::new(check), spec.connection_host().into())
        }
        Err(rule) => {
            warn!(monitor = %held.monitor, revision = held.revision, rule, "specification is not readable");
            let nobody = held.monitor.to_string().into();
            (Arc::new(Check::Unsupported(rule)), nobody)
        }
    }
}

impl<P: Prober> Engine<P> {
    /// Starts preparing `set`. If another set is being prepared, queues `set` instead, replacing
    /// any set that is already queued.
    pub(super) fn take_set(&mut self, set: Arc<HeldSet>, life: Life) {
        self.around.status.link().region.clone_from(&set.region);
        if self.preparing.is_some() {
            self.next_set = Some((set, life));
            return;
        }
        let (prober, checks) = (self.prober.clone(), self.checks.clone());
        self.preparing = Some(Preparing::begin(prober, checks, set, life));
    }

    /// Applies a prepared set, then starts preparing the queued set, if any.
    pub(super) fn set_prepared(&mut self, ready: Option<Box<Ready<P>>>) {
        self.preparing = None;
        if let Some(ready) = ready {
            let Ready { in_force, life, checks } = *ready;
            let gone = std::mem::replace(&mut self.checks, Arc::new(checks));
            self.set = Some((in_force, life));
            self.apply_set();
            // Dropping thousands of checks is slow, so do it off the main loop.
            spawn_blocking(move || drop(gone));
        }

        if let Some((set, life)) = self.next_set.take() {
            self.take_set(set, life);
        }
        let waiting = std::mem::take(&mut self.bursts_waiting);
        waiting.into_iter().for_each(|burst| self.take_burst(burst));
    }

    /// Discards the active assignment set and any pending sets.
    pub(super) fn drop_sets(&mut self) {
        self.set = None;
        self.preparing = None;
        self.next_set = None;
        self.bursts_waiting.clear();
        self.schedule.set_assignments(Vec::new(), i64::MIN, i64::MIN, self.now());
        self.checks = Arc::default();
        self.around.status.set_version.store(0, Relaxed);
        self.around.status.monitors.store(0, Relaxed);
        self.around.metrics.assignments.set(0);
    }

    /// Passes the active set to the schedule, using control plane time if the clock is
    /// synchronised.
    pub(super) fn apply_set(&mut self) {
        let Some((set, life)) = &self.set else { return };
        let dated = self.clock.is_synced();
        let check = |place: &Place| self.checks.get(&(place.monitor, place.revision)).cloned();
        let assigned: Vec<_> = set
            .places
            .iter()
            .filter_map(|place| {
                let (check, target) = check(place)?;
                Some(placed(place, check, target, dated))
            })
            .collect();

        let (version, now) = (set.version, self.now());
        let expires_boot_ms =
            life.at(self.around.boot_id, clock::boot_ms()).expires_boot_ms(set.lifetime_ms);
        info!(version, assignments = assigned.len(), "assignment set in force");
        // Before clock synchronisation, end removed assignments immediately, because no successor
        // continues their boot-relative slots.
        let issued_ms = if dated { set.issued_ms } else { i64::MIN };
        self.schedule.set_assignments(assigned, issued_ms, expires_boot_ms, now);
        self.drain_effects(now);

        self.around.status.set_version.store(version, Relaxed);
        self.around.status.set_expires_boot_ms.store(expires_boot_ms, Relaxed);
        self.around.metrics.assignment_set_version.set(version as i64);
        let monitors = self.schedule.assignment_count();
        self.around.metrics.assignments.set(monitors as i64);
        self.around.status.monitors.store(monitors as u64, Relaxed);
    }
}

/// Builds an assignment for the schedule.
///
/// If the clock is not synchronised, slots are counted from boot with the same phase, and this
/// agent runs all of them.
fn placed<C>(place: &Place, check: C, target: Arc<str>, dated: bool) -> AssignedMonitor<C> {
    let phase = place.anchor_ms.rem_euclid(place.interval_ms);
    let (anchor_ms, first_slot) = if dated {
        (place.anchor_ms, place.first_slot)
    } else {
        let elapsed = clock::boot_ms() - phase;
        (phase, elapsed.div_euclid(place.interval_ms) + 1)
    };
    AssignedMonitor {
        monitor: place.monitor,
        revision: place.revision,
        anchor_ms,
        interval_ms: place.interval_ms,
        first_slot,
        first_due_ms: place.first_due_ms.filter(|_| dated),
        target,
        check,
    }
}
