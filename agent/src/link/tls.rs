//! TLS for the link, using raw public keys (RFC 7250), which need neither certificates nor a clock.
//!
//! The server must present a pinned key, and the agent authenticates with its own key.

use ed25519_dalek::pkcs8::EncodePrivateKey;
use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_protocol::identity;
use rustls::client::AlwaysResolvesClientRawPublicKeys;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls13_signature_with_raw_key};
use rustls::sign::CertifiedKey;
use rustls::{DigitallySignedStruct, Error, SignatureScheme};
use rustls_pki_types::{
    CertificateDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime,
};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Placeholder server name. TLS requires a name, but it is ignored with raw public keys.
pub(super) const SERVER_NAME: &str = "hyperverge.invalid";

/// An error building the TLS configuration. This indicates a bug rather than bad input.
#[derive(Debug, thiserror::Error)]
pub enum TlsSetupError {
    #[error("the agent's key cannot be used for TLS")]
    Key,
    #[error("the TLS provider does not support the required protocol version")]
    Provider(#[source] Error),
    #[error("the TLS provider does not support QUIC's initial cipher suite")]
    Quic,
}

/// A flag that is set if the server presents a key that isn't pinned.
#[derive(Debug, Clone, Default)]
pub struct PinMismatchFlag(Arc<AtomicBool>);

impl PinMismatchFlag {
    /// Returns `true` if the server has presented an unpinned key.
    pub fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Builds a client configuration that authenticates with `key` and only accepts the server keys in
/// `pins`.
pub fn client_config(
    key: &SigningKey,
    pins: &[VerifyingKey],
    pin_mismatch: PinMismatchFlag,
) -> Result<rustls::ClientConfig, TlsSetupError> {
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let verifier = PinnedKeyVerifier {
        spkis: pins.iter().map(identity::to_spki).collect(),
        provider: provider.clone(),
        pin_mismatch,
    };
    let mut config = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(TlsSetupError::Provider)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_cert_resolver(Arc::new(AlwaysResolvesClientRawPublicKeys::new(
            to_certified_key(key)?,
        )));
    config.alpn_protocols = vec![hyperverge_protocol::ALPN.to_vec()];
    config.enable_early_data = false;
    config.resumption = rustls::client::Resumption::disabled();
    Ok(config)
}

/// Converts `key` into a rustls raw public key identity.
fn to_certified_key(key: &SigningKey) -> Result<Arc<CertifiedKey>, TlsSetupError> {
    let der = key.to_pkcs8_der().map_err(|_| TlsSetupError::Key)?;
    let signer =
        rustls::crypto::ring::sign::any_eddsa_type(&PrivatePkcs8KeyDer::from(der.as_bytes()))
            .map_err(|_| TlsSetupError::Key)?;
    let spki = CertificateDer::from(identity::to_spki(&key.verifying_key()));
    Ok(Arc::new(CertifiedKey::new(vec![spki], signer)))
}

/// Accepts only the pinned keys.
#[derive(Debug)]
struct PinnedKeyVerifier {
    spkis: Vec<Vec<u8>>,
    provider: Arc<CryptoProvider>,
    pin_mismatch: PinMismatchFlag,
}

impl ServerCertVerifier for PinnedKeyVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.spkis.iter().any(|spki| spki.as_slice() == end_entity.as_ref()) {
            return Ok(ServerCertVerified::assertion());
        }
        self.pin_mismatch.0.store(true, Ordering::Relaxed);
        Err(Error::InvalidCertificate(rustls::CertificateError::ApplicationVerificationFailure))
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("connections to the control plane require TLS 1.3".to_owned()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature_with_raw_key(
            message,
            &SubjectPublicKeyInfoDer::from(cert.as_ref()),
            dss,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}
