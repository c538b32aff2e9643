//! Identifies a certificate that no CA vouches for.

use rustls_pki_types::CertificateDer;
use sha2::{Digest, Sha256};
use std::fmt;
use std::str::FromStr;

/// The SHA-256 digest of a certificate, displayed as browsers and `openssl x509` display it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fingerprint([u8; 32]);

/// The error for text that isn't a [`Fingerprint`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a SHA-256 fingerprint must be 64 hexadecimal digits, with or without colons")]
pub struct InvalidFingerprint;

impl Fingerprint {
    pub fn from_certificate(certificate: &CertificateDer<'_>) -> Self {
        Self(Sha256::digest(certificate).into())
    }

    /// Returns the ALPN protocol with which a client requests this certificate. A control plane that
    /// has since obtained another certificate still serves this one to such a client.
    pub fn alpn_protocol(&self) -> Vec<u8> {
        format!("hyperverge-pin/{}", hex::encode(self.0)).into_bytes()
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.map(|byte| format!("{byte:02X}")).join(":"))
    }
}

impl FromStr for Fingerprint {
    type Err = InvalidFingerprint;

    fn from_str(text: &str) -> Result<Self, InvalidFingerprint> {
        let mut digest = [0; 32];
        hex::decode_to_slice(text.trim().replace([':', ' '], ""), &mut digest)
            .or(Err(InvalidFingerprint))?;
        Ok(Self(digest))
    }
}
