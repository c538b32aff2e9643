//! Carries revocations over from the database that a restore replaces.
//!
//! The previous database is never migrated, so queries against it may only use columns that every
//! supported version has.

mod apply;
mod load;

pub use apply::CarryOver;
pub use load::{load_credentials, load_previous};
