//! Copies the tables of a SQLite file into PostgreSQL.
//!
//! Tables, columns and their order come from the schema, so a new migration needs nothing here.
//! A new type of column needs a line in `rows.rs`.

mod rows;
mod schema;
mod source;
mod target;

pub use rows::Checksum;
pub use schema::TableSchema;
pub use source::Source;
pub use target::Target;
