//! Bulk inserts results into SQLite using multi-row statements.
//!
//! Only a few fixed batch sizes are used, so that the prepared statements stay cached.
//!
//! Parameters are unnamed, even though values shared by all rows must then be repeated. The driver
//! looks up each parameter's name, which is a linear search for named parameters and would dominate
//! the cost of an insert with thousands of them.

use super::Transaction;
use crate::StoreError;
use crate::results::NewCheck;
use hyperverge_control_core::ids::ConfirmationId;
use hyperverge_control_core::time::{Micros, TimeDelta};
use sqlx::sqlite::SqliteArguments;
use sqlx::{Arguments, AssertSqlSafe};
use std::sync::LazyLock;

/// Rows per statement, in descending order. Each row binds 26 parameters, and SQLite allows 32,766.
const SIZES: [usize; 4] = [128, 32, 8, 1];
const ROW_PARAMS: usize = 26;

static STATEMENTS: LazyLock<[String; 4]> = LazyLock::new(|| SIZES.map(statement));

fn statement(rows: usize) -> String {
    let row = format!("({})", ["?"; ROW_PARAMS].join(","));
    format!(
        "INSERT INTO checks (series, due_us, revision, burst_index, slot, agent, outcome, late_us,
            total_us, resolve_us, connect_us, tls_us, processing_us, transfer_us, address, status,
            body_bytes, details, arrival_ms, behind_ms, burst_id, reason, message, sample,
            redirects, certificate_expires_s)
        VALUES {} ON CONFLICT DO NOTHING",
        vec![row; rows].join(",")
    )
}

impl Transaction {
    /// See [`crate::results::insert`].
    pub(crate) async fn insert_checks(&mut self, rows: &[NewCheck<'_>]) -> Result<u64, StoreError> {
        let mut stored = 0;
        let mut rest = rows;
        for (size, sql) in SIZES.iter().zip(STATEMENTS.iter()) {
            let whole = rest.len() - rest.len() % size;
            let (now, later) = rest.split_at(whole);
            for chunk in now.chunks(*size) {
                let arguments = bind(chunk)
                    .map_err(|error| StoreError::Database(sqlx::Error::Encode(error)))?;
                let query = sqlx::query_with(AssertSqlSafe(sql.as_str()), arguments);
                stored += self.run(query).await?;
            }
            rest = later;
        }
        Ok(stored)
    }
}

fn bind(checks: &[NewCheck<'_>]) -> Result<SqliteArguments, sqlx::error::BoxDynError> {
    let mut a = SqliteArguments::default();
    for check in checks {
        let row = check.row;
        a.add(check.series)?;
        a.add(row.due.as_micros())?;
        a.add(row.revision)?;
        a.add(check.burst_index)?;
        a.add(row.slot)?;
        a.add(check.agent)?;
        a.add(row.outcome)?;
        a.add((row.started - row.due).as_micros())?;
        a.add((row.ended - row.started).as_micros())?;
        a.add(row.resolve.map(Micros::as_micros))?;
        a.add(row.connect.map(Micros::as_micros))?;
        a.add(row.tls.map(Micros::as_micros))?;
        a.add(row.processing.map(Micros::as_micros))?;
        a.add(row.transfer.map(Micros::as_micros))?;
        a.add(row.address.clone())?;
        a.add(row.status)?;
        a.add(row.body_bytes)?;
        a.add(row.details.clone())?;
        a.add(check.arrival_ms.as_millis())?;
        a.add(check.behind_ms.map(TimeDelta::as_millis))?;
        a.add(check.burst_id.map(ConfirmationId::as_uuid))?;
        a.add(row.reason.clone())?;
        a.add(row.message.clone())?;
        a.add(row.sample.clone())?;
        a.add((row.redirects > 0).then_some(row.redirects))?;
        a.add(row.certificate_expires_s)?;
    }
    Ok(a)
}
