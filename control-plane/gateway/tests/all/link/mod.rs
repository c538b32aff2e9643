//! Tests the gateway from an agent's perspective, using real QUIC on a loopback port, a real
//! database and a [`fake_agent`] that can misbehave.
//!
//! To add tests, create a module here that starts a [`site::TestGateway`]. Use `back_ends::on_both_databases`
//! for behaviour that must hold on both databases.

mod abuse;
mod ahead;
mod confirmations;
mod enrolment;
mod fake_agent;
mod locks;
mod results;
mod sessions;
mod sets;
mod site;
