//! Builds the certification path from a server's certificate to a trusted CA.
//!
//! webpki builds and verifies the path, but this module bypasses its rule against using a CA
//! certificate as a server certificate. Some organisations use such certificates, and other clients
//! accept them. The rule adds no security, because the holder of a CA key can issue any
//! certificate.
//!
//! webpki also ignores the dates of trust anchors. OpenSSL and Go don't, so this module rejects a
//! path that ends at an expired private CA.

use super::cache::{self, CacheKey};
use super::certificate;
use rustls::{CertificateError as E, OtherError};
use rustls_pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
    TrustAnchor, UnixTime,
};
use std::sync::Arc;
use std::time::Duration;
use webpki::{Cert, EndEntityCert, Error, KeyUsage, RevocationOptions, VerifiedPath};

/// How a verified leaf certificate leads to a trusted CA.
#[derive(Debug, Default)]
pub(super) struct IssuedBy {
    /// The certification path, as indices into the intermediates sent by the server. It excludes
    /// the leaf, the trust anchor and anything beyond the anchor.
    pub(super) path: Vec<usize>,
    /// A digest of the key that signed the leaf.
    pub(super) key: CacheKey,
}

/// A CA that is trusted in addition to, or instead of, the built-in roots.
#[derive(Debug)]
pub(super) struct PrivateCa {
    anchor: TrustAnchor<'static>,
    not_after: UnixTime,
}

impl PrivateCa {
    pub(super) fn parse(der: &CertificateDer<'_>) -> Option<Self> {
        let expires_secs = certificate::expiry_secs(&certificate::parse(der)?);
        let since_epoch = Duration::from_secs(u64::try_from(expires_secs).unwrap_or_default());
        Some(Self {
            anchor: webpki::anchor_from_trusted_cert(der).ok()?.to_owned(),
            not_after: UnixTime::since_unix_epoch(since_epoch),
        })
    }

    fn is_copy_of(&self, anchor: &TrustAnchor<'_>) -> bool {
        self.anchor.subject == anchor.subject
            && self.anchor.subject_public_key_info == anchor.subject_public_key_info
    }
}

/// The inputs needed to build and verify a certification path.
#[derive(Debug, Clone, Copy)]
pub(super) struct PathBuilder<'a> {
    pub(super) roots: &'a [TrustAnchor<'a>],
    pub(super) private_cas: &'a [PrivateCa],
    pub(super) intermediates: &'a [CertificateDer<'a>],
    pub(super) now: UnixTime,
    pub(super) algorithms: &'a [&'a dyn SignatureVerificationAlgorithm],
    pub(super) revocation: Option<RevocationOptions<'a>>,
}

impl PathBuilder<'_> {
    /// Verifies `leaf` using webpki's standard rules.
    pub(super) fn verify(&self, leaf: &EndEntityCert<'_>) -> Result<IssuedBy, Error> {
        let usage = KeyUsage::server_auth();
        let path = leaf.verify_for_usage(
            self.algorithms,
            self.roots,
            self.intermediates,
            self.now,
            usage,
            self.revocation,
            Some(&|path: &VerifiedPath<'_>| self.verify_anchor(path.anchor())),
        )?;
        let index_of =
            |cert: &Cert<'_>| self.intermediates.iter().position(|der| *der == cert.der());
        let key = match path.intermediate_certificates().next() {
            Some(issuer) => cache::digest([issuer.subject_public_key_info().as_ref()]),
            None => cache::digest([path.anchor().subject_public_key_info.as_ref()]),
        };
        Ok(IssuedBy { path: path.intermediate_certificates().filter_map(index_of).collect(), key })
    }

    /// Rejects an expired private CA, unless a renewed copy of it is also trusted.
    fn verify_anchor(&self, anchor: &TrustAnchor<'_>) -> Result<(), Error> {
        let copies = self.private_cas.iter().filter(|ca| ca.is_copy_of(anchor));
        match copies.map(|ca| ca.not_after).max() {
            Some(not_after) if not_after < self.now => {
                Err(Error::CertExpired { time: self.now, not_after })
            }
            _ => Ok(()),
        }
    }

    /// Verifies a `leaf` that has the CA flag set.
    ///
    /// webpki is given a copy with the flag cleared, while the signature is checked against the
    /// original.
    pub(super) fn verify_ca_as_leaf(&self, leaf: &CertificateDer<'_>) -> Result<IssuedBy, Error> {
        let copy = certificate::clear_ca_flag(leaf).ok_or(Error::CaUsedAsEndEntity)?;
        let modified_bytes = certificate::tbs_bytes(&copy);
        let original_bytes = certificate::tbs_bytes(leaf);
        let (modified_bytes, original_bytes) =
            modified_bytes.zip(original_bytes).ok_or(Error::CaUsedAsEndEntity)?;
        let verifiers: Vec<SubstitutingVerifier<'_>> = self
            .algorithms
            .iter()
            .map(|inner| SubstitutingVerifier {
                inner: *inner,
                modified: &modified_bytes,
                original: &original_bytes,
            })
            .collect();
        let algorithms: Vec<&dyn SignatureVerificationAlgorithm> = verifiers
            .iter()
            .map(|verifier| verifier as &dyn SignatureVerificationAlgorithm)
            .collect();
        PathBuilder { algorithms: &algorithms, ..*self }.verify(&EndEntityCert::try_from(&copy)?)
    }
}

/// Verifies a signature over `original` whenever webpki asks to verify one over `modified`.
#[derive(Debug)]
struct SubstitutingVerifier<'a> {
    inner: &'a dyn SignatureVerificationAlgorithm,
    modified: &'a [u8],
    original: &'a [u8],
}

impl SignatureVerificationAlgorithm for SubstitutingVerifier<'_> {
    fn verify_signature(
        &self,
        public_key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        let message = if message == self.modified { self.original } else { message };
        self.inner.verify_signature(public_key, message, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.inner.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.inner.signature_alg_id()
    }
}

/// Converts a webpki error to a rustls error, which determines the alert sent to the server.
pub(super) fn to_rustls_error(error: Error) -> E {
    match error {
        Error::BadDer | Error::BadDerTime | Error::TrailingData(_) => E::BadEncoding,
        Error::CertNotValidYet { time, not_before } => E::NotValidYetContext { time, not_before },
        Error::CertExpired { time, not_after } => E::ExpiredContext { time, not_after },
        Error::InvalidCertValidity => E::Expired,
        Error::UnknownIssuer => E::UnknownIssuer,
        Error::CertNotValidForName(names) => {
            E::NotValidForNameContext { expected: names.expected, presented: names.presented }
        }
        Error::InvalidSignatureForPublicKey => E::BadSignature,
        Error::UnsupportedSignatureAlgorithmContext(context) => {
            E::UnsupportedSignatureAlgorithmContext {
                signature_algorithm_id: context.signature_algorithm_id,
                supported_algorithms: context.supported_algorithms,
            }
        }
        Error::UnsupportedSignatureAlgorithmForPublicKeyContext(context) => {
            E::UnsupportedSignatureAlgorithmForPublicKeyContext {
                signature_algorithm_id: context.signature_algorithm_id,
                public_key_algorithm_id: context.public_key_algorithm_id,
            }
        }
        Error::RequiredEkuNotFoundContext(_) | Error::EmptyEkuExtension => E::InvalidPurpose,
        error => E::Other(OtherError(Arc::new(error))),
    }
}
