//! Learns the response time baseline of each series and records slowdowns, using
//! `hyperverge_control_core::latency`.

mod incidents;

use crate::limits::{
    BASELINE_BATCH_SIZE, INITIAL_BASELINE_CHECKS, MAX_BASELINE_CHECKS, MIN_COMPACTION_AGE,
};
use crate::table::LATENCY;
use hyperverge_control_base::clock;
use hyperverge_control_core::latency::{Detector, Slowdown};
use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp, TimestampMicros};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::history::MIN_UNIX_TIME;
use hyperverge_control_store::latency::baselines::{self, DueSeries};
use hyperverge_control_store::latency::slowdowns;
use hyperverge_control_store::leases::{self, Lease};
use hyperverge_control_store::results::{self, Direction, NewResult};
use std::collections::BTreeSet;
use std::time::Duration;

/// Time after which a run stops learning and updates incidents, even if more series are due.
const TIME_BUDGET: Duration = Duration::from_millis(500);

/// Updates baselines and incidents if this process holds the lease. Returns `true` if more work
/// remains.
pub async fn run_once(shared: &Shared) -> Result<bool, StoreError> {
    let is_learning = shared.settings().latency.learn;
    let started_at = clock::monotonic();
    loop {
        let mut tx = shared.store.begin_unsynced().await?;
        let lease = LATENCY.acquire_lease(&mut tx, shared.instance_id).await?;
        let Some(lease) = lease else { return Ok(false) };
        let now = tx.now().await?;
        let due_series_ids =
            baselines::take_due(&mut tx, is_learning, now, BASELINE_BATCH_SIZE).await?;
        tx.commit().await?;

        let has_more = due_series_ids.len() as i64 >= BASELINE_BATCH_SIZE;
        if !due_series_ids.is_empty() {
            update_baselines(shared, &lease, due_series_ids, is_learning, now).await?;
        }
        if !has_more || started_at.elapsed() >= TIME_BUDGET {
            incidents::update(shared, &lease).await?;
            return Ok(has_more);
        }
    }
}

/// Updates the response time baselines of the given series. All reads happen before the write
/// transaction, to keep locks short.
async fn update_baselines(
    shared: &Shared,
    lease: &Lease,
    series_ids: BTreeSet<i64>,
    is_learning: bool,
    now: Timestamp,
) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let mut updates = Vec::new();
    let due_series = baselines::load(&mut tx, series_ids).await?;

    let new_series = due_series.iter().filter(|entry| entry.baseline.read_until_us.is_none());
    let new_series: Vec<_> =
        new_series.map(|entry| (&entry.series, MIN_UNIX_TIME..=TimestampMicros::MAX)).collect();
    let initial_checks =
        results::load_ranges(&mut tx, &new_series, Direction::NewestFirst, INITIAL_BASELINE_CHECKS)
            .await?;
    let mut initial_checks = initial_checks.into_iter();

    let compacted_until = (now - TimeDelta::from_std(MIN_COMPACTION_AGE)).to_micros();
    let resume_point = |entry: &DueSeries| {
        Some((entry.series.id, entry.baseline.read_until_us? + Micros::MICROSECOND))
    };
    let uncompacted_series = due_series
        .iter()
        .filter_map(resume_point)
        .filter(|(_, resume_at)| *resume_at > compacted_until);
    let mut recent_checks =
        results::load_timings_since(&mut tx, uncompacted_series.collect()).await?;

    let max_due_at = results::max_due_time(&mut tx).await?;
    for mut series in due_series {
        let mut checks: Vec<NewResult> =
            match (recent_checks.remove(&series.series.id), resume_point(&series)) {
                (Some(checks), _) => checks,
                (None, Some((_, resume_at))) => {
                    let range = resume_at..=TimestampMicros::MAX;
                    let direction = Direction::OldestFirst;
                    let checks = results::load_range(
                        &mut tx,
                        &series.series,
                        range,
                        direction,
                        MAX_BASELINE_CHECKS,
                    )
                    .await?;
                    checks.into_iter().map(|check| check.row).collect()
                }
                (None, None) => initial_checks
                    .next()
                    .into_iter()
                    .flatten()
                    .rev()
                    .map(|check| check.row)
                    .collect(),
            };
        checks.retain(|check| check.due <= max_due_at);
        updates.push((update_series(&mut series, &checks, is_learning, now), series));
    }
    drop(tx);

    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, lease).await? {
        return Ok(());
    }
    let baselines: Vec<_> = updates
        .iter()
        .map(|((_, next_due_at), entry)| (entry.series.id, &entry.baseline, *next_due_at))
        .collect();
    baselines::save(&mut tx, &baselines).await?;
    for ((changed_slowdowns, _), DueSeries { series, .. }) in updates {
        for slowdown in &changed_slowdowns {
            slowdowns::upsert(&mut tx, &series, slowdown, now).await?;
        }
    }
    tx.commit().await
}

/// Feeds `checks` into the series' baseline. Returns the slowdowns to store and when the series is
/// next due.
fn update_series(
    due_series: &mut DueSeries,
    checks: &[NewResult],
    is_learning: bool,
    now: Timestamp,
) -> (Vec<Slowdown>, Timestamp) {
    let baseline = &mut due_series.baseline;
    let rule = &due_series.detector_config;
    let previous_target_slowdown =
        due_series.target_revision.and_then(|revision| baseline.retarget(revision, rule));
    let mut changed_slowdowns = Vec::from_iter(previous_target_slowdown);
    let active_rule = (is_learning && due_series.target_revision.is_some()).then_some(rule);
    changed_slowdowns
        .extend(checks.iter().filter_map(|check| baseline.observe(check, active_rule)));

    let has_more = checks.len() >= MAX_BASELINE_CHECKS;
    changed_slowdowns.extend(match active_rule {
        None => baseline.detector.interrupt(rule),
        Some(_) if has_more => None,
        Some(_) => baseline.detector.expire(now, rule),
    });
    changed_slowdowns.extend(baseline.detector.slowdown(rule));

    if !is_learning {
        baseline.detector = Detector::default();
        baseline.read_until_us = None;
        return (changed_slowdowns, baselines::DUE_WHEN_LEARNING_ENABLED);
    }
    (
        changed_slowdowns,
        if has_more { now } else { baseline.next_update_at(due_series.series.id, rule, now) },
    )
}
