//! Databases and receivers for the tests of the control plane. It knows only the store.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(missing_debug_implementations, reason = "no test prints them")]

pub mod back_ends;
pub mod gate;
pub mod python;
pub mod receiver;
pub mod remains;
