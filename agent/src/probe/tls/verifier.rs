//! Verifies server certificates using webpki and the monitor's pins, and reports the result to the
//! handshake's recorder.

use super::certificate;
use super::facts::chain_facts;
use super::options::TlsOptionsError;
use super::path::{self, IssuedBy, PathBuilder, PrivateCa};
use super::raw_key;
use super::recorder::HandshakeRecorder;
use super::rejection::{CertRejection, Chain};
use super::revocation::Revocations;
use hyperverge_trust::Roots;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use rustls::{CertificateError as E, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use sha2::{Digest, Sha256};
use std::sync::Arc;
use webpki::{
    CertRevocationList, EndEntityCert, Error as W, ExpirationPolicy, RevocationCheckDepth,
    RevocationOptionsBuilder,
};

/// The set of certificates that a client trusts.
#[derive(Debug)]
pub(super) struct TrustStore {
    /// The trusted roots, or `None` to accept any server that holds its certificate's private key.
    roots: Option<RootCertStore>,
    /// Certificates from the monitor's `tls` section. A server may present one of these as its
    /// leaf, for example if it is self-signed.
    configured_certs: Vec<CertificateDer<'static>>,
    /// DER-encoded subjects of the CAs that the host trusts in addition to the public roots.
    private_ca_subjects: Vec<Vec<u8>>,
    /// The CAs of the monitor, if it has any, and otherwise those of the host.
    private_cas: Vec<PrivateCa>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl TrustStore {
    /// Creates a store with the agent's default roots.
    pub(super) fn from_roots(provider: &CryptoProvider, roots: &Roots) -> Self {
        let private_ca_subjects =
            roots.custom_roots().iter().filter_map(certificate::subject_der).collect();
        Self {
            private_ca_subjects,
            private_cas: roots.custom_roots().iter().filter_map(PrivateCa::parse).collect(),
            ..Self::new(provider, Some(roots.store().clone()), Vec::new())
        }
    }

    /// Creates a store that trusts only the certificates in `pem`.
    pub(super) fn from_pem(provider: &CryptoProvider, pem: &[u8]) -> Result<Self, TlsOptionsError> {
        let configured_certs =
            hyperverge_trust::parse_certificates(pem).ok_or(TlsOptionsError::InvalidCa)?;
        let mut roots = RootCertStore::empty();
        for root in &configured_certs {
            roots.add(root.clone()).map_err(|_| TlsOptionsError::InvalidCa)?;
        }
        Ok(Self::new(provider, Some(roots), configured_certs))
    }

    /// Creates a store that accepts any certificate.
    pub(super) fn accept_all(provider: &CryptoProvider) -> Self {
        Self::new(provider, None, Vec::new())
    }

    fn new(
        provider: &CryptoProvider,
        roots: Option<RootCertStore>,
        configured_certs: Vec<CertificateDer<'static>>,
    ) -> Self {
        let algorithms = provider.signature_verification_algorithms;
        let private_cas = configured_certs.iter().filter_map(PrivateCa::parse).collect();
        Self { roots, configured_certs, private_ca_subjects: Vec::new(), private_cas, algorithms }
    }

    /// Returns `true` if the chain comes from a private CA, configured either on the monitor or on
    /// the host.
    fn uses_private_ca(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
    ) -> bool {
        !self.configured_certs.is_empty()
            || !self.private_ca_subjects.is_empty()
                && Chain::parse(leaf, intermediates).is_issued_by_any(&self.private_ca_subjects)
    }

    /// Verifies the chain and returns its path to a trusted CA, or `None` if verification is
    /// disabled.
    fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<Option<IssuedBy>, E> {
        let Some(roots) = &self.roots else { return Ok(None) };

        // webpki rejects CA certificates as leaves, and most self-signed certificates have the CA
        // flag. So if the monitor explicitly trusts the leaf, accept it as long as it is currently
        // valid.
        let is_explicitly_trusted = || self.configured_certs.iter().any(|cert| cert == leaf);
        let parsed_leaf = match EndEntityCert::try_from(leaf) {
            Err(W::UnsupportedCertVersion) if is_explicitly_trusted() => {
                certificate::verify_validity_period(leaf, now)?;
                // The certificate is trusted, but its X.509 version has no way to specify a host
                // name.
                let expected = name.to_owned();
                let presented = Vec::new();
                return Err(E::NotValidForNameContext { expected, presented });
            }
            Err(W::UnsupportedCriticalExtension) if is_explicitly_trusted() => {
                return Err(E::UnhandledCriticalExtension);
            }
            parsed => parsed.map_err(path::to_rustls_error)?,
        };

        let builder = self.path_builder(roots, intermediates, now);
        let path = match builder.verify(&parsed_leaf) {
            Err(_) if is_explicitly_trusted() => {
                certificate::verify_validity_period(leaf, now)?;
                IssuedBy::default()
            }
            Err(W::CaUsedAsEndEntity) => {
                builder.verify_ca_as_leaf(leaf).map_err(path::to_rustls_error)?
            }
            result => result.map_err(path::to_rustls_error)?,
        };

        parsed_leaf.verify_is_valid_for_subject_name(name).map_err(path::to_rustls_error)?;
        Ok(Some(path))
    }

    /// Checks that `list` is current, covers `leaf`, and is signed by its CA.
    pub(super) fn verify_list(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        list: &CertRevocationList<'_>,
        now: UnixTime,
    ) -> Result<(), W> {
        let lists = [list];
        let roots = self.roots.as_ref().ok_or(W::UnknownIssuer)?;
        let options = RevocationOptionsBuilder::new(&lists)
            .map_err(|_| W::UnknownRevocationStatus)?
            .with_depth(RevocationCheckDepth::EndEntity)
            .with_expiration_policy(ExpirationPolicy::Enforce);
        let builder = PathBuilder {
            revocation: Some(options.build()),
            ..self.path_builder(roots, intermediates, now)
        };
        match builder.verify(&EndEntityCert::try_from(leaf)?) {
            Ok(_) | Err(W::CertRevoked) => Ok(()),
            Err(error) => Err(error),
        }
    }

    fn path_builder<'a>(
        &'a self,
        roots: &'a RootCertStore,
        intermediates: &'a [CertificateDer<'a>],
        now: UnixTime,
    ) -> PathBuilder<'a> {
        PathBuilder {
            roots: &roots.roots,
            private_cas: &self.private_cas,
            intermediates,
            now,
            algorithms: self.algorithms.all,
            revocation: None,
        }
    }
}

/// Certificate verification settings shared by monitors with equal TLS options.
#[derive(Debug)]
pub(super) struct VerificationPolicy {
    pub(super) trust: Arc<TrustStore>,
    /// SHA-256 fingerprints of the accepted leaf certificates. Empty if pinning is disabled.
    pub(super) pins: Vec<[u8; 32]>,
    pub(super) revocations: Option<Arc<Revocations>>,
}

impl VerificationPolicy {
    fn satisfies_pins(&self, leaf: &CertificateDer<'_>) -> bool {
        self.pins.is_empty() || self.pins.contains(&Sha256::digest(leaf).into())
    }
}

/// The certificate verifier for a single handshake.
#[derive(Debug)]
pub(super) struct Verifier {
    policy: Arc<VerificationPolicy>,
    recorder: Arc<HandshakeRecorder>,
}

impl Verifier {
    pub(super) fn new(policy: &Arc<VerificationPolicy>, recorder: &Arc<HandshakeRecorder>) -> Self {
        Self { policy: Arc::clone(policy), recorder: Arc::clone(recorder) }
    }

    fn reject(&self, rejection: CertRejection, error: E) -> Result<ServerCertVerified, Error> {
        self.recorder.record_rejection(rejection);
        if self.recorder.is_rejection_deferred() {
            Ok(ServerCertVerified::assertion())
        } else {
            Err(error.into())
        }
    }

    /// Records why a handshake signature was rejected, for example because the key is too short.
    fn record_signature_result(
        &self,
        leaf: &CertificateDer<'_>,
        result: Result<HandshakeSignatureValid, Error>,
    ) -> Result<HandshakeSignatureValid, Error> {
        result.inspect_err(|error| {
            if let Error::InvalidCertificate(cert_error) = error {
                let is_private_ca = self.policy.trust.uses_private_ca(leaf, &[]);
                self.recorder.record_rejection(CertRejection::from_signature_error(
                    leaf,
                    cert_error,
                    is_private_ca,
                ));
            }
        })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let VerificationPolicy { trust, revocations, .. } = &*self.policy;
        let mut result = trust.verify(leaf, intermediates, name, now);
        let issued_by = result.as_ref().ok().and_then(Option::as_ref);
        let path = issued_by.map(|issued_by| issued_by.path.as_slice());
        self.recorder.record_certificate(chain_facts(leaf, intermediates, path));
        if let (Some(revocations), Some(issued_by)) = (revocations, issued_by)
            && revocations.is_revoked(trust, leaf, intermediates, issued_by)
        {
            result = Err(E::Revoked);
        }

        if let Err(error) = result {
            let is_private_ca = self.policy.trust.uses_private_ca(leaf, intermediates);
            return self.reject(
                CertRejection::from_chain_error(leaf, intermediates, &error, now, is_private_ca),
                error,
            );
        }
        if !self.policy.satisfies_pins(leaf) {
            return self.reject(CertRejection::pin_mismatch(), E::ApplicationVerificationFailure);
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.policy.trust.algorithms;
        let result = match verify_tls12_signature(message, leaf, dss, algorithms) {
            Err(error) if raw_key::is_parse_error(&error) => {
                raw_key::verify_tls12_signature(message, leaf, dss, algorithms)
            }
            result => result,
        };
        self.record_signature_result(leaf, result)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.policy.trust.algorithms;
        let result = match verify_tls13_signature(message, leaf, dss, algorithms) {
            Err(error) if raw_key::is_parse_error(&error) => {
                raw_key::verify_tls13_signature(message, leaf, dss, algorithms)
            }
            result => result,
        };
        self.record_signature_result(leaf, result)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.policy.trust.algorithms.supported_schemes()
    }
}
