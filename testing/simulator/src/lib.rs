//! A deterministic simulator that runs an entire fleet on one thread, in virtual time.
//!
//! Simulated agents use the production schedule, clock, batcher, spool index and session. The
//! simulated control plane runs the production assignment, liveness, correlation, incident and
//! notification logic on in-memory tables. A [`scenario`] injects faults into targets, links and
//! processes, and a simple [`mod@reference`] model checks that the invariants still hold. Each seed
//! determines exactly one run.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`scenario`] | The scenario file format |
//! | [`world`] | Simulated targets, links and time |
//! | [`agent`], [`control`] | Thin drivers around the production logic |
//! | [`mod@reference`] | Invariant checks |
//! | [`rule`], [`rules`] | An interface for alternative alerting rules, and models of other systems' rules |
//! | [`compare`] | Compares HyperVerge with those rules on labelled faults |
//! | [`pairs`] | Compares runs with and without interruptions |
//! | [`independence`] | Compares runs with and without other teams' outages |
//! | [`report`] | Output formatting |
//! | [`generate`], [`campaign`] | Generates scenarios from seeds and runs them in bulk |
//!
//! Start with `testing/simulator/README.md`, which explains how to use the simulator.

pub mod agent;
pub mod campaign;
pub mod command;
pub mod compare;
pub mod control;
pub mod generate;
pub mod independence;
pub mod limits;
pub mod notifications;
pub mod pairs;
pub mod partial;
pub mod random;
pub mod reference;
pub mod report;
pub mod rule;
pub mod rules;
pub mod scenario;
pub mod world;

mod queue;
