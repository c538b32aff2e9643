//! Verifies handshake signatures for certificates that webpki can't parse.
//!
//! webpki only accepts X.509 v3 certificates without unknown critical extensions. If verification
//! is disabled or the monitor explicitly trusts the certificate, only the certificate's public key
//! is needed to check the signature.

use super::certificate;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::{CertificateError, DigitallySignedStruct, Error};
use rustls_pki_types::{CertificateDer, SubjectPublicKeyInfoDer};
use webpki::RawPublicKeyEntity;

/// Returns `true` if `error` means that webpki couldn't parse the certificate.
pub(super) fn is_parse_error(error: &Error) -> bool {
    use CertificateError as E;
    matches!(error, Error::InvalidCertificate(E::BadEncoding | E::Other(_)))
}

pub(super) fn verify_tls12_signature(
    message: &[u8],
    leaf: &CertificateDer<'_>,
    dss: &DigitallySignedStruct,
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error> {
    let key = extract_public_key(leaf)?;
    let key = RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
    // A TLS 1.2 scheme doesn't fix the curve, so try its algorithms until one matches the key.
    let candidates = algorithms.mapping.iter().filter(|(scheme, _)| *scheme == dss.scheme);
    for algorithm in candidates.flat_map(|(_, algorithms)| *algorithms) {
        match key.verify_signature(*algorithm, message, dss.signature()) {
            Err(webpki::Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_)) => {}
            Err(_) => return Err(CertificateError::BadSignature.into()),
            Ok(()) => return Ok(HandshakeSignatureValid::assertion()),
        }
    }
    Err(CertificateError::BadSignature.into())
}

pub(super) fn verify_tls13_signature(
    message: &[u8],
    leaf: &CertificateDer<'_>,
    dss: &DigitallySignedStruct,
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error> {
    verify_tls13_signature_with_raw_key(message, &extract_public_key(leaf)?, dss, algorithms)
}

fn extract_public_key(
    leaf: &CertificateDer<'_>,
) -> Result<SubjectPublicKeyInfoDer<'static>, CertificateError> {
    let parsed = certificate::parse(leaf).ok_or(CertificateError::BadEncoding)?;
    Ok(SubjectPublicKeyInfoDer::from(parsed.public_key().raw.to_vec()))
}
