//! The program of the control plane: it starts the roles, serves HTTP, and has the commands.
//!
//! ARCHITECTURE.md shows the libraries below it.

pub mod app;
pub mod backup;
pub mod generation;
pub mod limits;
pub mod recovery;
pub mod reload;
pub mod rotation;
pub mod server;
pub mod startup;
pub mod tenants;
