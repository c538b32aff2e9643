//! Computes outdated records again (`hyperverge_control_core::record`).
//!
//! A round claims some marks, reads and computes without a lock (`compute.rs`), and writes all
//! results in one short transaction (`apply.rs`). Records of an older version wait until nothing
//! else is due.

mod apply;
mod compute;
mod repair;

use super::reconcile;
use crate::clock;
use crate::evaluation::EvaluationSummary;
use crate::limits::{RECORD_MARKS, RECORD_ROUND, UPGRADE_ROUND};
use crate::shared::Shared;
use crate::store::leases;
use crate::store::{StoreError, record};
use crate::telemetry;
use compute::Step;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

const PERIOD: Duration = Duration::from_secs(1);
const LEASE: &str = "record";
const LEASE_MS: i64 = 15_000;

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let (holder, more) = (shared.run, Notify::new());
    reconcile("record", &shared, &more, PERIOD, stop, || async {
        if round(&shared, holder).await? {
            more.notify_one();
        }
        Ok::<_, StoreError>(())
    })
    .await;
}

/// Runs one round, if this process holds the lease. Returns whether it had work.
pub async fn round(shared: &Shared, holder: Uuid) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let is_upgrade = !record::any_due(&mut tx, false, now).await?;
    if is_upgrade && !record::any_due(&mut tx, true, now).await? {
        return Ok(false);
    }
    drop(tx);

    let mut tx = shared.store.begin().await?;
    let lease = leases::acquire(&mut tx, Uuid::nil(), LEASE, holder, LEASE_MS).await?;
    let Some(lease) = lease else { return Ok(false) };
    let claimed = record::claim(&mut tx, is_upgrade, RECORD_MARKS, now).await?;
    tx.commit().await?;

    let (began, mut steps) = (clock::monotonic(), Vec::new());
    for claimed in claimed {
        let step = match compute::step(shared, &claimed).await {
            Err(error @ StoreError::Column { .. }) => {
                // One monitor with unreadable data must not stop the others.
                let error = telemetry::chain(&error);
                tracing::error!(monitor = %claimed.monitor_id, error, "history cannot be computed");
                Step::Waits
            }
            step => step?,
        };
        steps.push((claimed, step));
        if began.elapsed() >= if is_upgrade { UPGRADE_ROUND } else { RECORD_ROUND } {
            break;
        }
    }

    let mut tx = shared.store.begin().await?;
    if !leases::guard(&mut tx, &lease).await? {
        return Ok(false);
    }
    steps.sort_by_key(|(claimed, _)| (claimed.organisation_id, claimed.monitor_id));
    let mut summary = EvaluationSummary::default();
    let wait = shared.settings().correlator.group_wait_ms();
    for steps in steps.chunk_by(|a, b| a.0.organisation_id == b.0.organisation_id) {
        summary.add(apply::apply(&mut tx, steps, wait).await?);
    }
    tx.commit().await?;
    summary.count(&shared.metrics);
    if summary.intents > 0 {
        shared.wake.correlator.notify_one();
    }
    Ok(true)
}
