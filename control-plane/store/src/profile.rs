//! Logs timings for each transaction when the log filter includes `transactions=trace`.

use hyperverge_control_base::clock;
use serde::Serialize;
use std::panic::Location;
use std::time::Instant;
use tracing::{Level, enabled, trace};

/// Timings for one transaction, which are logged on drop.
#[derive(Debug)]
pub(super) struct Profile {
    caller: &'static Location<'static>,
    is_write: bool,
    requested_at: Instant,
    started_at: Option<Instant>,
    statements: Vec<Statement>,
}

#[derive(Debug, Serialize)]
struct Statement {
    /// The SQL text. Bound parameters are never logged.
    sql: &'static str,
    /// Number of rows read or modified.
    rows: u64,
    seconds: f64,
}

impl Profile {
    /// Starts profiling a transaction requested by `caller`. Returns `None` if transaction tracing
    /// is disabled.
    pub(super) fn start(caller: &'static Location<'static>, is_write: bool) -> Option<Box<Self>> {
        let requested_at = enabled!(target: "transactions", Level::TRACE).then(clock::monotonic)?;
        Some(Box::new(Self {
            caller,
            is_write,
            requested_at,
            started_at: None,
            statements: Vec::new(),
        }))
    }

    /// Records that the transaction has acquired its connection and, on SQLite, the write lock.
    pub(super) fn mark_started(&mut self) {
        self.started_at = Some(clock::monotonic());
    }

    pub(super) fn record_statement(&mut self, sql: &'static str, rows: u64, started_at: Instant) {
        self.statements.push(Statement { sql, rows, seconds: started_at.elapsed().as_secs_f64() });
    }
}

impl Drop for Profile {
    fn drop(&mut self) {
        let caller = self.caller.to_string();
        let started_at = self.started_at.unwrap_or_else(clock::monotonic);
        let waited = (started_at - self.requested_at).as_secs_f64();
        let seconds = started_at.elapsed().as_secs_f64();
        let statements = serde_json::to_string(&self.statements).unwrap_or_default();
        let writes = self.is_write;
        trace!(target: "transactions", caller, writes, waited, seconds, statements, "transaction");
    }
}
