//! The tests of the program, and of what only its library has.
//!
//! They are one program, because each further program is linked again after every change.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod console;
mod database_recovery;
mod imports;
mod known_keys;
mod process;
mod restored;
mod shipped_configuration;
#[path = "../support/mod.rs"]
mod support;
mod tenancy;
