//! Incrementally deletes data that is older than the periods in `[retention]`.
//!
//! Transactions are kept small so that ingest can run between them. Any remaining rows are deleted
//! by the next run.

use crate::table::RETENTION;
use crate::task::{Backlog, TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_base::clock;
use hyperverge_control_core::hosting::advance_retention_clock;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::retention::{self, RetentionPeriod};
use hyperverge_control_store::{StoreError, clock_repair};
use std::time::Instant;

const CHUNK_ROWS: i64 = 2_000;
/// Maximum number of chunks deleted per table in each run, which limits deletion to 100,000 rows
/// per table per minute.
const MAX_CHUNKS_PER_RUN: usize = 50;
const DAY: TimeDelta = TimeDelta::from_days(1);

/// The retention task, which measures the time between its runs.
#[derive(Debug, Default)]
pub(crate) struct RetentionWorker {
    last_run_at: Option<Instant>,
}

#[async_trait]
impl Worker for RetentionWorker {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        let now = clock::monotonic();
        let elapsed = TimeDelta::from_std(now - self.last_run_at.replace(now).unwrap_or(now));
        run_once(&context.shared, context.shared.instance_id, elapsed).await?;
        Ok(Backlog::Empty)
    }
}

/// Advances the retention clock and deletes expired rows, if this process holds the lease. `elapsed`
/// is the monotonic time since the previous run.
pub async fn run_once(
    shared: &Shared,
    process_id: ProcessId,
    elapsed: TimeDelta,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    if RETENTION.acquire_lease(&mut tx, process_id).await?.is_none() {
        return Ok(());
    }
    let wall_time = tx.now().await?;
    clock_repair::run(&mut tx, wall_time).await?;
    if let Some(stored) = retention::read_clock(&mut tx).await? {
        let time = advance_retention_clock(stored, wall_time, elapsed);
        retention::write_clock(&mut tx, time).await?;
    }
    let now = retention::now(&mut tx).await?;
    tx.commit().await?;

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
