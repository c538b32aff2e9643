//! Incrementally deletes data that is older than the periods in `[retention]`.
//!
//! Transactions are kept small so that ingest can run between them. Any remaining rows are deleted
//! by the next run.

use crate::table::RETENTION;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::retention::{self, RetentionPeriod};

const CHUNK_ROWS: i64 = 2_000;
/// Maximum number of chunks deleted per table in each run, which limits deletion to 100,000 rows
/// per table per minute.
const MAX_CHUNKS_PER_RUN: usize = 50;
const DAY: TimeDelta = TimeDelta::from_days(1);

/// Deletes expired rows, if this process holds the lease.
pub async fn run_once(shared: &Shared, process_id: ProcessId) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let lease = RETENTION.acquire_lease(&mut tx, process_id).await?;
    let now = tx.now().await?;
    tx.commit().await?;
    if lease.is_none() {
        return Ok(());
    }

    for table in retention::RULES {
        let days = match table.period {
            RetentionPeriod::Days(days) => days,
            RetentionPeriod::Results => shared.settings().retention.results_days,
            RetentionPeriod::Uptime => shared.settings().retention.uptime_days,
            RetentionPeriod::History => shared.settings().retention.history_days(),
        };
        let cutoff = now - i64::from(days) * DAY;

        for _ in 0..MAX_CHUNKS_PER_RUN {
            let mut tx = shared.store.begin().await?;
            let deleted_count =
                retention::delete_expired(&mut tx, table, cutoff, CHUNK_ROWS).await?;
            tx.commit().await?;
            let counter = &shared.metrics.retention_rows_deleted_total;
            counter.with_label_values(&[table.name]).inc_by(deleted_count);
            if deleted_count < CHUNK_ROWS.unsigned_abs() {
                break;
            }
        }
    }
    Ok(())
}
