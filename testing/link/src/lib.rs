//! A QUIC server configuration for mock control planes. Start with `server_config`.
//!
//! The server presents a raw Ed25519 public key (RFC 7250) and accepts any raw Ed25519 client key.
//! It is implemented independently of the agent and the control plane, so that it can expose their
//! bugs.

use ed25519_dalek::pkcs8::EncodePrivateKey;
use ed25519_dalek::{SigningKey, VerifyingKey};
use quinn::Connection;
use quinn::crypto::rustls::QuicServerConfig;
use rustls::DistinguishedName;
use rustls::server::AlwaysResolvesServerRawPublicKeys;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, PrivatePkcs8KeyDer, SubjectPublicKeyInfoDer, UnixTime};
use std::sync::Arc;

/// The `SubjectPublicKeyInfo` bytes that precede a 32-byte Ed25519 key (RFC 8410).
const SPKI_PREFIX: [u8; 12] = [0x30, 0x2a, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 0x21, 0];

/// Returns the public key that the peer authenticated with.
pub fn peer_key(connection: &Connection) -> Option<VerifyingKey> {
    let identity = connection.peer_identity()?;
    let chain = identity.downcast::<Vec<CertificateDer<'static>>>().ok()?;
    let raw = chain.first()?.as_ref().strip_prefix(&SPKI_PREFIX)?;
    VerifyingKey::from_bytes(raw.try_into().ok()?).ok()
}

/// Returns a server configuration that authenticates with `key`.
///
/// # Panics
///
/// Panics if the TLS provider lacks a feature that the link requires, which is a bug.
pub fn server_config(key: &SigningKey) -> quinn::ServerConfig {
    let der = key.to_pkcs8_der().expect("encodes");
    let signer =
        rustls::crypto::ring::sign::any_eddsa_type(&PrivatePkcs8KeyDer::from(der.as_bytes()))
            .expect("ed25519");
    let spki = [&SPKI_PREFIX[..], key.verifying_key().as_bytes()].concat();
    let certified_key = Arc::new(CertifiedKey::new(vec![CertificateDer::from(spki)], signer));

    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let mut config = rustls::ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect("TLS 1.3")
        .with_client_cert_verifier(Arc::new(AnyKeyVerifier))
        .with_cert_resolver(Arc::new(AlwaysResolvesServerRawPublicKeys::new(certified_key)));
    config.alpn_protocols = vec![b"hyperverge/1".to_vec()];
    quinn::ServerConfig::with_crypto(Arc::new(QuicServerConfig::try_from(config).expect("a suite")))
}

/// Accepts any client that proves possession of an Ed25519 key. The client's identity is looked up
/// later.
#[derive(Debug)]
struct AnyKeyVerifier;

impl ClientCertVerifier for AnyKeyVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &rustls::DigitallySignedStruct,
    ) -> Result<rustls::client::danger::HandshakeSignatureValid, rustls::Error> {
        Err(rustls::Error::General("TLS 1.3 only".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &rustls::DigitallySignedStruct,
    ) -> Result<rustls::client::danger::HandshakeSignatureValid, rustls::Error> {
        let provider = hyperverge_trust::crypto_provider();
        rustls::crypto::verify_tls13_signature_with_raw_key(
            message,
            &SubjectPublicKeyInfoDer::from(cert.as_ref()),
            dss,
            &provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<rustls::SignatureScheme> {
        vec![rustls::SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}
