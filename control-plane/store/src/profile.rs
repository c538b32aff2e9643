//! Logs timings for each transaction when the log filter includes `transactions=trace`.

use hyperverge_control_base::clock;
use hyperverge_logging::tracing::{Level, enabled, trace};
use serde::Serialize;
use std::panic::Location;
use std::time::Instant;

/// Timings for one transaction, which are logged on drop.
#[derive(Debug)]
pub(super) struct Profile {
    caller: &'static Location<'static>,
    writes: bool,
    asked: Instant,
    began: Option<Instant>,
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
    pub(super) fn start(caller: &'static Location<'static>, writes: bool) -> Option<Box<Self>> {
        let asked = enabled!(target: "transactions", Level::TRACE).then(clock::monotonic)?;
        Some(Box::new(Self { caller, writes, asked, began: None, statements: Vec::new() }))
    }

    /// Records that the transaction has acquired its connection and, on SQLite, the write lock.
    pub(super) fn handle_begun(&mut self) {
        self.began = Some(clock::monotonic());
    }

    pub(super) fn add(&mut self, sql: &'static str, rows: u64, began: Instant) {
        self.statements.push(Statement { sql, rows, seconds: began.elapsed().as_secs_f64() });
    }
}

impl Drop for Profile {
    fn drop(&mut self) {
        let caller = self.caller.to_string();
        let began = self.began.unwrap_or_else(clock::monotonic);
        let (waited, seconds) = ((began - self.asked).as_secs_f64(), began.elapsed().as_secs_f64());
        let statements = serde_json::to_string(&self.statements).unwrap_or_default();
        let writes = self.writes;
        trace!(target: "transactions", caller, writes, waited, seconds, statements, "transaction");
    }
}
