//! A single TLS handshake, over TCP or QUIC.

use super::alert;
use super::clients::SharedConfig;
use super::recorder::{HandshakeRecorder, RecordingCertResolver};
use super::verifier::Verifier;
use super::{facts, legacy};
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits::LEGACY_TLS_TIMEOUT;
use hyperverge_protocol::outcome::{Observation, Reason, TlsFacts};
use rustls::client::ClientConfig;
use rustls_pki_types::ServerName;
use std::io;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// A TLS handshake that records certificate details, even if it fails.
///
/// | | TCP | QUIC |
/// |---|---|---|
/// | Connect | [`Self::connect`] | pass [`Self::config`] and [`Self::server_name`] to quinn |
/// | Get the details | [`Self::take_facts`] | [`Self::take_quic_facts`] |
/// | Explain an error | [`Self::classify_error`] | [`Self::classify_quic_error`] |
#[derive(Debug)]
pub struct Handshake {
    config: Arc<ClientConfig>,
    server_name: ServerName<'static>,
    recorder: Arc<HandshakeRecorder>,
    allows_tls12: bool,
}

/// A TLS stream whose peer has been verified.
#[derive(Debug)]
pub struct VerifiedStream<S> {
    pub stream: TlsStream<S>,
    /// Whether the server requested a client certificate. In TLS 1.3, the server accepts or rejects
    /// that certificate only after the handshake.
    pub client_cert_requested: bool,
}

impl Handshake {
    pub(super) fn new(shared_config: &SharedConfig, server_name: ServerName<'static>) -> Self {
        let recorder = Arc::new(HandshakeRecorder::default());
        let mut config = shared_config.config.clone();
        let verifier = Verifier::new(&shared_config.policy, &recorder);
        config.dangerous().set_certificate_verifier(Arc::new(verifier));
        let cert_resolver =
            RecordingCertResolver::new(&config.client_auth_cert_resolver, &recorder);
        config.client_auth_cert_resolver = Arc::new(cert_resolver);
        Self {
            config: Arc::new(config),
            server_name,
            recorder,
            allows_tls12: shared_config.allows_tls12,
        }
    }

    /// Returns the client configuration, which must be used only for this handshake.
    pub fn config(&self) -> &Arc<ClientConfig> {
        &self.config
    }

    /// Returns the name used for SNI and certificate verification.
    pub fn server_name(&self) -> &ServerName<'static> {
        &self.server_name
    }

    /// Returns `true` if the server requested a client certificate.
    pub fn client_cert_requested(&self) -> bool {
        self.recorder.client_cert_requested()
    }

    /// Returns `true` if the client offers any ALPN protocols.
    pub fn offers_alpn(&self) -> bool {
        !self.config.alpn_protocols.is_empty()
    }

    /// Allows the handshake to complete even if the server's certificate is rejected, in which case
    /// no client certificate is sent.
    ///
    /// The caller must check [`Self::take_rejection`] before sending any data.
    pub fn defer_rejection(&self) {
        self.recorder.defer_rejection();
    }

    /// Returns a failure if the server's certificate was rejected.
    pub fn take_rejection(&self, display_name: &str) -> Option<Failure> {
        self.recorder.take_rejection().map(|rejection| rejection.to_failure(display_name))
    }

    /// Performs the handshake over `stream`.
    pub async fn connect<S>(&self, stream: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        TlsConnector::from(Arc::clone(&self.config)).connect(self.server_name.clone(), stream).await
    }

    /// Takes the certificate details, adding the TLS version and cipher if the handshake succeeded.
    pub fn take_facts<S>(&self, stream: Option<&TlsStream<S>>) -> Option<TlsFacts> {
        let mut facts = self.recorder.take_facts()?;
        if let Some(stream) = stream {
            facts::record_version_and_cipher(&mut facts, stream.get_ref().1);
        }
        Some(facts)
    }

    /// Takes the certificate details of a QUIC handshake. QUIC always uses TLS 1.3 and doesn't
    /// report its cipher.
    pub fn take_quic_facts(&self) -> Option<TlsFacts> {
        let facts = self.recorder.take_facts()?;
        Some(TlsFacts { version: "1.3".to_owned(), ..facts })
    }

    /// Converts a handshake error to a check failure. A rejected certificate takes precedence over
    /// the connection error that follows it.
    pub fn classify_error(&self, display_name: &str, error: &io::Error) -> Failure {
        if let Some(rejection) = self.take_rejection(display_name) {
            return rejection;
        }
        alert::classify_handshake_error(
            display_name,
            error,
            &self.recorder,
            &self.config.alpn_protocols,
        )
    }

    /// Turns `failure` into missing data if the server only lacks a cipher suite in common with the
    /// agent. This connects again, so it is only for a handshake that began a direct connection.
    pub async fn assign_blame(
        &self,
        failure: Failure,
        display_name: &str,
        deadline: &Deadline<'_>,
        observation: &Observation,
    ) -> Failure {
        // Windows resets the connection instead of sending an alert.
        let was_refused = matches!(failure.reason, Reason::TlsWeak | Reason::TlsReset)
            && !self.recorder.has_server_certificate();
        let Some(address) = observation.address.filter(|_| was_refused && self.allows_tls12) else {
            return failure;
        };

        let time_limit = deadline.remaining(crate::clock::monotonic()).min(LEGACY_TLS_TIMEOUT);
        let search = legacy::find_missing_suite(&self.config, &self.server_name, address);
        let Ok(Some(suite)) = tokio::time::timeout(time_limit, Box::pin(search)).await else {
            return failure;
        };
        let message = format!(
            "{display_name} needs the cipher suite {suite}, which browsers have but the agent lacks"
        );
        Failure::unsupported(Reason::UnsupportedTls, message)
    }

    /// Converts a failed QUIC handshake to a check failure. QUIC encodes a TLS `alert` as error
    /// code 0x100 plus the alert number (RFC 9001, section 4.8).
    pub fn classify_quic_error(&self, display_name: &str, alert: Option<u8>) -> Failure {
        if let Some(rejection) = self.take_rejection(display_name) {
            return rejection;
        }
        alert::classify_quic_alert(display_name, alert, &self.recorder, &self.config.alpn_protocols)
    }
}
