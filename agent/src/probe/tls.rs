//! TLS support for all probes: trust configuration, handshakes and certificate details.
//!
//! A monitor's `tls` section is converted to a [`TlsClient`] when the monitor is prepared. Monitors
//! with equal options share a configuration (`clients.rs`, `options.rs`). Each [`Handshake`] has a
//! shallow copy of that configuration and a [`HandshakeRecorder`], which records the certificates
//! seen by the verifier and whether the server requested a client certificate. Certificate details
//! are therefore available even if the handshake fails, over both TCP and QUIC.
//!
//! Sessions are never resumed, because resumption skips the certificate and part of the handshake.
//!
//! Failure messages are produced by `rejection.rs` for certificate errors and `alert.rs` for
//! protocol errors.

mod alert;
mod algorithms;
mod cache;
mod certificate;
mod clients;
mod facts;
mod groups;
mod handshake;
mod known_revocations;
mod legacy;
mod options;
mod path;
mod post_quantum;
mod raw_key;
mod recorder;
mod rejection;
mod revocation;
mod verifier;

pub use alert::{classify_quic_close, classify_read_error, quic_alert};
pub use clients::{TlsClient, TlsClients, TlsFeatures};
pub use facts::record_facts;
pub(super) use groups::supported as groups;
pub use handshake::{Handshake, VerifiedStream};
pub use options::{TlsOptionsError, cross_origin_options};
pub use recorder::HandshakeRecorder;

/// ALPN protocol lists, each in order of preference.
pub mod alpn {
    /// Only HTTP/1.1.
    pub const HTTP_1: &[&str] = &["http/1.1"];
    /// Only HTTP/2 (RFC 9113).
    pub const HTTP_2: &[&str] = &["h2"];
    /// HTTP/2 or HTTP/1.1.
    pub const HTTP_2_OR_1: &[&str] = &["h2", "http/1.1"];
    /// HTTP/3 (RFC 9114).
    pub const HTTP_3: &[&str] = &["h3"];
    /// DNS over TLS (RFC 7858).
    pub const DNS_TLS: &[&str] = &["dot"];
    /// DNS over QUIC (RFC 9250).
    pub const DNS_QUIC: &[&str] = &["doq"];
    /// No ALPN.
    pub const NONE: &[&str] = &[];
}
