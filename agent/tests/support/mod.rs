//! Helpers shared by the `all` and `system` test binaries.

#![allow(dead_code, reason = "each test binary uses only some of the helpers")]

pub(crate) mod certificates;
pub(crate) mod denied;
pub(crate) mod serving;
