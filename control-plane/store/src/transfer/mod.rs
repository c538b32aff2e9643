//! Copies a SQLite database into PostgreSQL.
//!
//! The tables, columns and copy order are read from the schema, so new migrations need no changes
//! here. A new column type must be added to `rows.rs`.

mod rows;
mod schema;
mod source;
mod target;

pub use rows::Checksum;
pub use schema::TableSchema;
pub use source::Source;
pub use target::Target;
