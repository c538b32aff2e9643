//! What HyperVerge's programs share: messages, monitors, egress rules.
//!
//! This crate has no I/O, no clock and no randomness. Its modules follow the seven steps of
//! ARCHITECTURE.md:
//!
//! | step | module |
//! |---|---|
//! | 1 monitor | [`monitor`], [`probes`], [`egress`], [`dns`] |
//! | 2 assignment | [`wire`] (`AssignmentSet`), [`envelope`] |
//! | 4 result | [`wire`] (`ResultBatch`), [`outcome`], [`redaction`] |
//! | 7 notification | [`backoff`] |
//!
//! The link itself uses [`identity`], [`token`] and [`frame`]. [`json`] reads what people send, and
//! [`settings`] reads the configuration of every program.

pub mod backoff;
pub mod curl;
pub mod date;
pub mod dns;
pub mod duration;
pub mod egress;
pub mod envelope;
pub mod expression;
pub mod failure;
pub mod frame;
pub mod identity;
pub mod json;
pub mod legacy;
pub mod limits;
pub mod monitor;
pub mod names;
pub mod outcome;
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

/// The protobuf messages of the link, generated from `proto/link.proto`.
pub mod wire {
    include!(concat!(env!("OUT_DIR"), "/hyperverge.v1.rs"));
}

/// The application protocol that both ends of the link name in their handshake.
pub const ALPN: &[u8] = b"hyperverge/1";
/// The path of the link's WebSocket, below `public_url`.
pub const LINK_PATH: &str = "/link";

/// The capability of an agent that learns [`wire::Addresses`].
pub const ADDRESSES_CAPABILITY: &str = "addresses:1";
/// The capability of a control plane that answers [`wire::Leaving`].
pub const LEAVING_CAPABILITY: &str = "leaving:1";
/// The capability of a control plane that reads [`wire::TrustedKeys`].
pub const KEYS_CAPABILITY: &str = "keys:1";
/// The capability of an agent that runs confirmation checks ([`wire::BurstOrder`]).
pub const BURST_CAPABILITY: &str = "burst:1";
/// The capability of an agent that follows `first_due_ms` of a [`wire::Assignment`].
pub const FIRST_CHECK_CAPABILITY: &str = "first-check:1";
/// The capability of an agent that checks monitors that nobody has saved ([`wire::TrialOrder`]).
pub const TRIAL_CAPABILITY: &str = "trial:1";
/// The capability of an agent that answers a [`wire::TraceOrder`].
pub const TRACE_CAPABILITY: &str = "trace:1";
/// The capability of an agent that also redacts secrets in the parts of a message that it cuts.
pub const REDACTION_CAPABILITY: &str = "redaction:1";
