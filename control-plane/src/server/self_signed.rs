//! The certificate that the server presents when it has no other.
//!
//! The certificate is derived from the link key instead of being stored, so its fingerprint is the
//! same on every replica, and after a restart or a restore. Clients pin the fingerprint, so no byte
//! of the certificate may change between releases.

use hyperverge_control_base::keys::{Keys, Seed, derive_p256_key};
use hyperverge_trust::Fingerprint;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, SignatureAlgorithm};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use std::sync::{Arc, Mutex, PoisonError};
use tokio_rustls::TlsAcceptor;

const DERIVATION_LABEL: &[u8] = b"hyperverge self-signed certificate\0";
/// The DER encoding of a P-256 `ECPrivateKey` (RFC 5915) before the scalar, and between the scalar
/// and the public point.
const SEC1_PREFIX: &[u8] = b"\x30\x77\x02\x01\x01\x04\x20";
const SEC1_INFIX: &[u8] = b"\xa0\x0a\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\xa1\x44\x03\x42\x00";

/// The self-signed certificate, which changes when the oldest link key is retired.
pub struct SelfSigned {
    keys: Keys,
    current: Mutex<DerivedCertificate>,
}

impl std::fmt::Debug for SelfSigned {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SelfSigned").finish_non_exhaustive()
    }
}

impl SelfSigned {
    pub fn new(keys: Keys) -> Self {
        let current = Mutex::new(DerivedCertificate::new(keys.link_key().to_bytes()));
        Self { keys, current }
    }

    pub fn fingerprint(&self) -> Fingerprint {
        self.current().fingerprint
    }

    fn current(&self) -> DerivedCertificate {
        let seed = self.keys.link_key().to_bytes();
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if current.seed != seed {
            *current = DerivedCertificate::new(seed);
        }
        current.clone()
    }

    /// Returns an acceptor that prefers the certificates of `real`. It negotiates HTTP/1.1 or one
    /// of `other_protocols`.
    pub(crate) fn acceptor(
        self: &Arc<Self>,
        real: Option<Arc<dyn ResolvesServerCert>>,
        other_protocols: &[&[u8]],
    ) -> TlsAcceptor {
        let provider = Arc::new(hyperverge_trust::crypto_provider());
        let mut config = rustls::ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("ring supports the default versions")
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(Fallback { real, self_signed: self.clone() }));
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        config.alpn_protocols.extend(other_protocols.iter().map(|protocol| protocol.to_vec()));
        TlsAcceptor::from(Arc::new(config))
    }
}

/// Serves the self-signed certificate if there is no real one, or if the client has pinned it.
#[derive(Debug)]
struct Fallback {
    real: Option<Arc<dyn ResolvesServerCert>>,
    self_signed: Arc<SelfSigned>,
}

impl ResolvesServerCert for Fallback {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let self_signed = self.self_signed.current();
        let pin = self_signed.fingerprint.alpn_protocol();
        let is_pinned = hello.alpn().is_some_and(|mut protocols| protocols.any(|name| name == pin));
        match &self.real {
            Some(real) if !is_pinned => real.resolve(hello).or(Some(self_signed.key)),
            _ => Some(self_signed.key),
        }
    }
}

#[derive(Clone)]
struct DerivedCertificate {
    seed: Seed,
    key: Arc<CertifiedKey>,
    fingerprint: Fingerprint,
}

impl DerivedCertificate {
    fn new(seed: Seed) -> Self {
        let key = derive_p256_key(DERIVATION_LABEL, &seed);
        let point = key.verifying_key().to_sec1_point(false).as_bytes().to_vec();
        let sec1 = [SEC1_PREFIX, &key.to_bytes(), SEC1_INFIX, &point].concat();
        let certificate = sign(&DeterministicSigner { key, point }).expect("constant parameters");
        let fingerprint = Fingerprint::from_certificate(&certificate);

        let provider = hyperverge_trust::crypto_provider();
        let key =
            CertifiedKey::from_der(vec![certificate], PrivateKeyDer::Sec1(sec1.into()), &provider);
        Self { seed, key: Arc::new(key.expect("a valid P-256 key")), fingerprint }
    }
}

fn sign(signer: &DeterministicSigner) -> Result<CertificateDer<'static>, rcgen::Error> {
    let mut params = CertificateParams::new(["localhost", "127.0.0.1", "::1"].map(String::from))?;
    params.distinguished_name.push(DnType::CommonName, "HyperVerge (self-signed)");
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.not_before = rcgen::date_time_ymd(2025, 1, 1);
    params.not_after = rcgen::date_time_ymd(2125, 1, 1);
    Ok(params.self_signed(signer)?.into())
}

/// Signs as in RFC 6979. The signatures of `ring` are random, which would change the fingerprint.
struct DeterministicSigner {
    key: SigningKey,
    point: Vec<u8>,
}

impl rcgen::PublicKeyData for DeterministicSigner {
    fn der_bytes(&self) -> &[u8] {
        &self.point
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &rcgen::PKCS_ECDSA_P256_SHA256
    }
}

impl rcgen::SigningKey for DeterministicSigner {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        let signature: Signature = self.key.sign(message);
        Ok(signature.to_der().as_bytes().to_vec())
    }
}
