//! TLS for all kinds of checks: whom to trust, what to offer, and the facts of the handshake.
//!
//! The monitor's section `tls` becomes a [`TlsClient`] when the monitor is prepared. Equal monitors
//! share one configuration (`clients.rs`, `options.rs`). Each handshake uses its own [`Handshake`]:
//! a small copy of the configuration with a [`Witness`], which remembers what the verifier saw, and
//! whether the server asked for a client certificate. So a check whose handshake fails still has
//! the facts of the certificate, over TCP and QUIC.
//!
//! Sessions are never resumed, because a resumed one has no certificate and no complete handshake.
//!
//! To explain another error, see `refusal.rs` for certificates and `alert.rs` for the protocol.

mod alert;
mod algorithms;
mod certificate;
mod clients;
mod facts;
mod groups;
mod handshake;
mod options;
mod path;
mod raw_key;
mod recent;
mod refusal;
mod verifier;
mod witness;

pub use alert::{judge_close, judge_read, quic_alert};
pub use clients::{TlsClient, TlsClients};
pub use facts::note;
pub(super) use groups::all as groups;
pub use handshake::{Handshake, Secured};
pub use options::{TlsOptionsError, elsewhere};
pub use witness::Witness;

/// Protocols for ALPN, in order of preference.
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
