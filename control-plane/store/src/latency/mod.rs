//! Storage for response time baselines and slowdowns, and queries for comparing regions.

pub mod bands;
pub mod compared;
pub mod slowdowns;
