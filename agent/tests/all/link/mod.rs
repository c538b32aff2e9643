//! Tests the agent against a mock control plane: a QUIC server that verifies signatures
//! independently and can be told to misbehave.

mod agent;
mod assignment;
mod confirmations;
mod control_plane;
mod enrolment;
mod logs;
mod restart;
mod session;
mod time;
mod traces;
mod trials;
mod trust;
mod world;
