//! Usual durations, slowdowns, and what the comparison of regions reads.

pub mod bands;
pub mod compared;
pub mod slowdowns;
