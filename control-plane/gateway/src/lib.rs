//! The role `gateway`: it holds the sessions of agents, and stores their results.

pub mod ingest;
pub mod limits;
pub mod link;
mod quarantine;
