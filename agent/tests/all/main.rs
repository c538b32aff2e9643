//! The tests of the agent through its public interface and its program.
//!
//! They are one program, because each further program is linked again after every change.

mod link;
mod probe;
mod shipped_configuration;
#[path = "../support/mod.rs"]
mod support;
