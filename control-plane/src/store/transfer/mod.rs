//! Copies the tables of a SQLite file into PostgreSQL.
//!
//! Tables, columns and their order come from the schema, so a new migration needs nothing here.
//! A new type of column needs a line in `rows.rs`.

mod rows;
mod schema;
mod source;
mod target;

pub(crate) use rows::Checksum;
pub(crate) use schema::TableSchema;
pub(crate) use source::Source;
pub(crate) use target::Target;
