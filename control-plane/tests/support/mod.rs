//! Helpers shared by the `all` and `system` test binaries.

#![allow(dead_code, reason = "each test binary uses only some of the helpers")]

pub(crate) mod bodies;
pub(crate) mod certificates;
pub(crate) mod client;
pub(crate) mod installed;
pub(crate) mod operations;
pub(crate) mod program;
pub(crate) mod rate_limit;
pub(crate) mod tenancy;
