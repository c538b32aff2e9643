//! Reads many rows into structs, in the way that is cheapest on each database.
//!
//! SQLite's driver passes each row between threads, so aggregating the rows into one JSON value
//! takes a third of the time. PostgreSQL is slow at building JSON, and returns plain rows instead.

use crate::limits::BULK_READ_BATCH_SIZE;
use crate::value::RowKind;
use crate::{Row, StoreError, Tx, Value};
use hyperverge_control_core::ids::MonitorId;
use serde::de::DeserializeOwned;
use sqlx::error::BoxDynError;
use sqlx::postgres::{PgRow, PgValueRef};
use sqlx::{Column, Decode, Postgres, Row as _, TypeInfo, ValueRef};

/// Builds a query for [`fetch_bulk`].
///
/// For example: `bulk_select_sql!(tx, "c.slot, c.reason", bytes ["c.details"],
/// uuids ["c.burst_id"], "FROM …")`. The first columns must be integers or text. Byte and UUID
/// columns come last and are read as hex strings. To filter by a list of IDs, end with
/// `"FROM … id ", in_list "$2"`. The row order is unspecified.
macro_rules! bulk_select_sql {
    ($tx:expr, $columns:literal, bytes $bytes:tt, uuids $uuids:tt, $before:expr, in_list $list:literal) => {
        match $tx.dialect() {
            $crate::Dialect::Sqlite => $crate::bulk_select_sql!($tx, $columns, bytes $bytes, uuids $uuids,
                concat!($before, "IN (SELECT unhex(value) FROM json_each(", $list, "))")),
            $crate::Dialect::Postgres => $crate::bulk_select_sql!($tx, $columns, bytes $bytes, uuids $uuids,
                concat!($before, "= ANY(", $list, ")")),
        }
    };
    ($tx:expr, $columns:literal, bytes [$($bytes:literal),*], uuids [$($uuid:literal),*], $rest:expr) => {
        match $tx.dialect() {
            $crate::Dialect::Sqlite => concat!(
                "SELECT json_group_array(json_array(", $columns, $(", hex(", $bytes, ")",)*
                $(", hex(", $uuid, ")",)* ")) ", $rest
            ),
            $crate::Dialect::Postgres => {
                concat!("SELECT ", $columns, $(", ", $bytes,)* $(", ", $uuid,)* " ", $rest)
            }
        }
    };
}
pub(crate) use bulk_select_sql;

/// Runs a query built by [`bulk_select_sql!`]. The fields of `T` must be in the columns' order.
pub(crate) async fn fetch_bulk<T: DeserializeOwned + Send>(
    tx: &mut Tx,
    sql: &'static str,
    params: Vec<Value>,
) -> Result<Vec<T>, StoreError> {
    let mut rows = Vec::new();
    let read_row = |row: &Row| {
        append_rows(row, &mut rows).map_err(|source| StoreError::Column { column: "*", source })
    };
    tx.fetch_as(sql, params, read_row).await?;
    Ok(rows)
}

/// Like [`fetch_bulk`], but for any number of monitors. Each batch of distinct IDs is bound as the
/// parameter after `params`.
pub(crate) async fn fetch_bulk_by_monitor<T: DeserializeOwned + Send>(
    tx: &mut Tx,
    sql: &'static str,
    params: Vec<Value>,
    mut monitor_ids: Vec<MonitorId>,
) -> Result<Vec<T>, StoreError> {
    monitor_ids.sort_unstable();
    monitor_ids.dedup();

    let mut rows = Vec::new();
    for batch in monitor_ids.chunks(BULK_READ_BATCH_SIZE) {
        let mut values = params.clone();
        values.push(Value::from(batch.to_vec()));
        rows.extend(fetch_bulk::<T>(tx, sql, values).await?);
    }
    Ok(rows)
}

/// Decodes a byte column. SQLite returns an empty string for `NULL`, so the column must never store
/// empty values.
pub(crate) fn decode_hex_column(
    column: &'static str,
    digits: Option<String>,
) -> Result<Option<Vec<u8>>, StoreError> {
    let bytes = digits.filter(|digits| !digits.is_empty()).map(hex::decode).transpose();
    bytes.map_err(|error| StoreError::Column { column, source: Box::new(error) })
}

fn append_rows<T: DeserializeOwned>(row: &Row, rows: &mut Vec<T>) -> Result<(), BoxDynError> {
    match &row.0 {
        RowKind::Sqlite(row) => *rows = serde_json::from_str(row.try_get(0)?)?,
        RowKind::Postgres(row) => rows.push(serde_json::from_value(decode_row(row)?)?),
    }
    Ok(())
}

/// Converts a row to the array that SQLite would return.
fn decode_row(row: &PgRow) -> Result<serde_json::Value, BoxDynError> {
    let mut fields = Vec::with_capacity(row.len());
    for column in row.columns() {
        let value = row.try_get_raw(column.ordinal())?;
        fields.push(match column.type_info().name() {
            _ if value.is_null() => serde_json::Value::Null,
            "INT8" | "INT4" | "INT2" => decode_integer(value)?.into(),
            "TEXT" => value.as_str()?.into(),
            "UUID" | "BYTEA" => encode_hex(value.as_bytes()?)?.into(),
            other => return Err(format!("{} has unsupported type {other}", column.name()).into()),
        });
    }
    Ok(serde_json::Value::Array(fields))
}

fn decode_integer(value: PgValueRef<'_>) -> Result<i64, BoxDynError> {
    Decode::<Postgres>::decode(value)
}

/// Faster than `hex::encode`, which appends one character at a time.
fn encode_hex(bytes: &[u8]) -> Result<String, BoxDynError> {
    let mut digits = vec![0; 2 * bytes.len()];
    hex::encode_to_slice(bytes, &mut digits)?;
    Ok(String::from_utf8(digits)?)
}
