//! Support for end-to-end tests that run HyperVerge as real processes.
//!
//! Start with [`Testbed`]. It runs a control plane, enrolled agents, a controllable target, and a
//! third-party email server and webhook verifier ([`receiver`]). It builds on the same fleet from
//! `hyperverge_cli` as `hyperverge demo`. [`database`] reads stored data without going through the
//! API, and [`agent_log`] reads the acknowledgements that agents logged, so that tests can compare
//! the two.
//!
//! `HYPERVERGE_TEST_BIN_DIR` locates the binaries, and `HYPERVERGE_TEST_PYTHON` locates a Python
//! with the receivers' libraries. `scripts/test-environment` sets both. Set
//! `HYPERVERGE_TEST_KEEP=1` to keep the directory and logs of a passing test.
//!
//! To add a scenario, create a file for it in `tests/scenarios/`.

pub mod agent_log;
pub mod api_snapshot;
pub mod clock;
mod command;
pub mod consistency;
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
mod testbed;
pub mod upgrade;
pub mod vantages;
mod waits;

pub use command::ensure_success;
pub use environment::{print_line, python_tool, required_env};
pub use testbed::{
    Deployment, EMAIL_CHANNEL, OWNER_CREDENTIALS, RECIPIENT, Testbed, TestbedConfig,
    WEBHOOK_CHANNEL,
};
