//! Selects the certificate for each TLS handshake, and holds the pending challenge response.

use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::watch;

/// The ALPN protocol of the TLS-ALPN-01 challenge (RFC 8737).
pub(super) const CHALLENGE_PROTOCOL: &[u8] = b"acme-tls/1";

/// Proof that this host controls a domain, in the forms that both challenge types need.
#[derive(Debug)]
pub(super) struct ChallengeResponse {
    pub(super) token: String,
    pub(super) key_authorization: String,
    pub(super) certificate: Arc<CertifiedKey>,
}

/// The state that the renewal task shares with the listeners.
#[derive(Debug, Default)]
pub(super) struct Resolver {
    /// The domain whose certificate is served to clients that request no known name.
    pub(super) default_domain: String,
    /// Certificates by domain.
    pub(super) certificates: watch::Sender<BTreeMap<String, Arc<CertifiedKey>>>,
    /// Orders run one at a time, so at most one challenge is pending.
    pub(super) challenge: watch::Sender<Option<ChallengeResponse>>,
}

impl Resolver {
    pub(super) fn has_certificate(&self, domain: &str) -> bool {
        self.certificates.borrow().contains_key(domain)
    }

    /// Returns the response to the HTTP-01 challenge with this token.
    pub(super) fn key_authorization(&self, token: &str) -> Option<String> {
        let pending = self.challenge.borrow();
        let response = pending.as_ref().filter(|response| response.token == token)?;
        Some(response.key_authorization.clone())
    }
}

impl ResolvesServerCert for Resolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        if hello.alpn().is_some_and(|protocols| protocols.eq([CHALLENGE_PROTOCOL])) {
            return self.challenge.borrow().as_ref().map(|response| response.certificate.clone());
        }
        let certificates = self.certificates.borrow();
        let requested = hello.server_name().and_then(|name| certificates.get(name));
        requested.or_else(|| certificates.get(&self.default_domain)).cloned()
    }
}
