//! Agent tests that need real servers, network namespaces or an otherwise idle machine.
//!
//! Run them with `make test-system`.

mod conformance;
mod overload;
mod sigv4;
#[path = "../support/mod.rs"]
mod support;
mod true_times;
