//! Builds a rustls client configuration from a monitor's `tls` section.

use super::verifier::{Rules, Verifier};
use super::witness::Witness;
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
    #[error("tls.ca must hold 1 to {} certificates in PEM form", MAX_CERTIFICATES)]
    Ca,
    #[error("tls.certificate must be certificates in PEM form, the client's first")]
    Certificate,
    #[error(
        "tls.key must be a private key in PEM form: PKCS#8, PKCS#1 or SEC1, without a password"
    )]
    Key,
    #[error("tls.key must be the key of tls.certificate")]
    KeyMismatch,
    #[error("tls.certificate and tls.key must be given together")]
    Half,
    #[error("tls.pins must be SHA-256 fingerprints of 64 hexadecimal digits")]
    Pin,
    #[error("tls.server_name must be a host name or an address")]
    ServerName,
    #[error("TLS cannot be set up")]
    Setup,
}

/// Returns the options to use for other hosts, such as redirect targets. Pins, the server name and
/// the client certificate are dropped because they apply only to the monitor's target.
pub fn elsewhere(options: &TlsOptions) -> TlsOptions {
    TlsOptions {
        verify: options.verify,
        ca: options.ca.clone(),
        min_version: options.min_version,
        ..TlsOptions::default()
    }
}

/// Returns the protocol versions to offer. Versions below TLS 1.2 are never used (RFC 8996).
fn versions(lowest: TlsVersion) -> &'static [&'static SupportedProtocolVersion] {
    static TLS_13: [&SupportedProtocolVersion; 1] = [&rustls::version::TLS13];
    match lowest {
        TlsVersion::Tls12 => rustls::ALL_VERSIONS,
        TlsVersion::Tls13 => &TLS_13,
    }
}

/// Builds the shared client configuration. Each handshake supplies its own server name and
/// recorder.
pub(super) fn config(
    (provider, time): (&Arc<CryptoProvider>, &Arc<ControlTime>),
    options: &TlsOptions,
    rules: &Arc<Rules>,
    protocols: &[&str],
) -> Result<ClientConfig, TlsOptionsError> {
    let nobody = Arc::new(Witness::default());
    let time: Arc<dyn TimeProvider> = Arc::<ControlTime>::clone(time);
    let builder = ClientConfig::builder_with_details(Arc::clone(provider), time)
        .with_protocol_versions(versions(options.min_version))
        .map_err(|_| TlsOptionsError::Setup)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier::new(rules, &nobody)));

    let mut config = match (&options.certificate, &options.key) {
        (None, None) => builder.with_no_client_auth(),
        (Some(certificate), Some(key)) => {
            let chain = parse_certificates(certificate.as_bytes()).ok_or(TlsOptionsError::Certificate)?;
            let key =
                PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|_| TlsOptionsError::Key)?;
            let key =
                provider.key_provider.load_private_key(key).map_err(|_| TlsOptionsError::Key)?;
            let identity = CertifiedKey::new(chain, key);
            // rustls can't parse X.509 v1 certificates, but servers accept them, so check with a
            // more lenient parser.
            let is_readable = || x509_parser::parse_x509_certificate(&identity.cert[0]).is_ok();
            match identity.keys_match() {
                Err(rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
                    return Err(TlsOptionsError::KeyMismatch);
                }
                Err(rustls::Error::InvalidCertificate(_)) if !is_readable() => {
                    return Err(TlsOptionsError::Certificate);
                }
                _ => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity))),
            }
        }
        _ => return Err(TlsOptionsError::Half),
    };

    config.resumption = Resumption::disabled();
    config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
    Ok(config)
}

/// Parses and normalises a server name in the same way as a target's host. An IP address may be
/// written with or without brackets.
pub(super) fn server_name(name: &str) -> Result<ServerName<'static>, TlsOptionsError> {
    let endpoint = parse_endpoint(name).map_err(|_| TlsOptionsError::ServerName)?;
    let host = endpoint.url.host().and_then(|host| endpoint::server_name(&host));
    host.filter(|_| endpoint.port.is_none()).ok_or(TlsOptionsError::ServerName)
}

pub(super) fn pins(pins: &[String]) -> Result<Vec<[u8; 32]>, TlsOptionsError> {
    pins.iter()
        .map(|pin| {
            let mut digest = [0; 32];
            hex::decode_to_slice(pin, &mut digest).map_err(|_| TlsOptionsError::Pin)?;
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

    fn refused(options: TlsOptions) -> TlsOptionsError {
        let clients = TlsClients::new(&Roots::default(), &ControlTime::default());
        clients.client(&options, true, alpn::NONE).expect_err("a refusal")
    }

    #[test]
    fn what_cannot_be_used_is_named() {
        let made = rcgen::generate_simple_self_signed(vec!["a.test".to_owned()]).expect("one");
        let (certificate, key) = (Some(made.cert.pem()), Some(made.signing_key.serialize_pem()));
        let other = Some(KeyPair::generate().expect("a key").serialize_pem());
        let nonsense = Some("nonsense".to_owned());
        let plain = TlsOptions::default;

        for (options, error) in [
            (TlsOptions { ca: nonsense.clone(), ..plain() }, TlsOptionsError::Ca),
            (TlsOptions { ca: key.clone(), ..plain() }, TlsOptionsError::Ca),
            (TlsOptions { key: key.clone(), ..plain() }, TlsOptionsError::Half),
            (TlsOptions { certificate: certificate.clone(), ..plain() }, TlsOptionsError::Half),
            (
                TlsOptions { certificate: nonsense.clone(), key: key.clone(), ..plain() },
                TlsOptionsError::Certificate,
            ),
            (
                TlsOptions { certificate: certificate.clone(), key: nonsense, ..plain() },
                TlsOptionsError::Key,
            ),
            (
                TlsOptions { certificate: certificate.clone(), key: other, ..plain() },
                TlsOptionsError::KeyMismatch,
            ),
            (TlsOptions { pins: vec!["12".to_owned()], ..plain() }, TlsOptionsError::Pin),
            (
                TlsOptions { server_name: Some("a b".to_owned()), ..plain() },
                TlsOptionsError::ServerName,
            ),
        ] {
            assert_eq!(refused(options), error);
        }

        let clients = TlsClients::new(&Roots::default(), &ControlTime::default());
        let good = TlsOptions { certificate, key, ..plain() };
        clients.client(&good, true, alpn::NONE).expect("a pair");
    }
}
