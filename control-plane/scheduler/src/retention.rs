//! Deletes what is older than the times in `[retention]`, a little at a time.
//!
//! Small transactions leave room for results between them. What is left waits for the next round.

use crate::table::RETENTION;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::retention::{self, RetentionPeriod};

const CHUNK_ROWS: i64 = 2_000;
/// Chunks of each table in one round. So at most 100,000 rows of a table are deleted in a minute.
const CHUNKS: usize = 50;
const DAY_MS: TimeDelta = TimeDelta::from_days(1);

/// Runs one round, if this process holds the lease.
pub async fn round(shared: &Shared, holder: ProcessId) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let lease = RETENTION.lease(&mut tx, holder).await?;
    let now = tx.now().await?;
    tx.commit().await?;
    if lease.is_none() {
        return Ok(());
    }
    for table in retention::TABLES {
        let days = match table.kept {
            RetentionPeriod::Days(days) => days,
            RetentionPeriod::AsResults => shared.settings().retention.results_days,
            RetentionPeriod::AsUptime => shared.settings().retention.uptime_days,
            RetentionPeriod::AsHistory => shared.settings().retention.history_days(),
        };
        let before = now - i64::from(days) * DAY_MS;
        for _ in 0..CHUNKS {
            let mut tx = shared.store.begin().await?;
            let deleted = retention::forget(&mut tx, table, before, CHUNK_ROWS).await?;
            tx.commit().await?;
            let counter = &shared.metrics.retention_rows_deleted_total;
            counter.with_label_values(&[table.name]).inc_by(deleted);
            if deleted < CHUNK_ROWS.unsigned_abs() {
                break;
            }
        }
    }
    Ok(())
}
