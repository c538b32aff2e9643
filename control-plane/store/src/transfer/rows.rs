//! Encodes rows from either database in PostgreSQL's binary `COPY` format, and computes checksums
//! over them.

use super::TableSchema;
use sha2::{Digest, Sha256};
use sqlx::postgres::PgRow;
use sqlx::sqlite::SqliteRow;
use sqlx::{Row, ValueRef};

pub(super) const HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
pub(super) const TRAILER: &[u8] = b"\xff\xff";

/// A supported column type, parsed from its PostgreSQL name.
#[derive(Debug, Clone, Copy, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub(super) enum ColumnType {
    Bigint,
    #[strum(serialize = "double precision")]
    Double,
    Boolean,
    Text,
    #[strum(serialize = "bytea", serialize = "uuid")]
    Bytes,
}

/// A checksum of a table's contents. It is independent of row order, which differs between the two
/// databases.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Checksum {
    pub rows: u64,
    sum: u128,
}

impl Checksum {
    pub(super) fn add(&mut self, row: &[u8]) {
        let hash = Sha256::digest(row);
        self.sum = self.sum.wrapping_add(u128::from_be_bytes(std::array::from_fn(|at| hash[at])));
        self.rows += 1;
    }
}

pub(super) fn of_sqlite(table: &TableSchema, row: &SqliteRow) -> sqlx::Result<Vec<u8>> {
    let mut out = (row.len() as u16).to_be_bytes().to_vec();
    for (at, (_, kind, _)) in table.columns.iter().enumerate() {
        let mut put = |bytes: &[u8]| field(&mut out, Some(bytes));
        match kind {
            _ if row.try_get_raw(at)?.is_null() => field(&mut out, None),
            ColumnType::Bigint => put(&row.try_get::<i64, _>(at)?.to_be_bytes()),
            ColumnType::Double => put(&row.try_get::<f64, _>(at)?.to_be_bytes()),
            ColumnType::Boolean => put(&[row.try_get::<bool, _>(at)?.into()]),
            // Replace NUL characters, which PostgreSQL cannot store.
            ColumnType::Text => {
                put(row.try_get::<&str, _>(at)?.replace('\0', "\u{fffd}").as_bytes())
            }
            ColumnType::Bytes => put(row.try_get::<&[u8], _>(at)?),
        }
    }
    Ok(out)
}

pub(super) fn of_postgres(row: &PgRow) -> sqlx::Result<Vec<u8>> {
    let mut out = (row.len() as u16).to_be_bytes().to_vec();
    for at in 0..row.len() {
        field(&mut out, row.try_get_raw(at)?.as_bytes().ok());
    }
    Ok(out)
}

fn field(out: &mut Vec<u8>, value: Option<&[u8]>) {
    // The length fits in an `i32`, because both databases limit values to 1 GiB.
    out.extend(value.map_or(-1, |bytes| bytes.len() as i32).to_be_bytes());
    out.extend_from_slice(value.unwrap_or_default());
}
