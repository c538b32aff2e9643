//! A single TLS handshake, over TCP or QUIC.

use super::alert;
use super::clients::Common;
use super::facts;
use super::verifier::Verifier;
use super::witness::{Asked, Witness};
use crate::probe::failure::Failure;
use hyperverge_protocol::outcome::TlsFacts;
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
    name: ServerName<'static>,
    witness: Arc<Witness>,
}

/// A TLS stream whose peer has been verified.
#[derive(Debug)]
pub struct Secured<S> {
    pub stream: TlsStream<S>,
    /// Whether the server requested a client certificate. In TLS 1.3, the server accepts or rejects
    /// that certificate only after the handshake.
    pub asked: bool,
}

impl Handshake {
    pub(super) fn new(common: &Common, name: ServerName<'static>) -> Self {
        let witness = Arc::new(Witness::default());
        let mut config = common.config.clone();
        let verifier = Verifier::new(&common.rules, &witness);
        config.dangerous().set_certificate_verifier(Arc::new(verifier));
        let asked = Asked::new(&config.client_auth_cert_resolver, &witness);
        config.client_auth_cert_resolver = Arc::new(asked);
        Self { config: Arc::new(config), name, witness }
    }

    /// Returns the client configuration, which must be used only for this handshake.
    pub fn config(&self) -> &Arc<ClientConfig> {
        &self.config
    }

    /// Returns the name used for SNI and certificate verification.
    pub fn name(&self) -> &ServerName<'static> {
        &self.name
    }

    /// Returns `true` if the server requested a client certificate.
    pub fn asked(&self) -> bool {
        self.witness.asked()
    }

    /// Returns `true` if the client offers any ALPN protocols.
    pub fn offers_protocols(&self) -> bool {
        !self.config.alpn_protocols.is_empty()
    }

    /// Allows the handshake to complete even if the server's certificate is rejected, in which case
    /// no client certificate is sent.
    ///
    /// The caller must check [`Self::take_rejection`] before sending any data.
    pub fn defer_refusal(&self) {
        self.witness.defer_refusal();
    }

    /// Returns a failure if the server's certificate was rejected.
    pub fn refusal(&self, shown: &str) -> Option<Failure> {
        self.witness.take_refusal().map(|refusal| refusal.failure(shown))
    }

    /// Performs the handshake over `stream`.
    pub async fn over<S>(&self, stream: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        TlsConnector::from(Arc::clone(&self.config)).connect(self.name.clone(), stream).await
    }

    /// Takes the certificate details, adding the TLS version and cipher if the handshake succeeded.
    pub fn facts<S>(&self, stream: Option<&TlsStream<S>>) -> Option<TlsFacts> {
        let mut facts = self.witness.take_facts()?;
        if let Some(stream) = stream {
            facts::negotiated(&mut facts, stream.get_ref().1);
        }
        Some(facts)
    }

    /// Takes the certificate details of a QUIC handshake. QUIC always uses TLS 1.3 and doesn't
    /// report its cipher.
    pub fn facts_in_quic(&self) -> Option<TlsFacts> {
        let facts = self.witness.take_facts()?;
        Some(TlsFacts { version: "1.3".to_owned(), ..facts })
    }

    /// Converts a handshake error to a check failure. A rejected certificate takes precedence over
    /// the connection error that follows it.
    pub fn failure(&self, shown: &str, error: &io::Error) -> Failure {
        if let Some(refusal) = self.refusal(shown) {
            return refusal;
        }
        alert::judge_handshake(shown, error, &self.witness, &self.config.alpn_protocols)
    }

    /// Converts a failed QUIC handshake to a check failure. QUIC encodes a TLS `alert` as error
    /// code 0x100 plus the alert number (RFC 9001, section 4.8).
    pub fn failure_in_quic(&self, shown: &str, alert: Option<u8>) -> Failure {
        if let Some(refusal) = self.refusal(shown) {
            return refusal;
        }
        alert::judge_alert(shown, alert, &self.witness, &self.config.alpn_protocols)
    }
}
