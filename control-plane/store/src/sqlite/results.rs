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
const BATCH_SIZES: [usize; 4] = [128, 32, 8, 1];
const PARAMS_PER_ROW: usize = 26;

static STATEMENTS: LazyLock<[String; 4]> = LazyLock::new(|| BATCH_SIZES.map(build_insert_sql));

fn build_insert_sql(row_count: usize) -> String {
    let row = format!("({})", ["?"; PARAMS_PER_ROW].join(","));
    format!(
        "INSERT INTO checks (series, due_us, revision, burst_index, slot, agent, outcome, late_us,
            total_us, resolve_us, connect_us, tls_us, processing_us, transfer_us, address, status,
            body_bytes, details, arrival_ms, behind_ms, burst_id, reason, message, sample,
            redirects, certificate_expires_s)
        VALUES {} ON CONFLICT DO NOTHING",
        vec![row; row_count].join(",")
    )
}

impl Transaction {
    /// See [`crate::results::insert`].
    pub(crate) async fn insert_checks(&mut self, rows: &[NewCheck<'_>]) -> Result<u64, StoreError> {
        let mut inserted_count = 0;
        let mut rest = rows;
        for (size, sql) in BATCH_SIZES.iter().zip(STATEMENTS.iter()) {
            let batched_len = rest.len() - rest.len() % size;
            let (batched_rows, remainder) = rest.split_at(batched_len);
            for chunk in batched_rows.chunks(*size) {
                let arguments = bind(chunk)
                    .map_err(|error| StoreError::Database(sqlx::Error::Encode(error)))?;
                let query = sqlx::query_with(AssertSqlSafe(sql.as_str()), arguments);
                inserted_count += self.run(query).await?;
            }
            rest = remainder;
        }
        Ok(inserted_count)
    }
}

fn bind(checks: &[NewCheck<'_>]) -> Result<SqliteArguments, sqlx::error::BoxDynError> {
    let mut args = SqliteArguments::default();
    for check in checks {
        let row = check.row;
        args.add(check.series)?;
        args.add(row.due.as_micros())?;
        args.add(row.revision)?;
        args.add(check.confirmation_index)?;
        args.add(row.slot)?;
        args.add(check.agent)?;
        args.add(row.outcome)?;
        args.add((row.started - row.due).as_micros())?;
        args.add((row.ended - row.started).as_micros())?;
        args.add(row.resolve.map(Micros::as_micros))?;
        args.add(row.connect.map(Micros::as_micros))?;
        args.add(row.tls.map(Micros::as_micros))?;
        args.add(row.processing.map(Micros::as_micros))?;
        args.add(row.transfer.map(Micros::as_micros))?;
        args.add(row.address.clone())?;
        args.add(row.status)?;
        args.add(row.body_bytes)?;
        args.add(row.details.clone())?;
        args.add(check.arrival_delay.as_millis())?;
        args.add(check.reporting_lag.map(TimeDelta::as_millis))?;
        args.add(check.confirmation_id.map(ConfirmationId::as_uuid))?;
        args.add(row.reason.clone())?;
        args.add(row.message.clone())?;
        args.add(row.sample.clone())?;
        args.add((row.redirects > 0).then_some(row.redirects))?;
        args.add(row.certificate_expires_s)?;
    }
    Ok(args)
}
