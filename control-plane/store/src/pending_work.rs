//! Tells whether a SQLite database contains work for the background tasks that sleep in idle mode.

use crate::{StoreError, Tx, params};
use hyperverge_control_core::liveness;
use hyperverge_control_core::overload::DELAYED_RESULT_THRESHOLD;
use hyperverge_control_core::time::TimeDelta;

/// The state of the database, as far as idle mode is concerned.
#[derive(Debug, Clone, Copy)]
pub struct PendingWork {
    pub exists: bool,
    /// Changes whenever another process commits.
    pub foreign_version: i64,
}

/// Looks for work that is in progress, or due within `horizon`. `tx` must be a write transaction,
/// because SQLite counts the commits of all connections except the one that asks.
///
/// The query errs on the side of finding work, and leaves it to each task to decide what is due.
/// Extend it when you add a table with deadlines.
pub async fn load(tx: &mut Tx, horizon: TimeDelta) -> Result<PendingWork, StoreError> {
    const SQL: &str = "SELECT data_version,
            EXISTS (SELECT 1 FROM region_states)
            OR EXISTS (SELECT 1 FROM agents WHERE state = 'enrolled' AND last_heartbeat_at IS NOT NULL
                AND (lost_at IS NOT NULL OR discredited_at IS NOT NULL OR settled_at > $1
                    OR COALESCE(complete_through, 0) NOT BETWEEN $3 AND $2
                    OR last_heartbeat_at NOT BETWEEN $4 AND $2))
            OR EXISTS (SELECT 1 FROM page_intents WHERE settled_at IS NULL AND due_at <= $2)
            OR EXISTS (SELECT 1 FROM alert_marks WHERE due_at <= $2)
            OR EXISTS (SELECT 1 FROM deliveries WHERE state = 'pending' AND next_at <= $2)
            OR EXISTS (SELECT 1 FROM status_letters)
            OR EXISTS (SELECT 1 FROM heartbeats WHERE look_at <= $2)
            OR EXISTS (SELECT 1 FROM comparisons WHERE look_at <= $2)
            OR EXISTS (SELECT 1 FROM outdated_records)
            OR EXISTS (SELECT 1 FROM unplanned_monitors)
            OR EXISTS (SELECT 1 FROM unusual_series)
            OR EXISTS (SELECT 1 FROM bursts WHERE settled_at IS NULL)
            OR EXISTS (SELECT 1 FROM trials WHERE expires_at > $1)
            OR EXISTS (SELECT 1 FROM monitor_states WHERE is_watched OR hold_until IS NOT NULL
                OR (verdict = 'up' AND scope IS NOT NULL)) AS has_work
        FROM pragma_data_version";

    let now = tx.now().await?;
    let soon = now + horizon;
    let heartbeat_timeout = liveness::Settings::default().heartbeat_timeout();
    let values = params![now, soon, soon - DELAYED_RESULT_THRESHOLD, soon - heartbeat_timeout];
    let row = tx.fetch_optional(SQL, values).await?;
    let row = row.ok_or(StoreError::Database(sqlx::Error::RowNotFound))?;
    Ok(PendingWork {
        exists: row.get::<i64>("has_work")? != 0,
        foreign_version: row.get("data_version")?,
    })
}
