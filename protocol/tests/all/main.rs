//! Integration tests for the protocol crate's public API.
//!
//! They are built as a single binary, because each additional binary would have to be relinked
//! after every change.

mod apis;
mod dns;
mod documented;
mod egress;
mod expectations;
mod expression;
mod expression_random;
mod golden;
mod monitor;
mod monitor_secrets;
mod monitor_tls;
mod ntp;
mod partial;
mod trace_context;
