//! Compares the agent with Debian's prometheus-blackbox-exporter by probing the same targets at the
//! same time. The targets cover every kind of failure that both tools can detect.
//!
//! Phase timings are compared against servers with known delays. Strict tolerances apply only in
//! the `side-by-side` campaign, because they would be flaky on a loaded machine.
//!
//! The tests run in an isolated network with its own name servers. To add a target, add a case to
//! `verdicts.rs` and a server to `world.rs`.

mod blackbox;
mod delay_servers;
mod phases;
mod verdicts;
mod world;
