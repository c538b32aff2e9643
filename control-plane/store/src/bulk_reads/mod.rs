//! Reads many rows into structs, in the way that is cheapest on each database.
//!
//! SQLite's driver passes each row between threads, so aggregating the rows into one JSON value
//! takes a third of the time. PostgreSQL is slow at building JSON, and returns plain rows instead.

mod nullable;
mod postgres_row;

use crate::limits::BULK_READ_BATCH_SIZE;
use crate::value::RowKind;
use crate::{Row, StoreError, Tx, Value};
use hyperverge_control_core::ids::MonitorId;
use serde::de::DeserializeOwned;
use sqlx::Row as _;
use sqlx::error::BoxDynError;

pub(crate) use nullable::{deserialize_nullable_bytes, deserialize_nullable_id};

/// Builds a query for [`fetch_bulk`].
///
/// For example: `bulk_select_sql!(tx, "c.slot, c.reason", bytes ["c.details"],
/// uuids ["c.burst_id"], "FROM …")`. The first columns must be integers or text. Byte and UUID
/// columns come last (see also [`nullable`]). To filter by a list of IDs, end with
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

fn append_rows<T: DeserializeOwned>(row: &Row, rows: &mut Vec<T>) -> Result<(), BoxDynError> {
    match &row.0 {
        RowKind::Sqlite(row) => *rows = serde_json::from_str(row.try_get(0)?)?,
        RowKind::Postgres(row) => rows.push(postgres_row::deserialize(row)?),
    }
    Ok(())
}
