//! Selects the certificate for each TLS handshake, and holds the pending challenge response.

use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;

/// The ALPN protocol of the TLS-ALPN-01 challenge (RFC 8737).
const CHALLENGE_PROTOCOL: &[u8] = b"acme-tls/1";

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
    pub(super) fn acceptor(self: Arc<Self>) -> Result<TlsAcceptor, rustls::Error> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_cert_resolver(self);
        config.alpn_protocols = vec![b"http/1.1".to_vec(), CHALLENGE_PROTOCOL.to_vec()];
        Ok(TlsAcceptor::from(Arc::new(config)))
    }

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
        let challenge_certificate =
            || self.challenge.borrow().as_ref().map(|response| response.certificate.clone());
        if hello.alpn().is_some_and(|protocols| protocols.eq([CHALLENGE_PROTOCOL])) {
            return challenge_certificate();
        }
        let certificates = self.certificates.borrow();
        let requested = hello.server_name().and_then(|name| certificates.get(name));
        let issued = requested.or_else(|| certificates.get(&self.default_domain)).cloned();
        // During the first order, a CDN needs some certificate to fetch the HTTP-01 response.
        issued.or_else(challenge_certificate)
    }
}
