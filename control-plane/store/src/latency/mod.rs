//! Storage for response time baselines and slowdowns, and queries for comparing regions.

pub mod baselines;
pub mod region_comparison;
pub mod slowdowns;
