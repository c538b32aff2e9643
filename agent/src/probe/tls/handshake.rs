//! One handshake, over TCP or inside QUIC.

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

/// A handshake with its witness.
///
/// | | over TCP | inside QUIC |
/// |---|---|---|
/// | first | [`over`](Self::over) | pass [`config`](Self::config) and [`name`](Self::name) |
/// | then | [`facts`](Self::facts) | [`facts_in_quic`](Self::facts_in_quic) |
/// | if it failed | [`failure`](Self::failure) | [`failure_in_quic`](Self::failure_in_quic) |
#[derive(Debug)]
pub struct Handshake {
    config: Arc<ClientConfig>,
    name: ServerName<'static>,
    witness: Arc<Witness>,
}

/// A stream whose peer is verified.
#[derive(Debug)]
pub struct Secured<S> {
    pub stream: TlsStream<S>,
    /// Whether the server asked for a client certificate. In TLS 1.3 it accepts or refuses it only
    /// after the handshake.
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

    /// The configuration for this handshake only.
    pub fn config(&self) -> &Arc<ClientConfig> {
        &self.config
    }

    /// The name to request and to verify.
    pub fn name(&self) -> &ServerName<'static> {
        &self.name
    }

    /// Whether the server asked for a client certificate.
    pub fn asked(&self) -> bool {
        self.witness.asked()
    }

    /// Whether the client offers protocols in ALPN.
    pub fn offers_protocols(&self) -> bool {
        !self.config.alpn_protocols.is_empty()
    }

    /// Lets the handshake succeed with a refused certificate, and without the client's own. The
    /// caller must ask for [`refusal`](Self::refusal) before it sends anything.
    pub fn defer_refusal(&self) {
        self.witness.defer_refusal();
    }

    /// Why the certificate of the server `shown` was refused, if it was.
    pub fn refusal(&self, shown: &str) -> Option<Failure> {
        self.witness.take_refusal().map(|refusal| refusal.failure(shown))
    }

    /// Makes the handshake over `stream`.
    pub async fn over<S>(&self, stream: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        TlsConnector::from(Arc::clone(&self.config)).connect(self.name.clone(), stream).await
    }

    /// Takes the certificate's facts, and adds version and cipher if the handshake succeeded.
    pub fn facts<S>(&self, stream: Option<&TlsStream<S>>) -> Option<TlsFacts> {
        let mut facts = self.witness.take_facts()?;
        if let Some(stream) = stream {
            facts::negotiated(&mut facts, stream.get_ref().1);
        }
        Some(facts)
    }

    /// The same inside QUIC, which always uses TLS 1.3 and does not report its cipher.
    pub fn facts_in_quic(&self) -> Option<TlsFacts> {
        let facts = self.witness.take_facts()?;
        Some(TlsFacts { version: "1.3".to_owned(), ..facts })
    }

    /// Why the handshake with the server `shown` failed. A refused certificate counts more than the
    /// end of the connection after it.
    pub fn failure(&self, shown: &str, error: &io::Error) -> Failure {
        if let Some(refusal) = self.refusal(shown) {
            return refusal;
        }
        alert::judge_handshake(shown, error, &self.witness, &self.config.alpn_protocols)
    }

    /// The same inside QUIC, where the error code for a TLS `alert` is 0x100 plus the alert (RFC
    /// 9001, section 4.8).
    pub fn failure_in_quic(&self, shown: &str, alert: Option<u8>) -> Failure {
        if let Some(refusal) = self.refusal(shown) {
            return refusal;
        }
        alert::judge_alert(shown, alert, &self.witness, &self.config.alpn_protocols)
    }
}
