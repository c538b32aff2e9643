//! The certificate authorities (CAs) trusted for outgoing TLS connections.
//!
//! [`Roots::default`] returns the built-in list. At startup, each binary adds its `[tls] ca_file`
//! and the host's trust store, and shares the result across all connections. `roots` builds the
//! store, `ca_file` reads PEM files, `verifier` verifies servers, and `explain` describes failures.

mod ca_file;
mod explain;
mod fingerprint;
mod roots;
mod verifier;

pub use ca_file::{CaFileError, MAX_CERTIFICATES, PemError, normalise_pem, parse_certificates};
pub use explain::TlsProblem;
pub use fingerprint::{Fingerprint, InvalidFingerprint};
pub use roots::Roots;
pub use verifier::Verifier;

/// Returns the cryptography for every TLS connection.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange, so checks add their own")]
pub fn crypto_provider() -> rustls::crypto::CryptoProvider {
    use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
    let mut provider = rustls::crypto::ring::default_provider();
    // The first group gets the key share. rustls picks P-384, which costs far more CPU time.
    provider.kx_groups = vec![X25519, SECP256R1, SECP384R1];
    provider
}
