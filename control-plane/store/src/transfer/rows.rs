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
    pub row_count: u64,
    hash_sum: u128,
}

impl Checksum {
    pub(super) fn add(&mut self, row: &[u8]) {
        let hash = Sha256::digest(row);
        self.hash_sum = self
            .hash_sum
            .wrapping_add(u128::from_be_bytes(std::array::from_fn(|index| hash[index])));
        self.row_count += 1;
    }
}

pub(super) fn encode_sqlite_row(table: &TableSchema, row: &SqliteRow) -> sqlx::Result<Vec<u8>> {
    let mut out = (row.len() as u16).to_be_bytes().to_vec();
    for (index, (_, kind, _)) in table.columns.iter().enumerate() {
        let mut write = |bytes: &[u8]| write_field(&mut out, Some(bytes));
        match kind {
            _ if row.try_get_raw(index)?.is_null() => write_field(&mut out, None),
            ColumnType::Bigint => write(&row.try_get::<i64, _>(index)?.to_be_bytes()),
            ColumnType::Double => write(&row.try_get::<f64, _>(index)?.to_be_bytes()),
            ColumnType::Boolean => write(&[row.try_get::<bool, _>(index)?.into()]),
            // Replace NUL characters, which PostgreSQL cannot store.
            ColumnType::Text => {
                write(row.try_get::<&str, _>(index)?.replace('\0', "\u{fffd}").as_bytes())
            }
            ColumnType::Bytes => write(row.try_get::<&[u8], _>(index)?),
        }
    }
    Ok(out)
}

pub(super) fn encode_postgres_row(row: &PgRow) -> sqlx::Result<Vec<u8>> {
    let mut out = (row.len() as u16).to_be_bytes().to_vec();
    for index in 0..row.len() {
        write_field(&mut out, row.try_get_raw(index)?.as_bytes().ok());
    }
    Ok(out)
}

fn write_field(out: &mut Vec<u8>, value: Option<&[u8]>) {
    // The length fits in an `i32`, because both databases limit values to 1 GiB.
    out.extend(value.map_or(-1, |bytes| bytes.len() as i32).to_be_bytes());
    out.extend_from_slice(value.unwrap_or_default());
}
