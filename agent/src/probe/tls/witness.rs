//! Records the details of a handshake, so that they are available even if it fails.

use super::refusal::Refusal;
use hyperverge_protocol::outcome::TlsFacts;
use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::sign::CertifiedKey;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Collects details from the certificate verifier during one handshake.
///
/// This side channel is needed because rustls owns the verifier and returns only a generic error,
/// which QUIC reduces to a string.
#[derive(Debug, Default)]
pub struct Witness(Mutex<Seen>);

#[derive(Debug, Default)]
struct Seen {
    /// Whether the server sent a certificate.
    certificate: bool,
    facts: Option<TlsFacts>,
    refusal: Option<Refusal>,
    is_refusal_deferred: bool,
    asked: bool,
}

impl Witness {
    /// Records that the server sent its certificate.
    pub(super) fn certificate(&self, facts: Option<TlsFacts>) {
        let mut seen = self.lock();
        seen.certificate = true;
        seen.facts = facts;
    }

    /// Records that the server's certificate was rejected.
    pub(super) fn refuse(&self, refusal: Refusal) {
        self.lock().refusal = Some(refusal);
    }

    pub(super) fn defer_refusal(&self) {
        self.lock().is_refusal_deferred = true;
    }

    pub(super) fn is_refusal_deferred(&self) -> bool {
        self.lock().is_refusal_deferred
    }

    /// Returns `true` if the server has sent a certificate.
    pub(super) fn showed_certificate(&self) -> bool {
        self.lock().certificate
    }

    /// Returns `true` if the server requested a client certificate.
    pub fn asked(&self) -> bool {
        self.lock().asked
    }

    /// Takes the certificate details. These exclude the TLS version and cipher, which only the
    /// connection knows.
    pub fn take_facts(&self) -> Option<TlsFacts> {
        self.lock().facts.take()
    }

    pub(super) fn take_refusal(&self) -> Option<Refusal> {
        self.lock().refusal.take()
    }

    fn lock(&self) -> MutexGuard<'_, Seen> {
        // Ignore poisoning: the fields are independent, so a panic leaves them valid.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Wraps a client certificate resolver to record whether the server requested a certificate.
#[derive(Debug)]
pub(super) struct Asked {
    inner: Arc<dyn ResolvesClientCert>,
    witness: Arc<Witness>,
}

impl Asked {
    pub(super) fn new(inner: &Arc<dyn ResolvesClientCert>, witness: &Arc<Witness>) -> Self {
        Self { inner: Arc::clone(inner), witness: Arc::clone(witness) }
    }
}

impl ResolvesClientCert for Asked {
    fn resolve(
        &self,
        root_hint_subjects: &[&[u8]],
        sigschemes: &[SignatureScheme],
    ) -> Option<Arc<CertifiedKey>> {
        let mut seen = self.witness.lock();
        seen.asked = true;
        self.inner.resolve(root_hint_subjects, sigschemes).filter(|_| seen.refusal.is_none())
    }

    fn only_raw_public_keys(&self) -> bool {
        self.inner.only_raw_public_keys()
    }

    fn has_certs(&self) -> bool {
        self.inner.has_certs()
    }
}
