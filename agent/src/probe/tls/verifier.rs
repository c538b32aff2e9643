//! Verifies server certificates using webpki and the monitor's pins, and reports the result to the
//! handshake's recorder.

use super::certificate;
use super::options::TlsOptionsError;
use super::path::{self, Path, Search};
use super::raw_key;
use super::recent::Recent;
use super::refusal::{Chain, Refusal};
use super::witness::Witness;
use hyperverge_trust::Roots;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use rustls::{CertificateError as E, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use sha2::{Digest, Sha256};
use std::sync::Arc;
use webpki::{EndEntityCert, Error as W};

/// The set of certificates that a client trusts.
#[derive(Debug)]
pub(super) struct Trust {
    /// The trusted roots, or `None` to accept any server that holds its certificate's private key.
    roots: Option<RootCertStore>,
    /// Certificates from the monitor's `tls` section. A server may present one of these as its
    /// leaf, for example if it is self-signed.
    named: Vec<CertificateDer<'static>>,
    /// DER-encoded subjects of the CAs that the host trusts in addition to the public roots.
    authorities: Vec<Vec<u8>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Trust {
    /// Creates a store with the agent's default roots.
    pub(super) fn of_agent(provider: &CryptoProvider, roots: &Roots) -> Self {
        let authorities = roots.custom_roots().iter().filter_map(certificate::subject_der).collect();
        Self { authorities, ..Self::of(provider, Some(roots.store().clone()), Vec::new()) }
    }

    /// Creates a store that trusts only the certificates in `pem`.
    pub(super) fn private(provider: &CryptoProvider, pem: &[u8]) -> Result<Self, TlsOptionsError> {
        let named = hyperverge_trust::parse_certificates(pem).ok_or(TlsOptionsError::Ca)?;
        let mut roots = RootCertStore::empty();
        for root in &named {
            roots.add(root.clone()).map_err(|_| TlsOptionsError::Ca)?;
        }
        Ok(Self::of(provider, Some(roots), named))
    }

    /// Creates a store that accepts any certificate.
    pub(super) fn anybody(provider: &CryptoProvider) -> Self {
        Self::of(provider, None, Vec::new())
    }

    fn of(
        provider: &CryptoProvider,
        roots: Option<RootCertStore>,
        named: Vec<CertificateDer<'static>>,
    ) -> Self {
        let algorithms = provider.signature_verification_algorithms;
        Self { roots, named, authorities: Vec::new(), algorithms }
    }

    /// Returns `true` if the chain comes from a private CA, configured either on the monitor or on
    /// the host.
    fn is_own(&self, leaf: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>]) -> bool {
        !self.named.is_empty()
            || !self.authorities.is_empty()
                && Chain::read(leaf, intermediates).leads_to(&self.authorities)
    }

    /// Verifies the chain and returns its path to a trusted CA, or `None` if verification is
    /// disabled.
    fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<Option<Path>, E> {
        let Some(roots) = &self.roots else { return Ok(None) };

        // webpki rejects CA certificates as leaves, and most self-signed certificates have the CA
        // flag. So if the monitor explicitly trusts the leaf, accept it as long as it is currently
        // valid.
        let is_named = || self.named.iter().any(|named| named == leaf);
        let parsed = match EndEntityCert::try_from(leaf) {
            Err(W::UnsupportedCertVersion) if is_named() => {
                certificate::verify_time(leaf, now)?;
                // The certificate is trusted, but its X.509 version has no way to specify a host
                // name.
                let (expected, presented) = (name.to_owned(), Vec::new());
                return Err(E::NotValidForNameContext { expected, presented });
            }
            Err(W::UnsupportedCriticalExtension) if is_named() => {
                return Err(E::UnhandledCriticalExtension);
            }
            parsed => parsed.map_err(path::told)?,
        };

        let algorithms = self.algorithms.all;
        let search = Search { roots: &roots.roots, intermediates, now, algorithms };
        let path = match search.verify(&parsed) {
            Err(_) if is_named() => {
                certificate::verify_time(leaf, now)?;
                Path::new()
            }
            Err(W::CaUsedAsEndEntity) => search.verify_authority(leaf).map_err(path::told)?,
            verified => verified.map_err(path::told)?,
        };

        parsed.verify_is_valid_for_subject_name(name).map_err(path::told)?;
        Ok(Some(path))
    }
}

/// Certificate verification settings shared by monitors with equal TLS options.
#[derive(Debug)]
pub(super) struct Rules {
    trust: Arc<Trust>,
    /// SHA-256 fingerprints of the accepted leaf certificates. Empty if pinning is disabled.
    pins: Vec<[u8; 32]>,
    recent: Arc<Recent>,
}

impl Rules {
    pub(super) fn new(trust: Arc<Trust>, pins: Vec<[u8; 32]>, recent: &Arc<Recent>) -> Self {
        Self { trust, pins, recent: Arc::clone(recent) }
    }

    fn allows(&self, leaf: &CertificateDer<'_>) -> bool {
        self.pins.is_empty() || self.pins.contains(&Sha256::digest(leaf).into())
    }
}

/// The certificate verifier for a single handshake.
#[derive(Debug)]
pub(super) struct Verifier {
    rules: Arc<Rules>,
    witness: Arc<Witness>,
}

impl Verifier {
    pub(super) fn new(rules: &Arc<Rules>, witness: &Arc<Witness>) -> Self {
        Self { rules: Arc::clone(rules), witness: Arc::clone(witness) }
    }

    fn refuse(&self, refusal: Refusal, why: E) -> Result<ServerCertVerified, Error> {
        self.witness.refuse(refusal);
        match self.witness.is_refusal_deferred() {
            true => Ok(ServerCertVerified::assertion()),
            false => Err(why.into()),
        }
    }

    /// Records why a handshake signature was rejected, for example because the key is too short.
    fn signature(
        &self,
        leaf: &CertificateDer<'_>,
        verified: Result<HandshakeSignatureValid, Error>,
    ) -> Result<HandshakeSignatureValid, Error> {
        verified.inspect_err(|error| {
            if let Error::InvalidCertificate(why) = error {
                let own = self.rules.trust.is_own(leaf, &[]);
                self.witness.refuse(Refusal::of_signature(leaf, why, own));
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
        let verified = self.rules.trust.verify(leaf, intermediates, name, now);
        let path = verified.as_ref().ok().and_then(Option::as_deref);
        self.witness.certificate(self.rules.recent.facts(leaf, intermediates, path));

        if let Err(why) = verified {
            let own = self.rules.trust.is_own(leaf, intermediates);
            return self.refuse(Refusal::of_chain(leaf, intermediates, &why, now, own), why);
        }
        if !self.rules.allows(leaf) {
            return self.refuse(Refusal::of_pin(), E::ApplicationVerificationFailure);
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.rules.trust.algorithms;
        let verified = match verify_tls12_signature(message, leaf, dss, algorithms) {
            Err(error) if raw_key::is_unreadable(&error) => {
                raw_key::verify_tls12_signature(message, leaf, dss, algorithms)
            }
            verified => verified,
        };
        self.signature(leaf, verified)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.rules.trust.algorithms;
        let verified = match verify_tls13_signature(message, leaf, dss, algorithms) {
            Err(error) if raw_key::is_unreadable(&error) => {
                raw_key::verify_tls13_signature(message, leaf, dss, algorithms)
            }
            verified => verified,
        };
        self.signature(leaf, verified)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.rules.trust.algorithms.supported_schemes()
    }
}
