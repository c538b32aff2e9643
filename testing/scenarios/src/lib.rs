//! HyperVerge end to end, with real processes.
//!
//! [`Bed`] raises what a test needs: control plane, enrolled agents, a target
//! with a switch and the receivers ([`receiver`]: a mail server and a webhook
//! verifier that are not ours). It stands on `hyperverge_cli`'s fleet, the same
//! that `hyperverge demo` runs. [`database`] reads what was stored past the
//! API, [`agent_log`] what agents say was acknowledged; tests compare the two.
//!
//! The programs are found by `HYPERVERGE_TEST_BIN_DIR`, Python with the
//! receivers' libraries by `HYPERVERGE_TEST_PYTHON`; `scripts/test-environment` sets both.
//! `HYPERVERGE_TEST_KEEP=1` keeps the folder of a test that passed, logs and all.
//!
//! To add a scenario: a file under `tests/scenarios/` with one story in it.

pub mod account;
pub mod agent_log;
pub mod answers;
mod bed;
pub mod clock;
pub mod contract;
pub mod database;
mod environment;
pub mod failover;
pub mod installation;
mod postgres;
pub mod prometheus;
pub mod receiver;
pub mod search;
pub mod services;
pub mod targets;
pub mod upgrade;
pub mod vantages;
mod waits;

pub use bed::{Bed, EMAIL_CHANNEL, Layout, OWNER, RECIPIENT, Setup, WEBHOOK_CHANNEL};
pub use environment::{python_tool, say, variable};
