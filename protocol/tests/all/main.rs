//! The tests of the protocol through its public interface.
//!
//! They are one program, because each further program is linked again after every change.

mod apis;
mod dns;
mod documented;
mod egress;
mod expectations;
mod expression;
mod expression_random;
mod golden;
mod monitor;
mod monitor_tls;
mod ntp;
mod partial;
mod trace_context;
