//! Learns the usual durations of each series, and stores slowdowns
//! (`hyperverge_control_core::latency`).

mod incidents;

use super::reconcile;
use crate::limits::{COMPACTED_AFTER, FIRST_LEARNED_CHECKS, LEARNED_CHECKS, LEARNED_SERIES};
use crate::shared::Shared;
use crate::store::history::DATED_FROM_US;
use crate::store::latency::bands::{self, DueSeries};
use crate::store::latency::slowdowns;
use crate::store::leases::{self, Lease};
use crate::store::results::{self, Direction, NewResult};
use crate::store::{StoreError, Tx};
use hyperverge_control_core::latency::{Detector, Slowdown};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

const PERIOD: Duration = Duration::from_secs(4);
const LEASE: &str = "latency";
const LEASE_MS: i64 = 30_000;
/// After this many steps, a round updates the incidents even if more series wait.
const STEPS: usize = 20;

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let more = Notify::new();
    reconcile("latency", &shared, &more, PERIOD, stop, || async {
        if round(&shared).await? {
            more.notify_one();
        }
        Ok::<_, StoreError>(())
    })
    .await;
}

/// Runs one round, if this process holds the lease. Returns whether there is more to do at once.
pub async fn round(shared: &Shared) -> Result<bool, StoreError> {
    let is_learning = shared.settings().latency.learn;
    let mut steps = 0;
    loop {
        let mut tx = shared.store.begin().await?;
        let lease =
            leases::acquire(&mut tx, uuid::Uuid::nil(), LEASE, shared.run, LEASE_MS).await?;
        let Some(lease) = lease else { return Ok(false) };
        let now = lease.held_until - LEASE_MS;
        let due = bands::take_due(&mut tx, is_learning, now, LEARNED_SERIES).await?;
        tx.commit().await?;
        let has_more = due.len() as i64 >= LEARNED_SERIES;
        if !due.is_empty() {
            learn(shared, &lease, due, is_learning, now).await?;
        }
        steps += 1;
        if !has_more || steps == STEPS {
            incidents::update(shared, &lease).await?;
            return Ok(has_more);
        }
    }
}

/// Reads first, so that it locks the database only briefly.
async fn learn(
    shared: &Shared,
    lease: &Lease,
    due: BTreeSet<i64>,
    is_learning: bool,
    now: i64,
) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let mut visits = Vec::new();
    for mut series in bands::load(&mut tx, due).await? {
        let checks = new_checks(&mut tx, &series, now).await?;
        visits.push((visit(&mut series, &checks, is_learning, now), series));
    }
    drop(tx);
    let mut tx = shared.store.begin().await?;
    if !leases::guard(&mut tx, lease).await? {
        return Ok(());
    }
    for ((changed, visit_at), DueSeries { series, baseline, .. }) in visits {
        bands::save(&mut tx, series.id, &baseline, visit_at).await?;
        for slowdown in &changed {
            slowdowns::put(&mut tx, &series, slowdown, now).await?;
        }
    }
    tx.commit().await
}

/// Returns the slowdowns to store, and the time of the next visit.
fn visit(
    due: &mut DueSeries,
    checks: &[NewResult],
    is_learning: bool,
    now: i64,
) -> (Vec<Slowdown>, i64) {
    let (baseline, rule) = (&mut due.baseline, &due.rule);
    let retargeted = due.target_revision.and_then(|revision| baseline.retarget(revision, rule));
    let mut changed = Vec::from_iter(retargeted);
    let applied = (is_learning && due.target_revision.is_some()).then_some(rule);
    changed.extend(checks.iter().filter_map(|check| baseline.observe(check, applied)));
    let has_more = checks.len() >= LEARNED_CHECKS;
    changed.extend(match applied {
        None => baseline.detector.interrupt(rule),
        Some(_) if has_more => None,
        Some(_) => baseline.detector.expire(now, rule),
    });
    changed.extend(baseline.detector.slowdown(rule));
    if !is_learning {
        (baseline.detector, baseline.read_until_us) = (Detector::default(), None);
        return (changed, bands::WHEN_LEARNING);
    }
    (changed, if has_more { now } else { baseline.next_visit(due.series.id, rule, now) })
}

async fn new_checks(tx: &mut Tx, due: &DueSeries, now: i64) -> Result<Vec<NewResult>, StoreError> {
    let rows_from_us = now * 1_000 - COMPACTED_AFTER.as_micros() as i64;
    let (from_us, direction, most) = match due.baseline.read_until_us {
        Some(read) if read >= rows_from_us => {
            return results::timings(tx, due.series.id, &(read + 1..=i64::MAX)).await;
        }
        Some(read) => (read + 1, Direction::OldestFirst, LEARNED_CHECKS),
        None => (DATED_FROM_US, Direction::NewestFirst, FIRST_LEARNED_CHECKS),
    };
    let mut checks = results::span(tx, &due.series, from_us..=i64::MAX, direction, most).await?;
    checks.sort_by_key(|check| check.key());
    Ok(checks.into_iter().map(|check| check.row).collect())
}
