//! Builds a rustls client configuration from a monitor's `tls` section.

use super::recorder::HandshakeRecorder;
use super::verifier::{VerificationPolicy, Verifier};
use crate::control_time::ControlTime;
use crate::probe::endpoint;
use hyperverge_protocol::egress::parse_endpoint;
use hyperverge_protocol::monitor::{TlsOptions, TlsVersion};
use hyperverge_trust::{MAX_CERTIFICATES, parse_certificates};
use rustls::client::{ClientConfig, Resumption};
use rustls::crypto::CryptoProvider;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::time_provider::TimeProvider;
use rustls::{InconsistentKeys, SupportedProtocolVersion};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{PrivateKeyDer, ServerName};
use std::sync::Arc;

/// An invalid field in a monitor's `tls` section. The field's value is never included, because it
/// may be a private key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TlsOptionsError {
    #[error("tls.ca must contain 1 to {} certificates in PEM format", MAX_CERTIFICATES)]
    InvalidCa,
    #[error(
        "tls.certificate must be a PEM certificate chain, starting with the client certificate"
    )]
    InvalidCertificate,
    #[error("tls.key must be an unencrypted private key in PEM format (PKCS#8, PKCS#1 or SEC1)")]
    InvalidKey,
    #[error("tls.key must match tls.certificate")]
    KeyMismatch,
    #[error("tls.certificate and tls.key must be set together")]
    IncompleteKeyPair,
    #[error("tls.pins must be SHA-256 fingerprints of 64 hexadecimal digits")]
    InvalidPin,
    #[error("tls.server_name must be a host name or an IP address")]
    InvalidServerName,
    #[error("cannot initialise TLS")]
    Setup,
}

/// Returns the options to use for other hosts, such as redirect targets. Pins, the server name and
/// the client certificate are dropped because they apply only to the monitor's target.
pub fn cross_origin_options(options: &TlsOptions) -> TlsOptions {
    TlsOptions {
        verify: options.verify,
        ca: options.ca.clone(),
        min_version: options.min_version,
        ..TlsOptions::default()
    }
}

/// Returns the protocol versions to offer. Versions below TLS 1.2 are never used (RFC 8996).
fn protocol_versions(min_version: TlsVersion) -> &'static [&'static SupportedProtocolVersion] {
    static TLS_13: [&SupportedProtocolVersion; 1] = [&rustls::version::TLS13];
    match min_version {
        TlsVersion::Tls12 => rustls::ALL_VERSIONS,
        TlsVersion::Tls13 => &TLS_13,
    }
}

/// Builds the shared client configuration. Each handshake supplies its own server name and
/// `HandshakeRecorder`.
pub(super) fn build_config(
    provider: &Arc<CryptoProvider>,
    time: &Arc<ControlTime>,
    options: &TlsOptions,
    policy: &Arc<VerificationPolicy>,
    protocols: &[&str],
) -> Result<ClientConfig, TlsOptionsError> {
    let placeholder_recorder = Arc::new(HandshakeRecorder::default());
    let time: Arc<dyn TimeProvider> = Arc::<ControlTime>::clone(time);
    let builder = ClientConfig::builder_with_details(Arc::clone(provider), time)
        .with_protocol_versions(protocol_versions(options.min_version))
        .map_err(|_| TlsOptionsError::Setup)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier::new(policy, &placeholder_recorder)));

    let mut config = match (&options.certificate, &options.key) {
        (None, None) => builder.with_no_client_auth(),
        (Some(certificate), Some(key)) => {
            let chain = parse_certificates(certificate.as_bytes())
                .ok_or(TlsOptionsError::InvalidCertificate)?;
            let key = PrivateKeyDer::from_pem_slice(key.as_bytes())
                .map_err(|_| TlsOptionsError::InvalidKey)?;
            let key = provider
                .key_provider
                .load_private_key(key)
                .map_err(|_| TlsOptionsError::InvalidKey)?;
            let identity = CertifiedKey::new(chain, key);
            // rustls can't parse X.509 v1 certificates, but servers accept them, so check with a
            // more lenient parser.
            let is_parseable = || x509_parser::parse_x509_certificate(&identity.cert[0]).is_ok();
            match identity.keys_match() {
                Err(rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
                    return Err(TlsOptionsError::KeyMismatch);
                }
                Err(rustls::Error::InvalidCertificate(_)) if !is_parseable() => {
                    return Err(TlsOptionsError::InvalidCertificate);
                }
                _ => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity))),
            }
        }
        _ => return Err(TlsOptionsError::IncompleteKeyPair),
    };

    config.resumption = Resumption::disabled();
    config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
    Ok(config)
}

/// Parses and normalises a server name in the same way as a target's host. An IP address may be
/// written with or without brackets.
pub(super) fn parse_server_name(name: &str) -> Result<ServerName<'static>, TlsOptionsError> {
    let endpoint = parse_endpoint(name).map_err(|_| TlsOptionsError::InvalidServerName)?;
    let host = endpoint.url.host().and_then(|host| endpoint::server_name(&host));
    host.filter(|_| endpoint.port.is_none()).ok_or(TlsOptionsError::InvalidServerName)
}

pub(super) fn parse_pins(pins: &[String]) -> Result<Vec<[u8; 32]>, TlsOptionsError> {
    pins.iter()
        .map(|pin| {
            let mut digest = [0; 32];
            hex::decode_to_slice(pin, &mut digest).map_err(|_| TlsOptionsError::InvalidPin)?;
            Ok(digest)
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::super::alpn;
    use super::super::clients::TlsClients;
    use super::*;
    use hyperverge_trust::Roots;
    use rcgen::KeyPair;

    fn client_error(options: TlsOptions) -> TlsOptionsError {
        let clients =
            TlsClients::new(&Roots::default(), &ControlTime::default(), Default::default());
        clients.client(&options, true, alpn::NONE).expect_err("a refusal")
    }

    #[test]
    fn invalid_tls_options_return_specific_errors() {
        let self_signed_cert =
            rcgen::generate_simple_self_signed(vec!["a.test".to_owned()]).expect("one");
        let certificate = Some(self_signed_cert.cert.pem());
        let key = Some(self_signed_cert.signing_key.serialize_pem());
        let other_key = Some(KeyPair::generate().expect("a key").serialize_pem());
        let invalid_pem = Some("nonsense".to_owned());
        let defaults = TlsOptions::default;

        for (options, error) in [
            (TlsOptions { ca: invalid_pem.clone(), ..defaults() }, TlsOptionsError::InvalidCa),
            (TlsOptions { ca: key.clone(), ..defaults() }, TlsOptionsError::InvalidCa),
            (TlsOptions { key: key.clone(), ..defaults() }, TlsOptionsError::IncompleteKeyPair),
            (
                TlsOptions { certificate: certificate.clone(), ..defaults() },
                TlsOptionsError::IncompleteKeyPair,
            ),
            (
                TlsOptions { certificate: invalid_pem.clone(), key: key.clone(), ..defaults() },
                TlsOptionsError::InvalidCertificate,
            ),
            (
                TlsOptions { certificate: certificate.clone(), key: invalid_pem, ..defaults() },
                TlsOptionsError::InvalidKey,
            ),
            (
                TlsOptions { certificate: certificate.clone(), key: other_key, ..defaults() },
                TlsOptionsError::KeyMismatch,
            ),
            (TlsOptions { pins: vec!["12".to_owned()], ..defaults() }, TlsOptionsError::InvalidPin),
            (
                TlsOptions { server_name: Some("a b".to_owned()), ..defaults() },
                TlsOptionsError::InvalidServerName,
            ),
        ] {
            assert_eq!(client_error(options), error);
        }

        let clients =
            TlsClients::new(&Roots::default(), &ControlTime::default(), Default::default());
        let valid_options = TlsOptions { certificate, key, ..defaults() };
        clients.client(&valid_options, true, alpn::NONE).expect("a pair");
    }
}
