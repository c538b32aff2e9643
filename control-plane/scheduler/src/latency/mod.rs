//! Learns the response time baseline of each series and records slowdowns, using
//! `hyperverge_control_core::latency`.

mod incidents;

use crate::limits::{MIN_COMPACTION_AGE, FIRST_LEARNED_CHECKS, LEARNED_CHECKS, LEARNED_SERIES};
use crate::table::LATENCY;
use hyperverge_control_base::clock;
use hyperverge_control_core::latency::{Detector, Slowdown};
use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp, TimestampMicros};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::history::MIN_UNIX_TIME;
use hyperverge_control_store::latency::bands::{self, DueSeries};
use hyperverge_control_store::latency::slowdowns;
use hyperverge_control_store::leases::{self, Lease};
use hyperverge_control_store::results::{self, Direction, NewResult};
use std::collections::BTreeSet;
use std::time::Duration;

/// Time after which a run stops learning and updates incidents, even if more series are due.
const ROUND: Duration = Duration::from_millis(500);

/// Updates baselines and incidents if this process holds the lease. Returns `true` if more work
/// remains.
pub async fn round(shared: &Shared) -> Result<bool, StoreError> {
    let is_learning = shared.settings().latency.learn;
    let began = clock::monotonic();
    loop {
        let mut tx = shared.store.begin().await?;
        let lease = LATENCY.lease(&mut tx, shared.instance_id).await?;
        let Some(lease) = lease else { return Ok(false) };
        let now = lease.held_until - LATENCY.lease_ms;
        let due = bands::take_due(&mut tx, is_learning, now, LEARNED_SERIES).await?;
        tx.commit().await?;

        let has_more = due.len() as i64 >= LEARNED_SERIES;
        if !due.is_empty() {
            learn(shared, &lease, due, is_learning, now).await?;
        }
        if !has_more || began.elapsed() >= ROUND {
            incidents::update(shared, &lease).await?;
            return Ok(has_more);
        }
    }
}

/// Updates the baselines of the `due` series. All reads happen before the write transaction, to
/// keep locks short.
async fn learn(
    shared: &Shared,
    lease: &Lease,
    due: BTreeSet<i64>,
    is_learning: bool,
    now: Timestamp,
) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let mut visits = Vec::new();
    let due = bands::load(&mut tx, due).await?;

    let new = due.iter().filter(|it| it.baseline.read_until_us.is_none());
    let new: Vec<_> = new.map(|it| (&it.series, MIN_UNIX_TIME..=TimestampMicros::MAX)).collect();
    let first = results::load_ranges(&mut tx, &new, Direction::NewestFirst, FIRST_LEARNED_CHECKS).await?;
    let mut first = first.into_iter();

    let packed_until_us = ( now - TimeDelta::from_std( MIN_COMPACTION_AGE)).to_micros();
    let unread = |it: &DueSeries| Some((it.series.id, it.baseline.read_until_us? + Micros::MICROSECOND));
    let recent = due.iter().filter_map(unread).filter(|(_, from_us)| *from_us > packed_until_us);
    let mut recent = results::load_timings_since(&mut tx, recent.collect()).await?;

    for mut series in due {
        let checks: Vec<NewResult> = match (recent.remove(&series.series.id), unread(&series)) {
            (Some(checks), _) => checks,
            (None, Some((_, from_us))) => {
                let (range, oldest) = (from_us..=TimestampMicros::MAX, Direction::OldestFirst);
                let checks =
                    results::load_range(&mut tx, &series.series, range, oldest, LEARNED_CHECKS).await?;
                checks.into_iter().map(|check| check.row).collect()
            }
            (None, None) => {
                first.next().into_iter().flatten().rev().map(|check| check.row).collect()
            }
        };
        visits.push((visit(&mut series, &checks, is_learning, now), series));
    }
    drop(tx);

    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, lease).await? {
        return Ok(());
    }
    let learned: Vec<_> =
        visits.iter().map(|((_, at), due)| (due.series.id, &due.baseline, *at)).collect();
    bands::save(&mut tx, &learned).await?;
    for ((changed, _), DueSeries { series, .. }) in visits {
        for slowdown in &changed {
            slowdowns::upsert(&mut tx, &series, slowdown, now).await?;
        }
    }
    tx.commit().await
}

/// Feeds `checks` into the series' baseline. Returns the slowdowns to store and when the series is
/// next due.
fn visit(
    due: &mut DueSeries,
    checks: &[NewResult],
    is_learning: bool,
    now: Timestamp,
) -> (Vec<Slowdown>, Timestamp) {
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
        baseline.detector = Detector::default(); baseline.read_until_us = None;
        return (changed, bands::DUE_WHEN_LEARNING_ENABLED);
    }
    (changed, if has_more { now } else { baseline.next_update_at(due.series.id, rule, now) })
}
