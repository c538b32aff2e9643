//! Verifies server certificates, including self-signed certificates that are marked as a CA.

use crate::{Fingerprint, Roots};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{self, CryptoProvider};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use std::sync::Arc;

/// Verifies that a server's certificate is one of the [`Roots`], or was issued by one.
#[derive(Debug, Clone)]
pub struct Verifier {
    roots: Arc<Roots>,
    pin: Option<Fingerprint>,
    provider: Arc<CryptoProvider>,
}

impl Verifier {
    pub fn new(roots: Arc<Roots>) -> Self {
        Self { roots, pin: None, provider: Arc::new(crate::crypto_provider()) }
    }

    /// Also accepts the certificate with this fingerprint, whatever its names and validity period.
    pub fn with_pin(self, pin: Option<Fingerprint>) -> Self {
        Self { pin, ..self }
    }

    /// Returns a TLS client configuration that uses this verifier.
    pub fn client_config(&self) -> Result<ClientConfig, Error> {
        let mut config = ClientConfig::builder_with_provider(Arc::clone(&self.provider))
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(self.clone()))
            .with_no_client_auth();
        if let Some(pin) = self.pin {
            config.alpn_protocols = vec![b"http/1.1".to_vec(), pin.alpn_protocol()];
        }
        Ok(config)
    }

    /// Returns `true` if `leaf` has the name and key of a root that may sign for any host.
    fn is_root(&self, leaf: &CertificateDer<'_>) -> bool {
        webpki::anchor_from_trusted_cert(leaf).is_ok_and(|anchor| {
            anchor.name_constraints.is_none()
                && self.roots.store().roots.contains(&anchor.to_owned())
        })
    }
}

/// Returns `true` if a server's certificate was rejected because it is marked as a CA.
pub(crate) fn is_ca_as_leaf(error: &CertificateError) -> bool {
    let CertificateError::Other(other) = error else { return false };
    matches!(other.0.downcast_ref::<webpki::Error>(), Some(webpki::Error::CaUsedAsEndEntity))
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
        if self.pin.is_some_and(|pin| pin == Fingerprint::from_certificate(leaf)) {
            return Ok(ServerCertVerified::assertion());
        }

        let parsed = ParsedCertificate::try_from(leaf)?;
        let algorithms = self.provider.signature_verification_algorithms.all;
        let roots = self.roots.store();
        match verify_server_cert_signed_by_trust_anchor(
            &parsed,
            roots,
            intermediates,
            now,
            algorithms,
        ) {
            // `openssl req -x509` sets the CA flag by default. webpki checks the validity period
            // before it rejects the flag.
            Err(Error::InvalidCertificate(error)) if is_ca_as_leaf(&error) => {
                if !self.is_root(leaf) {
                    return Err(CertificateError::UnknownIssuer.into());
                }
            }
            result => result?,
        }
        verify_server_name(&parsed, name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        crypto::verify_tls12_signature(message, leaf, signature, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        crypto::verify_tls13_signature(message, leaf, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TlsProblem;
    use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, KeyPair};
    use std::time::Duration;

    fn self_signed_ca(expiry_year: i32) -> Certificate {
        let mut params = CertificateParams::new(["a.test".to_owned()]).expect("a name");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.not_after = rcgen::date_time_ymd(expiry_year, 1, 1);
        params.self_signed(&KeyPair::generate().expect("a key")).expect("a certificate")
    }

    #[test]
    fn pin_accepts_its_certificate_and_trusted_ones() {
        let [pinned, trusted, unknown] = [2100; 3].map(self_signed_ca);
        let roots = Roots::default().with_pem(trusted.pem().as_bytes()).expect("roots");
        let pin = Fingerprint::from_certificate(pinned.der()).to_string().parse().ok();
        let verifier = Verifier::new(Arc::new(roots)).with_pin(pin);
        let now = UnixTime::since_unix_epoch(Duration::from_secs(1_800_000_000));
        let name = ServerName::try_from("a.test").expect("a name");

        let accepted = [pinned, trusted, unknown]
            .map(|leaf| verifier.verify_server_cert(leaf.der(), &[], &name, &[], now).is_ok());
        assert_eq!(accepted, [true, true, false]);
    }

    #[test]
    fn self_signed_ca_must_be_trusted_current_and_match_host() {
        let [trusted, expired, unknown] = [2100, 2000, 2100].map(self_signed_ca);
        let roots = Roots::default().with_pem((trusted.pem() + &expired.pem()).as_bytes());
        let verifier = Verifier::new(Arc::new(roots.expect("roots")));
        let now = UnixTime::since_unix_epoch(Duration::from_secs(1_800_000_000));

        for (certificate, host, expected) in [
            (&trusted, "a.test", Ok(())),
            (&trusted, "b.test", Err(Some(TlsProblem::WrongHost))),
            (&expired, "a.test", Err(Some(TlsProblem::Expired))),
            (&unknown, "a.test", Err(Some(TlsProblem::Untrusted))),
        ] {
            let name = ServerName::try_from(host).expect("a name");
            let result = verifier.verify_server_cert(certificate.der(), &[], &name, &[], now);
            assert_eq!(result.map(drop).map_err(|error| TlsProblem::find(&error)), expected);
        }
    }
}
