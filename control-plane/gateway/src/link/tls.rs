//! Mutual TLS for agent connections, using raw public keys (RFC 7250).
//!
//! Without certificates, nothing expires and there are no chains to verify. A client must present a
//! well-formed Ed25519 key and prove possession of it. Enrolment is checked later against the
//! database, so unknown or revoked agents get a meaningful error and revocation doesn't require a
//! reload.

use ed25519_dalek::pkcs8::EncodePrivateKey;
use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_control_base::keys::Keys;
use hyperverge_protocol::identity;
use rustls::crypto::{CryptoProvider, verify_tls13_signature_with_raw_key};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme,
    client::danger::HandshakeSignatureValid,
};
use rustls_pki_types::{CertificateDer, PrivatePkcs8KeyDer, SubjectPublicKeyInfoDer, UnixTime};
use std::sync::Arc;

/// An error from configuring TLS for agent connections.
#[derive(Debug, thiserror::Error)]
pub enum TlsSetupError {
    #[error("the link key is not usable for TLS")]
    Key,
    #[error("the TLS provider does not support the algorithms required for agent connections")]
    Provider(#[source] Error),
    #[error("the TLS provider does not support QUIC's initial cipher suite")]
    Quic,
}

/// Builds a TLS configuration that presents the gateway's public key and accepts any client that
/// proves possession of an Ed25519 key.
pub(super) fn server_config(keys: &Keys) -> Result<rustls::ServerConfig, TlsSetupError> {
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    certified_key(&keys.link_key())?;

    let mut config = rustls::ServerConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(TlsSetupError::Provider)?
        .with_client_cert_verifier(Arc::new(RawPublicKeyVerifier { provider }))
        .with_cert_resolver(Arc::new(LinkKeyResolver(keys.clone())));
    config.alpn_protocols = vec![hyperverge_protocol::ALPN.to_vec()];

    // Disable 0-RTT, which can be replayed, and session resumption, which skips the proof of key
    // possession.
    config.max_early_data_size = 0;
    config.send_tls13_tickets = 0;
    Ok(config)
}

/// Returns the authenticated public key of a QUIC peer.
pub(super) fn quic_peer_key(connection: &quinn::Connection) -> Option<VerifyingKey> {
    peer_key(connection.peer_identity()?.downcast_ref::<Vec<CertificateDer<'static>>>()?)
}

/// Extracts the raw public key from the peer's certificate list.
pub(super) fn peer_key(certs: &[CertificateDer<'_>]) -> Option<VerifyingKey> {
    identity::from_spki(certs.first()?).ok()
}

fn certified_key(key: &SigningKey) -> Result<Arc<CertifiedKey>, TlsSetupError> {
    let der = key.to_pkcs8_der().map_err(|_| TlsSetupError::Key)?;
    let der = PrivatePkcs8KeyDer::from(der.as_bytes());
    let signer =
        rustls::crypto::ring::sign::any_eddsa_type(&der).map_err(|_| TlsSetupError::Key)?;
    let spki = CertificateDer::from(identity::to_spki(&key.verifying_key()));
    Ok(Arc::new(CertifiedKey::new(vec![spki], signer)))
}

#[derive(Debug)]
struct LinkKeyResolver(Keys);

impl ResolvesServerCert for LinkKeyResolver {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        certified_key(&self.0.link_key()).ok()
    }

    fn only_raw_public_keys(&self) -> bool {
        true
    }
}

#[derive(Debug)]
struct RawPublicKeyVerifier {
    provider: Arc<CryptoProvider>,
}

impl ClientCertVerifier for RawPublicKeyVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        match identity::from_spki(end_entity) {
            Ok(_) => Ok(ClientCertVerified::assertion()),
            Err(_) => Err(Error::InvalidCertificate(CertificateError::BadEncoding)),
        }
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("agent connections require TLS 1.3".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let spki = SubjectPublicKeyInfoDer::from(cert.as_ref());
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature_with_raw_key(message, &spki, dss, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}
