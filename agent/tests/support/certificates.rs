//! A certificate authority and TLS server configurations for tests.

use rcgen::{
    BasicConstraints, Certificate, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair,
    KeyUsagePurpose, SignatureAlgorithm,
};
use rustls::ServerConfig;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

pub(crate) const ALGORITHM: &SignatureAlgorithm = &rcgen::PKCS_ECDSA_P256_SHA256;

/// A certificate authority generated for one test.
pub(crate) struct TestCa(CertifiedIssuer<'static, KeyPair>);

impl TestCa {
    pub(crate) fn new() -> Self {
        Self::with_name("Test Authority")
    }

    pub(crate) fn with_name(name: &str) -> Self {
        let mut params = CertificateParams::new(Vec::new()).expect("parameters");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature];
        params.distinguished_name.push(DnType::CommonName, name);
        let key = KeyPair::generate_for(ALGORITHM).expect("a key");
        Self(CertifiedIssuer::self_signed(params, key).expect("a certificate"))
    }

    pub(crate) fn pem(&self) -> String {
        self.0.pem()
    }

    /// Writes `cert.pem` and `key.pem` for `names` into `dir`.
    pub(crate) fn write_certificate(&self, dir: &Path, names: &[&str]) {
        let (certificate, key) = self.issue(leaf_params(names));
        std::fs::write(dir.join("cert.pem"), certificate.pem()).expect("cert.pem");
        std::fs::write(dir.join("key.pem"), key.serialize_pem()).expect("key.pem");
    }

    /// Returns a QUIC server's TLS configuration, with a valid certificate for `names`.
    pub(crate) fn quic_config(&self, names: &[&str]) -> ServerConfig {
        let (certificate, key) = self.issue_der(leaf_params(names));
        quic_config(certificate, &key)
    }

    /// Returns a TLS acceptor with a valid certificate for `names`.
    pub(crate) fn acceptor(&self, names: &[&str]) -> TlsAcceptor {
        self.acceptor_with_params(leaf_params(names))
    }

    pub(crate) fn acceptor_with_params(&self, params: CertificateParams) -> TlsAcceptor {
        let (certificate, key) = self.issue(params);
        acceptor(vec![certificate.der().clone()], &key)
    }

    pub(crate) fn issue(&self, params: CertificateParams) -> (Certificate, KeyPair) {
        let key = KeyPair::generate_for(ALGORITHM).expect("a key");
        (params.signed_by(&key, &self.0).expect("a certificate"), key)
    }

    pub(crate) fn issue_der(
        &self,
        params: CertificateParams,
    ) -> (CertificateDer<'static>, KeyPair) {
        let (certificate, key) = self.issue(params);
        (certificate.der().clone(), key)
    }

    pub(crate) fn der(&self) -> CertificateDer<'static> {
        self.0.der().clone()
    }
}

pub(crate) fn leaf_params(names: &[&str]) -> CertificateParams {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut params = CertificateParams::new(names).expect("parameters");
    params.distinguished_name.push(DnType::CommonName, "Test Leaf");
    params
}

/// Returns a TLS acceptor with a self-signed certificate, and that certificate in PEM format.
pub(crate) fn self_signed_acceptor(
    mut params: CertificateParams,
    is_ca: bool,
) -> (TlsAcceptor, String) {
    if is_ca {
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    }
    let key = KeyPair::generate_for(ALGORITHM).expect("a key");
    let certificate = params.self_signed(&key).expect("a certificate");
    (acceptor(vec![certificate.der().clone()], &key), certificate.pem())
}

pub(crate) fn self_signed_der(params: CertificateParams) -> (CertificateDer<'static>, KeyPair) {
    let key = KeyPair::generate_for(ALGORITHM).expect("a key");
    (params.self_signed(&key).expect("a certificate").der().clone(), key)
}

/// Returns the TLS configuration for a QUIC server that presents `certificate`.
pub(crate) fn quic_config(certificate: CertificateDer<'static>, key: &KeyPair) -> ServerConfig {
    let key = PrivateKeyDer::try_from(key.serialize_der()).expect("a key");
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(vec![certificate], key)
        .expect("a server")
}

pub(crate) fn acceptor(chain: Vec<CertificateDer<'static>>, key: &KeyPair) -> TlsAcceptor {
    let key = PrivateKeyDer::try_from(key.serialize_der()).expect("a key");
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(chain, key)
        .expect("a server");
    TlsAcceptor::from(Arc::new(config))
}
