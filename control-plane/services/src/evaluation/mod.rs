//! Updates verdicts and incidents within a transaction (steps 5 and 6 in `ARCHITECTURE.md`).
//!
//! This module loads monitors, evaluates them with `hyperverge_control_core::evaluation`, and
//! writes the changes.
//!
//! | Caller | Trigger |
//! |---|---|
//! | Ingest | New results arrived |
//! | Liveness, planner | Results or agents are missing |
//! | Correlator | An agent lost or regained trust |
//! | API | A monitor was stopped ([`reset_monitor()`]) |
//! | API | A user resolved a flapping incident ([`resolve_flapping()`]) |
//!
//! The verdict, incident, timeline and pending notification are committed atomically.

mod apply;
mod channels;
pub mod confirm;
mod end;
mod end_wait;
mod jobs;
mod large;
mod load;
mod summary;

use futures_util::future::BoxFuture;
use hyperverge_control_core::evaluation as core;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::states::{self, MonitorState};
use hyperverge_control_store::{StoreError, Tx};

pub use apply::apply;
pub use channels::{evaluate_channel, resolve_deleted_channel};
pub use end::{reset_monitor, reset_monitors};
pub use end_wait::resolve_flapping;
pub use jobs::{LockedJob, evaluate_jobs, lock_job, record_ping};
pub use load::{LoadedMonitor, load};
pub use summary::EvaluationSummary;

/// Locks and evaluates the given monitors.
pub async fn evaluate(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    group_wait: TimeDelta,
    now: Timestamp,
) -> Result<EvaluationSummary, StoreError> {
    let locked_states = states::lock(tx, organisation_id, monitor_ids).await?;
    evaluate_locked(tx, organisation_id, locked_states, group_wait, now).await
}

/// Evaluates monitors that have already been locked with [`states::lock`].
pub fn evaluate_locked(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    locked_states: Vec<MonitorState>,
    group_wait: TimeDelta,
    now: Timestamp,
) -> BoxFuture<'_, Result<EvaluationSummary, StoreError>> {
    Box::pin(async move {
        let mut monitors = load(tx, organisation_id, locked_states).await?;
        for monitor in &mut monitors {
            monitor.changes = core::evaluate(&mut monitor.snapshot, &[], group_wait, now);
        }
        apply(tx, organisation_id, &mut monitors, group_wait, now).await
    })
}

/// Like [`evaluate`], but also asks agents to recheck the monitors that are due for it, and returns
/// the number of rechecks requested.
///
/// Monitors locked by another transaction are skipped and remain due.
pub fn evaluate_and_recheck(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    group_wait: TimeDelta,
    now: Timestamp,
) -> BoxFuture<'_, Result<(EvaluationSummary, u64), StoreError>> {
    Box::pin(async move {
        let locked_states = states::lock_available(tx, organisation_id, monitor_ids).await?;
        let mut monitors = load(tx, organisation_id, locked_states).await?;
        let outage_size = large::load_outage_size(tx, organisation_id, &monitors, now).await?;
        for monitor in &mut monitors {
            monitor.changes =
                outage_size.evaluate_and_recheck(&mut monitor.snapshot, group_wait, now);
        }
        let summary = apply(tx, organisation_id, &mut monitors, group_wait, now).await?;
        Ok((
            summary,
            confirm::request_checks(tx, organisation_id, &monitors, now).await?.requested_count,
        ))
    })
}
