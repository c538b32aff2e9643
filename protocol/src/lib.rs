//! Types and rules shared by all HyperVerge binaries: wire messages, monitor definitions and egress
//! policy.
//!
//! This crate performs no I/O and has no clock or source of randomness. Start with [`monitor`]. The
//! main modules correspond to the steps in ARCHITECTURE.md:
//!
//! | Step | Modules |
//! |---|---|
//! | 1 monitor | [`monitor`], [`probes`], [`egress`], [`dns`] |
//! | 2 assignment | [`wire`] (`AssignmentSet`), [`envelope`] |
//! | 4 result | [`wire`] (`ResultBatch`), [`outcome`], [`redaction`] |
//! | 7 notification | [`backoff`] |
//!
//! The connection between an agent and the control plane uses [`identity`], [`token`] and
//! [`frame`]. [`json`] parses user input, and [`settings`] loads each binary's configuration.

pub mod backoff;
pub mod curl;
pub mod date;
pub mod dns;
pub mod duration;
pub mod egress;
pub mod envelope;
pub mod expression;
pub mod failure;
pub mod fallback;
pub mod frame;
pub mod identity;
pub mod json;
pub mod legacy;
pub mod limits;
pub mod monitor;
pub mod names;
pub mod outcome;
pub mod pacing;
pub mod pattern;
pub mod placeholders;
pub mod probes;
pub mod problem;
pub mod redaction;
pub mod schema;
pub mod settings;
pub mod sigv4;
pub mod token;
pub mod trace_context;
pub mod version;
pub mod webhook_signature;

/// Protobuf messages exchanged by agents and the control plane, generated from `proto/link.proto`.
pub mod wire {
    include!(concat!(env!("OUT_DIR"), "/hyperverge.v1.rs"));
}

/// The ALPN protocol ID for connections between agents and the control plane.
pub const ALPN: &[u8] = b"hyperverge/1";
/// Path of the WebSocket endpoint for agents, relative to `public_url`.
pub const LINK_PATH: &str = "/link";
