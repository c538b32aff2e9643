//! Records the details of a handshake, so that they are available even if it fails.

use super::rejection::CertRejection;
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
pub struct HandshakeRecorder(Mutex<RecorderState>);

#[derive(Debug, Default)]
struct RecorderState {
    /// Whether the server sent a certificate.
    received_certificate: bool,
    facts: Option<TlsFacts>,
    rejection: Option<CertRejection>,
    is_rejection_deferred: bool,
    client_cert_requested: bool,
}

impl HandshakeRecorder {
    /// Records that the server sent its certificate.
    pub(super) fn record_certificate(&self, facts: Option<TlsFacts>) {
        let mut state = self.lock();
        state.received_certificate = true;
        state.facts = facts;
    }

    /// Records that the server's certificate was rejected.
    pub(super) fn record_rejection(&self, rejection: CertRejection) {
        self.lock().rejection = Some(rejection);
    }

    pub(super) fn defer_rejection(&self) {
        self.lock().is_rejection_deferred = true;
    }

    pub(super) fn is_rejection_deferred(&self) -> bool {
        self.lock().is_rejection_deferred
    }

    /// Returns `true` if the server has sent a certificate.
    pub(super) fn has_server_certificate(&self) -> bool {
        self.lock().received_certificate
    }

    /// Returns `true` if the server requested a client certificate.
    pub fn client_cert_requested(&self) -> bool {
        self.lock().client_cert_requested
    }

    /// Takes the certificate details. These exclude the TLS version and cipher, which only the
    /// connection knows.
    pub fn take_facts(&self) -> Option<TlsFacts> {
        self.lock().facts.take()
    }

    pub(super) fn take_rejection(&self) -> Option<CertRejection> {
        self.lock().rejection.take()
    }

    fn lock(&self) -> MutexGuard<'_, RecorderState> {
        // Ignore poisoning: the fields are independent, so a panic leaves them valid.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Wraps a client certificate resolver to record whether the server requested a certificate.
#[derive(Debug)]
pub(super) struct RecordingCertResolver {
    inner: Arc<dyn ResolvesClientCert>,
    recorder: Arc<HandshakeRecorder>,
}

impl RecordingCertResolver {
    pub(super) fn new(
        inner: &Arc<dyn ResolvesClientCert>,
        recorder: &Arc<HandshakeRecorder>,
    ) -> Self {
        Self { inner: Arc::clone(inner), recorder: Arc::clone(recorder) }
    }
}

impl ResolvesClientCert for RecordingCertResolver {
    fn resolve(
        &self,
        root_hint_subjects: &[&[u8]],
        sigschemes: &[SignatureScheme],
    ) -> Option<Arc<CertifiedKey>> {
        let mut state = self.recorder.lock();
        state.client_cert_requested = true;
        self.inner.resolve(root_hint_subjects, sigschemes).filter(|_| state.rejection.is_none())
    }

    fn only_raw_public_keys(&self) -> bool {
        self.inner.only_raw_public_keys()
    }

    fn has_certs(&self) -> bool {
        self.inner.has_certs()
    }
}
